namespace Milena.Streams;

/// <summary>
/// A stream that is divided: <c>stream.Split().Branch(isRed, out var red).Default(out var others)</c>.
/// </summary>
public sealed class BranchedKStream<TKey, TValue>
{
    /// <summary>The predicate of each branch, in order. The default branch has null.</summary>
    private readonly List<Func<TKey, TValue, bool>?> _conditions;
    private readonly Func<string, Func<TKey, TValue, bool>?, KStream<TKey, TValue>> _addBranch;

    internal BranchedKStream(
        List<Func<TKey, TValue, bool>?> conditions, Func<string, Func<TKey, TValue, bool>?, KStream<TKey, TValue>> add)
    {
        _conditions = conditions;
        _addBranch = add;
    }

    /// <summary>Adds a branch for the records that match the predicate and no earlier branch.</summary>
    /// <param name="name">The suffix of the step's name.</param>
    /// <exception cref="InvalidOperationException">The default branch was added before.</exception>
    public BranchedKStream<TKey, TValue> Branch(
        Func<TKey, TValue, bool> predicate, out KStream<TKey, TValue> branch, string? name = null)
    {
        if (_conditions.Contains(null))
        {
            throw new InvalidOperationException("The default branch takes all that is left, and comes last.");
        }

        branch = _addBranch(name ?? $"{_conditions.Count + 1}", predicate);
        return this;
    }

    /// <summary>Adds the last branch, for the records that match no other branch.</summary>
    public void Default(out KStream<TKey, TValue> branch, string? name = null) =>
        branch = _addBranch(name ?? "0", null);
}
