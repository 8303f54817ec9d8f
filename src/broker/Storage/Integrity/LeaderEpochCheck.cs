using System.Runtime.CompilerServices;

namespace Milena.Storage;

/// <summary>Compares a log's list of leader epochs with its batches, and rebuilds the list from them.</summary>
/// <remarks>The file has no checksum, and a wrong list would make followers truncate at the wrong offset.</remarks>
internal sealed class LeaderEpochCheck(LeaderEpochs epochs, List<Segment> segments, long startOffset, long endOffset)
{
    /// <summary>Reads the batches at both ends of the log, and on both sides of each epoch's start.</summary>
    public bool MatchesBatches()
    {
        var epochBoundaries = epochs.Starts.SelectMany(start => (long[])[start.StartOffset - 1, start.StartOffset]);
        var offsetsToCheck = epochBoundaries
            .Concat([startOffset, endOffset - 1])
            .Where(offset => offset >= startOffset && offset < endOffset)
            .Distinct();
        return offsetsToCheck.All(MatchesBatchAt);
    }

    /// <param name="latestEpoch">
    /// The highest epoch to accept for the log's last batch, which has no successor to confirm it; null for no limit.
    /// </param>
    [SkipLocalsInit]
    public void Rebuild(int? latestEpoch)
    {
        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        var oldHistory = epochs.History;
        epochs.Clear();
        EpochStart? previous = null;
        foreach (var segment in segments)
        {
            var intactRangeStarts = segment.Damage.Select(damage => damage.ResumePosition).Prepend(0);
            foreach (var position in intactRangeStarts)
            {
                var nextDamage = segment.Damage.FirstOrDefault(damage => damage.Position >= position);
                var end = nextDamage?.Position ?? segment.Size;
                var scanner = new BatchScanner(segment.File, position, end, buffer);
                while (scanner.MoveNext())
                {
                    if (previous is { } previousBatch)
                    {
                        AssignIfConfirmed(previousBatch, scanner.Header.LeaderEpoch, oldHistory);
                    }

                    previous = new EpochStart(scanner.Header.LeaderEpoch, scanner.Header.BaseOffset);
                }
            }
        }
        if (previous is { } last && last.Epoch <= (latestEpoch ?? int.MaxValue))
        {
            epochs.Assign(last.Epoch, last.StartOffset, write: false);
        }

        epochs.Write(sync: false);
    }

    // An epoch counts when the next batch confirms it: one damaged header must not hide all later epochs.
    private void AssignIfConfirmed(EpochStart batch, int followingEpoch, EpochHistory oldHistory)
    {
        if (batch.Epoch <= followingEpoch)
        {
            epochs.Assign(batch.Epoch, batch.StartOffset, write: false);
        }
        else if (epochs.Starts.IsEmpty)
        {
            var firstEpoch = ChooseEpochOfFirstBatch(batch, followingEpoch, oldHistory);
            epochs.Assign(firstEpoch, batch.StartOffset, write: false);
        }
    }

    /// <summary>
    /// Chooses the epoch for a first batch whose successor has a lower epoch, so one of the two headers is corrupt.
    /// The list must begin with this batch, because reads do not check epochs before the list's start. The old list
    /// shows which header is corrupt; without it, the higher epoch is assumed to be wrong.
    /// </summary>
    private int ChooseEpochOfFirstBatch(EpochStart first, int followingEpoch, EpochHistory oldHistory)
    {
        if (oldHistory.EpochOf(Math.Max(first.StartOffset, startOffset)) is not { } oldEpoch)
        {
            return followingEpoch;
        }

        var isPlausible = oldEpoch == first.Epoch || oldEpoch <= followingEpoch;
        return isPlausible ? oldEpoch : followingEpoch;
    }

    private bool MatchesBatchAt(long offset)
    {
        var segment = segments.FindLast(segment => segment.BaseOffset <= offset)!;
        if (segment.IsDamagedAt(offset) || !segment.TryLocate(offset, segment.Size, out _, out var header))
        {
            // No readable batch contradicts the list.
            return true;
        }

        return header.LeaderEpoch < 0 || epochs.EpochOf(header.LastOffset) == header.LeaderEpoch;
    }
}
