using System.Globalization;
using Milena.Storage;

namespace Milena.Tier;

// What happens to the store's last records if the log lacks them: they are a conflict, or they are given up.
public sealed partial class TieredPartition
{
    private const string GiveUpSuffix = ".given-up";

    private string? _unwrittenGiveUpMark;

    /// <summary>The store's end, if its last record is not the log's and no copy has begun to replace it.</summary>
    /// <param name="cut">What a failback has removed; null if none has.</param>
    public async Task<long?> FindEndOfOtherRecordsAsync(Log log, EpochEnd? cut, CancellationToken cancellation)
    {
        var endOffset = FindEndOffset(new LogTail(log.LogEndOffset, LastEpoch: int.MinValue, cut));
        if (endOffset <= CopiedTo)
        {
            return null;
        }

        var differs = endOffset > log.LogEndOffset
            || await HasOtherBatchAsync(log, endOffset - 1, cancellation).ConfigureAwait(false);
        return differs ? endOffset : null;
    }

    /// <summary>Whether a leader has given up the other records that end at this offset.</summary>
    /// <remarks>Call it before this object is used.</remarks>
    public bool AreOtherRecordsGivenUp(long endOffset) => _namesToDelete.Contains(FormatGiveUpMark(endOffset));

    /// <summary>Lets the log replace the other records, and leaves a mark that lets later leaders do so too.</summary>
    /// <remarks>Call it before this object is used.</remarks>
    public void GiveUpOtherRecords(long endOffset)
    {
        var mark = FormatGiveUpMark(endOffset);
        var isStored = _namesToDelete.Remove(mark);
        _unwrittenGiveUpMark = isStored ? null : mark;
    }

    /// <summary>Sets <see cref="ConflictOffset"/>.</summary>
    /// <remarks>Call it before this object is used.</remarks>
    public void KeepOtherRecords() => ConflictOffset = _copiedTo;

    private static bool IsGiveUpMark(string name) => name.EndsWith(GiveUpSuffix, StringComparison.Ordinal);

    private string FormatGiveUpMark(long endOffset) =>
        string.Create(CultureInfo.InvariantCulture, $"{_folder}{endOffset:D20}{GiveUpSuffix}");

    private async Task WriteGiveUpMarkAsync(CancellationToken cancellation)
    {
        if (_unwrittenGiveUpMark is not { } mark)
        {
            return;
        }

        await _context.Store.PutAsync(mark, new MemoryStream([0], writable: false), cancellation).ConfigureAwait(false);
        _unwrittenGiveUpMark = null;
    }
}
