using System.Runtime.CompilerServices;

namespace Milena.Storage;

/// <summary>Compares a log's list of leader epochs with its batches, and rebuilds the list from them.</summary>
/// <remarks>The file has no checksum, and a wrong list would make followers truncate at the wrong offset.</remarks>
internal sealed class LeaderEpochCheck(LeaderEpochs epochs, List<Segment> segments, long startOffset, long endOffset)
{
    /// <summary>Reads the batches at both ends of the log, and on both sides of each epoch's start.</summary>
    public bool MatchesBatches() => epochs.Starts.SelectMany(start => (long[])[start.StartOffset - 1, start.StartOffset])
        .Concat([startOffset, endOffset - 1]).Where(offset => offset >= startOffset && offset < endOffset).Distinct().All(Matches);

    /// <param name="latestEpoch">The limit for the log's last batch, which no other batch confirms; null if none is known.</param>
    [SkipLocalsInit]
    public void Rebuild(int? latestEpoch)
    {
        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        var listed = epochs.History;
        epochs.Clear();
        EpochStart? previous = null;
        foreach (var segment in segments)
        {
            foreach (var position in segment.Damage.Select(damage => damage.ResumePosition).Prepend(0))
            {
                var end = segment.Damage.FirstOrDefault(damage => damage.Position >= position)?.Position ?? segment.Size;
                var scanner = new BatchScanner(segment.File, position, end, buffer);
                while (scanner.MoveNext())
                {
                    // An epoch counts when the next batch confirms it: one damaged header must not hide all later epochs.
                    if (previous is { } start && start.Epoch <= scanner.Header.LeaderEpoch)
                        epochs.Assign(start.Epoch, start.StartOffset, write: false);
                    else if (previous is { } first && epochs.Starts.IsEmpty)
                        epochs.Assign(EpochOfFirstBatch(first, scanner.Header.LeaderEpoch, listed), first.StartOffset, write: false);
                    previous = new EpochStart(scanner.Header.LeaderEpoch, scanner.Header.BaseOffset);
                }
            }
        }
        if (previous is { } last && last.Epoch <= (latestEpoch ?? int.MaxValue)) epochs.Assign(last.Epoch, last.StartOffset, write: false);
        epochs.Write(sync: false);
    }

    /// <summary>
    /// The epoch for a first batch whose successor has a lower one. The list must begin with this batch, because reads do not check the epoch of
    /// a batch before the list's start. The old list tells which of the two headers is damaged; without it, the higher epoch counts as raised.
    /// </summary>
    private int EpochOfFirstBatch(EpochStart first, int following, EpochHistory listed) =>
        listed.EpochOf(Math.Max(first.StartOffset, startOffset)) is { } epoch && (epoch == first.Epoch || epoch <= following) ? epoch : following;

    private bool Matches(long offset)
    {
        var segment = segments.FindLast(segment => segment.BaseOffset <= offset)!;
        return segment.IsDamagedAt(offset)
            || !segment.TryLocate(offset, segment.Size, out _, out var header)
            || header.LeaderEpoch < 0
            || epochs.EpochOf(header.LastOffset) == header.LeaderEpoch;
    }
}
