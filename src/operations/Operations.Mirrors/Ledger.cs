using System.Security.Cryptography;
using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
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
/// The mirror's metadata has a <see cref="CopiedValue"/> for each key. During a change it holds the digests of the
/// former and the new value. If the supervisor crashes in between, either matches, so the state is not mistaken for a
/// local edit or deletion. After the last cutover, the source may be dismantled, so what it deletes stays here: see
/// <see cref="CopyRetention"/>.
/// </remarks>
internal sealed class Ledger<TKey>
    where TKey : notnull
{
    private const int MaxCopiesPerWrite = 500;
    private const int DigestBytes = 12;
    private const string Absent = "";

    private static readonly CopiedValue NeverCopied = new(Absent, PendingDigest: null, CopyRetention.Default);

    private readonly MirrorContext _context;
    private readonly Func<TKey, CopyKey> _getCopyKey;
    private readonly Dictionary<CopyKey, CopiedValue> _copies;
    private readonly Dictionary<CopyKey, CopiedValue?> _updates = [];
    private readonly HashSet<CopyKey> _lateKeys = [];
    private readonly bool _isCutOver;

    /// <param name="partsOf">Returns the strings that together identify a key.</param>
    /// <param name="here">The values in the local cluster.</param>
    /// <param name="isComplete">False if some values could not be read. Unseen keys are then not forgotten.</param>
    public Ledger(
        MirrorContext context, CopyKind kind, Func<TKey, string?[]> partsOf, IReadOnlyDictionary<TKey, string> source,
        IReadOnlyDictionary<TKey, string> here, bool isComplete = true)
    {
        _context = context;
        _isCutOver = context.Topics.Count > 0 && context.Topics.All(topic => topic.State == MirrorState.Switched);
        _getCopyKey = key =>
        {
            var identity = string.Concat(partsOf(key).Select(part => $"{part?.Length}:{part}"));
            return new CopyKey(kind, ComputeDigest(identity));
        };
        _copies = context.Stored.Copies.Where(copy => copy.Key.Kind == kind).ToDictionary();
        var unseen = _copies.Keys.ToHashSet();
        foreach (var key in source.Keys.Union(here.Keys))
        {
            unseen.Remove(_getCopyKey(key));
            CompareValue(key, source.GetValueOrDefault(key), here.GetValueOrDefault(key));
        }

        if (isComplete)
        {
            foreach (var key in unseen)
            {
                _updates[key] = null;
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
    /// Applies a subset of <see cref="Changes"/>. Call it even with no changes, because it also updates stale digests.
    /// </summary>
    /// <returns>The changes that the local cluster rejected.</returns>
    public async Task<List<(TKey Key, ClientException Error)>> ApplyAsync(
        IReadOnlyList<LedgerChange<TKey>> changes, Func<LedgerChange<TKey>, Task> apply, CancellationToken cancellation)
    {
        await StoreCopiesAsync(_updates, cancellation).ConfigureAwait(false);
        _updates.Clear();
        var rejected = new List<(TKey, ClientException)>();
        foreach (var chunk in changes.Chunk(MaxCopiesPerWrite))
        {
            await StoreCopiesAsync(
                chunk.ToDictionary(change => _getCopyKey(change.Key), DescribePendingChange),
                cancellation).ConfigureAwait(false);
            var done = new Dictionary<CopyKey, CopiedValue?>();
            foreach (var change in chunk)
            {
                try
                {
                    await apply(change).ConfigureAwait(false);
                    var key = _getCopyKey(change.Key);
                    done[key] = change.Value is null ? null : DescribeCopy(key, ComputeDigest(change.Value));
                }
                catch (ClientException e)
                {
                    rejected.Add((change.Key, e));
                }
            }

            await StoreCopiesAsync(done, cancellation).ConfigureAwait(false);
        }

        return rejected;

        CopiedValue? DescribePendingChange(LedgerChange<TKey> change)
        {
            var key = _getCopyKey(change.Key);
            var formerDigest = _copies.GetValueOrDefault(key, NeverCopied).Digest;
            return DescribeCopy(key, formerDigest) with { PendingDigest = ComputeDigest(change.Value) };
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

    private CopiedValue DescribeCopy(CopyKey key, string digest) =>
        new(digest, PendingDigest: null, _lateKeys.Contains(key) ? CopyRetention.Late : CopyRetention.Default);

    private void CompareValue(TKey key, string? source, string? local)
    {
        var copyKey = _getCopyKey(key);
        var copy = _copies.GetValueOrDefault(copyKey, NeverCopied);
        var isNew = local is null && copy == NeverCopied;
        var isLate = _isCutOver && (isNew || copy.Retention == CopyRetention.Late);
        if (isLate)
        {
            _lateKeys.Add(copyKey);
        }

        RefreshCopy(copyKey, copy, local);
        var localDigest = ComputeDigest(local);
        var isUnchangedCopy = localDigest == copy.Digest || localDigest == copy.PendingDigest;
        var outlivesSource = copy.Retention == CopyRetention.Kept || (_isCutOver && !isLate);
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
            _updates[copyKey] = new CopiedValue(localDigest, PendingDigest: null, CopyRetention.Kept);
            Leftovers.Add(key);
        }
        else if (source is null)
        {
            _updates[copyKey] = null;
        }
        else if (source != local)
        {
            Differences.Add(key);
        }
    }

    private void RefreshCopy(CopyKey key, CopiedValue copy, string? local)
    {
        var localDigest = ComputeDigest(local);
        if (copy.PendingDigest == localDigest)
        {
            // An earlier change was applied but not confirmed.
            _updates[key] = local is null ? null : DescribeCopy(key, localDigest);
        }
        else if (copy is { PendingDigest: null, Retention: not CopyRetention.Default })
        {
            // A failback ends Late, and the key's return to the source ends Kept.
            _updates[key] = DescribeCopy(key, copy.Digest);
        }
    }

    /// <param name="copies">Null forgets a key.</param>
    private async Task StoreCopiesAsync(Dictionary<CopyKey, CopiedValue?> copies, CancellationToken cancellation)
    {
        var changed = copies.Where(copy => copy.Value != _copies.GetValueOrDefault(copy.Key)).ToList();
        foreach (var chunk in changed.Chunk(MaxCopiesPerWrite))
        {
            var entries = chunk.Select(copy => new AlterMirrorRequest.Copy
            {
                Kind = (sbyte)copy.Key.Kind,
                Key = copy.Key.Digest,
                Digest = copy.Value?.Digest,
                PendingDigest = copy.Value?.PendingDigest,
                Retention = (sbyte)(copy.Value?.Retention ?? CopyRetention.Default),
            });
            await _context.ChangeAsync(MirrorAction.SetCopies, new() { Copies = [.. entries] }, cancellation)
                .ConfigureAwait(false);
            foreach (var (key, value) in chunk)
            {
                if (value is null)
                {
                    _copies.Remove(key);
                }
                else
                {
                    _copies[key] = value;
                }
            }
        }
    }
}
