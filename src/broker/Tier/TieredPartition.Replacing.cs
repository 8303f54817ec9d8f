using System.Globalization;
using Milena.Storage;

namespace Milena.Tier;

/// <summary>How the store's last records relate to a leader's log.</summary>
public enum TierTail
{
    /// <summary>The log has them, or nothing shows that it has others.</summary>
    Same,

    /// <summary>A failback has cut them, or the log's copies have begun to replace them.</summary>
    Obsolete,

    /// <summary>The log lacks them, or has other records at their offsets.</summary>
    Different,
}

// What happens to the store's last records if the log lacks them: they are a conflict, or they are given up.
public sealed partial class TieredPartition
{
    private const string GiveUpSuffix = ".given-up";

    /// <summary>The offsets at which the store ended when a leader gave up its last records.</summary>
    private readonly List<long> _givenUpEnds;
    private List<long> _unwrittenGivenUpEnds = [];

    /// <summary>Whether an earlier leader has given up the store's last records.</summary>
    public bool IsTailGivenUp => _givenUpEnds.Contains(TailEndOffset);

    /// <summary>The end of the listed records that no copy has begun to replace.</summary>
    private long TailEndOffset { get; }

    /// <summary>The end of all listed records, including obsolete and deleted ones.</summary>
    private long ListedEndOffset { get; }

    /// <param name="cut">What a failback has ordered to remove; null if none has.</param>
    public async Task<TierTail> CompareTailAsync(Log log, FailbackCut? cut, CancellationToken cancellation)
    {
        var endOffset = FindEndOffset(new LogTail(log.LogEndOffset, LastEpoch: int.MinValue, cut));
        var isCopied = endOffset <= CopiedTo;
        if (!isCopied && await LacksStoredRecordAsync(log, endOffset - 1, cancellation).ConfigureAwait(false))
        {
            return TierTail.Different;
        }

        return ListedEndOffset > Math.Max(endOffset, CopiedTo) ? TierTail.Obsolete : TierTail.Same;
    }

    /// <summary>Lets the log replace the store's last records.</summary>
    /// <remarks>Call it before this object is used.</remarks>
    public void GiveUpTail()
    {
        long[] ends = [TailEndOffset, ListedEndOffset];
        _unwrittenGivenUpEnds = [.. ends.Where(endOffset => endOffset > CopiedTo).Except(_givenUpEnds)];
    }

    /// <summary>Sets <see cref="ConflictOffset"/>.</summary>
    /// <remarks>Call it before this object is used.</remarks>
    public void KeepTail() => ConflictOffset = _copiedTo;

    /// <summary>Tells later leaders if this one has given up the store's last records.</summary>
    public async Task WriteGiveUpMarkAsync(CancellationToken cancellation)
    {
        while (_unwrittenGivenUpEnds is [var endOffset, ..])
        {
            var content = new MemoryStream([0], writable: false);
            await _context.Store.PutAsync(FormatGiveUpMark(endOffset), content, cancellation).ConfigureAwait(false);
            _givenUpEnds.Add(endOffset);
            _unwrittenGivenUpEnds.RemoveAt(0);
        }
    }

    private async Task<bool> LacksStoredRecordAsync(Log log, long offset, CancellationToken cancellation) =>
        offset >= log.LogEndOffset
        || HasOtherEpoch(log, offset)
        || await HasOtherBatchAsync(log, offset, cancellation).ConfigureAwait(false);

    /// <summary>Whether an object ends with this offset, and the log has another leader epoch there.</summary>
    /// <remarks>
    /// Batches alone are not enough: the object may be damaged, and a mirror that has fetched the same last batch again
    /// may have skipped earlier ones.
    /// </remarks>
    private bool HasOtherEpoch(Log log, long offset)
    {
        if (Map.Find(offset) is not { } part || part.Object.End - 1 != offset)
        {
            return false;
        }

        var epochEnd = log.EndOffsetForEpoch(part.Object.LastEpoch);
        return epochEnd.Epoch != part.Object.LastEpoch || epochEnd.EndOffset <= offset;
    }

    /// <summary>Until the copies have passed them, given-up records can become the store's last ones again.</summary>
    private void ExpireGiveUpMarks()
    {
        _namesToDelete.AddRange(_givenUpEnds.Where(IsPassed).Select(FormatGiveUpMark));
        _givenUpEnds.RemoveAll(IsPassed);

        bool IsPassed(long endOffset) => endOffset <= CopiedTo;
    }

    private string FormatGiveUpMark(long endOffset) =>
        string.Create(CultureInfo.InvariantCulture, $"{_folder}{endOffset:D20}{GiveUpSuffix}");

    private static IEnumerable<long> FindGivenUpEnds(string folder, IReadOnlyList<StoredObject> stored)
    {
        foreach (var mark in stored.Where(mark => mark.Name.EndsWith(GiveUpSuffix, StringComparison.Ordinal)))
        {
            var offsetText = mark.Name[folder.Length..^GiveUpSuffix.Length];
            if (long.TryParse(offsetText, NumberStyles.None, CultureInfo.InvariantCulture, out var endOffset))
            {
                yield return endOffset;
            }
        }
    }
}
