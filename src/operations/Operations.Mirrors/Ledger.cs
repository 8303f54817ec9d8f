using System.Security.Cryptography;
using System.Text;
using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>A change to apply to the local cluster.</summary>
/// <param name="Value">The source's value; null to remove the local value.</param>
internal readonly record struct LedgerChange<TKey>(TKey Key, string? Value);

/// <summary>
/// A three-way comparison of source values, local values and the values that the mirror last copied. A value follows
/// the source until it is changed or removed locally. Locally created values are never modified.
/// </summary>
/// <remarks>
/// A digest of each copied value is stored in a mark, a key-value entry in the mirror's metadata. Before a change, the
/// mark is set to <c>new/former</c>; afterwards, to <c>new</c>. If the supervisor crashes in between, both digests
/// match, so the state is not mistaken for a local edit or deletion.
/// <para>
/// After the last cutover, the source may be dismantled, so what it deletes stays here. Its mark is then
/// <c>kept/digest</c> until the source has the key again. The exception is a value that first arrived after that
/// cutover, such as a temporary grant: its mark is <c>late/digest</c>, or <c>new/late/former</c> during a change.
/// Neither word matches a value in any release.
/// </para>
/// </remarks>
internal sealed class Ledger<TKey>
    where TKey : notnull
{
    private const int MaxMarksPerWrite = 1000;
    private const int DigestBytes = 12;
    private const string Absent = "";
    private const string Kept = "kept";
    private const string Late = "late";

    private readonly MirrorContext _context;
    private readonly Func<TKey, string> _getMarkName;
    private readonly Dictionary<string, string> _marks;
    private readonly Dictionary<string, string?> _markUpdates = [];
    private readonly HashSet<string> _lateMarkNames = [];
    private readonly bool _isCutOver;

    /// <param name="kind">The prefix of this ledger's mark names.</param>
    /// <param name="partsOf">Returns the strings that together identify a key.</param>
    /// <param name="here">The values in the local cluster.</param>
    /// <param name="isComplete">False if some values could not be read. Marks of unseen keys are then kept.</param>
    public Ledger(
        MirrorContext context, string kind, Func<TKey, string?[]> partsOf, IReadOnlyDictionary<TKey, string> source,
        IReadOnlyDictionary<TKey, string> here, bool isComplete = true)
    {
        _context = context;
        _isCutOver = context.Topics.Count > 0 && context.Topics.All(topic => topic.State == MirrorState.Switched);
        _getMarkName = key =>
        {
            var identity = string.Concat(partsOf(key).Select(part => $"{part?.Length}:{part}"));
            return $"{kind}.{ComputeDigest(identity)}";
        };
        _marks = context.Marks.Where(mark => mark.Key.StartsWith($"{kind}.", StringComparison.Ordinal)).ToDictionary();
        var unseen = _marks.Keys.ToHashSet();
        foreach (var key in source.Keys.Union(here.Keys))
        {
            unseen.Remove(_getMarkName(key));
            CompareValue(key, source.GetValueOrDefault(key), here.GetValueOrDefault(key));
        }

        if (isComplete)
        {
            foreach (var name in unseen)
            {
                _markUpdates[name] = null;
            }
        }
    }

    public List<LedgerChange<TKey>> Changes { get; } = [];

    /// <summary>Values that the source has, and that were made, changed or removed here.</summary>
    public List<TKey> Differences { get; } = [];

    /// <summary>Values here that the mirror has not put there.</summary>
    public HashSet<TKey> CreatedLocally { get; } = [];

    /// <summary>Copies that stay, because the source has deleted them only after the last cutover.</summary>
    public List<TKey> Leftovers { get; } = [];

    /// <summary>
    /// Applies a subset of <see cref="Changes"/>. Call it even with no changes, because it also updates stale marks.
    /// </summary>
    /// <returns>The changes that the local cluster rejected.</returns>
    public async Task<List<(TKey Key, ClientException Error)>> ApplyAsync(
        IReadOnlyList<LedgerChange<TKey>> changes, Func<LedgerChange<TKey>, Task> apply, CancellationToken cancellation)
    {
        await StoreMarksAsync(_markUpdates, cancellation).ConfigureAwait(false);
        _markUpdates.Clear();
        var rejected = new List<(TKey, ClientException)>();
        foreach (var chunk in changes.Chunk(MaxMarksPerWrite))
        {
            await StoreMarksAsync(
                chunk.ToDictionary(change => _getMarkName(change.Key), FormatPendingMark),
                cancellation).ConfigureAwait(false);
            var done = new Dictionary<string, string?>();
            foreach (var change in chunk)
            {
                try
                {
                    await apply(change).ConfigureAwait(false);
                    var name = _getMarkName(change.Key);
                    done[name] = change.Value is null ? null : FormatMark(name, ComputeDigest(change.Value));
                }
                catch (ClientException e)
                {
                    rejected.Add((change.Key, e));
                }
            }

            await StoreMarksAsync(done, cancellation).ConfigureAwait(false);
        }

        return rejected;

        string? FormatPendingMark(LedgerChange<TKey> change)
        {
            var name = _getMarkName(change.Key);
            var formerDigest = _marks.GetValueOrDefault(name, Absent).Split('/')[^1];
            return $"{ComputeDigest(change.Value)}/{FormatMark(name, formerDigest)}";
        }
    }

    private static string ComputeDigest(string? text)
    {
        if (text is null)
        {
            return Absent;
        }

        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(text));
        return Convert.ToHexStringLower(hash.AsSpan(0, DigestBytes));
    }

    private string FormatMark(string name, string digest) =>
        _lateMarkNames.Contains(name) ? $"{Late}/{digest}" : digest;

    private void CompareValue(TKey key, string? source, string? local)
    {
        var name = _getMarkName(key);
        var markParts = _marks.GetValueOrDefault(name, Absent).Split('/');
        var isNew = local is null && markParts is [Absent];
        var isLate = _isCutOver && (isNew || markParts.Contains(Late));
        if (isLate)
        {
            _lateMarkNames.Add(name);
        }

        RefreshMark(name, markParts, local);
        var localDigest = ComputeDigest(local);
        var isUnchangedCopy = markParts.Contains(localDigest);
        var outlivesSource = markParts is [Kept, _] || (_isCutOver && !isLate);
        var isKept = source is null && outlivesSource;
        if (isUnchangedCopy && !isKept)
        {
            if (source != local)
            {
                Changes.Add(new(key, source));
            }

            return;
        }

        if (local is not null)
        {
            CreatedLocally.Add(key);
        }

        if (source is null && isUnchangedCopy)
        {
            _markUpdates[name] = $"{Kept}/{localDigest}";
            Leftovers.Add(key);
        }
        else if (source is null)
        {
            _markUpdates[name] = null;
        }
        else if (source != local)
        {
            Differences.Add(key);
        }
    }

    private void RefreshMark(string name, string[] markParts, string? local)
    {
        var localDigest = ComputeDigest(local);
        if (markParts.Length > 1 && markParts[0] == localDigest)
        {
            // An earlier change was applied but not confirmed.
            _markUpdates[name] = local is null ? null : FormatMark(name, localDigest);
        }
        else if (markParts is [Late or Kept, var copiedDigest])
        {
            // A prefix ends with its reason: a failback ends the first, and the key's return to the source the second.
            _markUpdates[name] = FormatMark(name, copiedDigest);
        }
    }

    private async Task StoreMarksAsync(Dictionary<string, string?> marks, CancellationToken cancellation)
    {
        foreach (var chunk in marks.Where(mark => mark.Value != _marks.GetValueOrDefault(mark.Key))
            .ToList()
            .Chunk(MaxMarksPerWrite))
        {
            await _context.MarkAsync(chunk.ToDictionary(), cancellation).ConfigureAwait(false);
            foreach (var (name, value) in chunk)
            {
                if (value is null)
                {
                    _marks.Remove(name);
                }
                else
                {
                    _marks[name] = value;
                }
            }
        }
    }
}
