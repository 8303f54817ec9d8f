using Milena.Sql.Analysis;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>The result of one run of a subquery.</summary>
internal sealed class SubqueryResult(List<object?> values)
{
    private HashSet<object?[]>? _set;

    public List<object?> Values => values;

    /// <param name="cast">Casts a value, passed as a one-column row, to the type used for the comparison.</param>
    /// <returns>Null if a NULL makes the result unknown, as in three-valued logic.</returns>
    public bool? Contains(object? wanted, Compiled cast)
    {
        if (values.Count == 0)
        {
            return false;
        }

        if (wanted is null)
        {
            return null;
        }

        if (Volatile.Read(ref _set) is null)
        {
            lock (values)
            {
                _set ??= new HashSet<object?[]>(
                    values.Select(value => new[] { cast.Evaluate([value]) }), RowEqualityComparer.Instance);
            }
        }

        if (_set!.Contains([wanted]))
        {
            return true;
        }

        return _set.Contains([null]) ? null : false;
    }
}
