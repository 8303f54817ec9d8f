using System.Runtime.CompilerServices;
using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// Rebuilds the producer state up to an offset, from the latest intact snapshot at or below it and the batches after
/// that snapshot.
/// </summary>
internal sealed class ProducerRebuild(
    LogEnvironment environment, string folder, IReadOnlyList<Segment> segments, ProducerStates producers)
{
    /// <summary>False if the caller knows that the folder has no snapshots, which saves listing its files.</summary>
    public bool MayHaveSnapshots { get; init; } = true;

    /// <param name="force">
    /// True to start again from a snapshot; false to continue from the current producer state.
    /// </param>
    [SkipLocalsInit]
    public void Run(long offset, bool force)
    {
        if (force)
        {
            RestoreSnapshot(offset);
        }

        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        for (var i = 0; i < segments.Count && segments[i].BaseOffset < offset; i++)
        {
            var segment = segments[i];
            var isAlreadyApplied = i < segments.Count - 1 && segments[i + 1].BaseOffset <= producers.EndOffset;
            if (segment.Size == 0 || isAlreadyApplied)
            {
                continue;
            }

            segment.TryFindStart(producers.EndOffset, segment.Size, out var position, out _);
            var scanner = new BatchScanner(segment.File, position, segment.Size, buffer);
            while (scanner.MoveNext() && scanner.Header.BaseOffset < offset)
            {
                if (scanner.Header.BaseOffset >= producers.EndOffset)
                {
                    Apply(producers, segment, scanner.Header, scanner.Position);
                }
            }
        }
        producers.EndOffset = offset;
    }

    public static CompletedTransaction? Apply(
        ProducerStates producers, Segment segment, in RecordBatchHeader header, int position)
    {
        EndTransactionMarker? marker = null;
        if (header.IsControl && header.HasProducerId)
        {
            var batch = new byte[header.SizeInBytes];
            var bytesRead = segment.File.Read(position, batch);
            if (bytesRead == batch.Length && EndTransactionMarker.TryRead(batch, out var parsedMarker))
            {
                marker = parsedMarker;
            }
        }
        return producers.Apply(header, marker);
    }

    private void RestoreSnapshot(long offset)
    {
        // Ignore snapshots below the first segment, because the records in between are gone. An unknown producer may
        // send any sequence, but a producer with outdated state would be rejected.
        var firstBaseOffset = segments.Count > 0 ? segments[0].BaseOffset : 0;
        var snapshotOffsets = ListSnapshotOffsets(firstBaseOffset, offset);
        for (var i = snapshotOffsets.Count - 1; i >= 0; i--)
        {
            var path = LogFiles.Path(folder, snapshotOffsets[i], LogFiles.SnapshotSuffix);
            if (ProducerSnapshot.TryRead(environment.Disk.ReadAll(path)) is { } restored)
            {
                producers.Restore(restored, snapshotOffsets[i]);
                EarlierBatches.RestoreFromLog(producers, segments, snapshotOffsets[i], environment.NowMs);
                return;
            }
            StorageEvents.Unreadable(environment.Logger, path);
            environment.Disk.DeleteFile(path);
        }
        producers.Clear(0);
    }

    /// <returns>In ascending order.</returns>
    private List<long> ListSnapshotOffsets(long minOffset, long maxOffset)
    {
        var offsets = new List<long>();
        if (!MayHaveSnapshots)
        {
            return offsets;
        }

        foreach (var path in environment.Disk.Files(folder))
        {
            if (!LogFiles.TryParse(path, LogFiles.SnapshotSuffix, out var offset))
            {
                continue;
            }

            if (offset >= minOffset && offset <= maxOffset)
            {
                offsets.Add(offset);
            }
        }

        offsets.Sort();
        return offsets;
    }
}
