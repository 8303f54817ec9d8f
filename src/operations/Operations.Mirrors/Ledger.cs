using System.Security.Cryptography;
using System.Text;
using Milena.Client;

namespace Milena.Operations.Mirrors;

/// <summary>One value that has to change here.</summary>
/// <param name="Value">The source's; null to remove it.</param>
internal readonly record struct LedgerChange<TKey>(TKey Key, string? Value);

/// <summary>
/// Compares named values of both clusters with what the mirror copied last. A value follows the source until somebody
/// changes or removes it here, and one that was made here is never touched.
/// </summary>
/// <remarks>
/// What was copied is kept as digests in the mirror's marks. A mark is written before its change, as <c>new/former</c>,
/// and confirmed after it. So a supervisor that dies in between leaves no copy that looks made here, and no missing
/// copy that looks removed here.
/// </remarks>
internal sealed class Ledger<TKey>
    where TKey : notnull
{
    private const int MarksAtOnce = 1000;
    private const int DigestBytes = 12;
    private const string Absent = "";

    private readonly MirrorContext _context;
    private readonly Func<TKey, string> _getMarkName;
    private readonly Dictionary<string, string> _marks;
    private readonly Dictionary<string, string?> _settled = [];

    /// <param name="kind">Tells these marks from those of other values.</param>
    /// <param name="partsOf">The texts that identify a value.</param>
    /// <param name="isComplete">False if some values could not be read: their marks have to stay.</param>
    public Ledger(
        MirrorContext context, string kind, Func<TKey, string?[]> partsOf, IReadOnlyDictionary<TKey, string> source,
        IReadOnlyDictionary<TKey, string> here, bool isComplete = true)
    {
        _context = context;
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
                _settled[name] = null;
            }
        }
    }

    public List<LedgerChange<TKey>> Changes { get; } = [];

    /// <summary>Values that the source has, and that were made, changed or removed here.</summary>
    public List<TKey> Differences { get; } = [];

    /// <summary>Values here that the mirror has not put there.</summary>
    public HashSet<TKey> MadeHere { get; } = [];

    /// <summary>Makes some of <see cref="Changes"/>, one by one. Call it also without any.</summary>
    /// <returns>Those that this cluster refuses.</returns>
    public async Task<List<(TKey Key, ClientException Error)>> ApplyAsync(
        IReadOnlyList<LedgerChange<TKey>> changes, Func<LedgerChange<TKey>, Task> apply, CancellationToken cancellation)
    {
        await StoreMarksAsync(_settled, cancellation).ConfigureAwait(false);
        _settled.Clear();
        var rejected = new List<(TKey, ClientException)>();
        foreach (var chunk in changes.Chunk(MarksAtOnce))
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
                    done[_getMarkName(change.Key)] = change.Value is null ? null : ComputeDigest(change.Value);
                }
                catch (ClientException e)
                {
                    rejected.Add((change.Key, e));
                }
            }

            await StoreMarksAsync(done, cancellation).ConfigureAwait(false);
        }

        return rejected;

        string? FormatPendingMark(LedgerChange<TKey> change) =>
            $"{ComputeDigest(change.Value)}/{_marks.GetValueOrDefault(_getMarkName(change.Key), Absent).Split('/')[^1]}";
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

    private void CompareValue(TKey key, string? source, string? here)
    {
        var name = _getMarkName(key);
        var localDigest = ComputeDigest(here);
        var mark = _marks.GetValueOrDefault(name, Absent).Split('/');
        if (mark.Length > 1 && mark[0] == localDigest)
        {
            _settled[name] = here is null ? null : localDigest;
        }

        if (mark.Contains(localDigest))
        {
            if (source != here)
            {
                Changes.Add(new(key, source));
            }

            return;
        }

        if (here is not null)
        {
            MadeHere.Add(key);
        }

        if (source is null)
        {
            _settled[name] = null;
        }
        else if (source != here)
        {
            Differences.Add(key);
        }
    }

    private async Task StoreMarksAsync(Dictionary<string, string?> marks, CancellationToken cancellation)
    {
        foreach (var chunk in marks.Where(mark => mark.Value != _marks.GetValueOrDefault(mark.Key))
            .ToList()
            .Chunk(MarksAtOnce))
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
