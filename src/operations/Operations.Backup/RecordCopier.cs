using Milena.Client;
using Milena.Operations.Records;

namespace Milena.Operations.Backup;

/// <summary>Copies the committed records of one topic into new files.</summary>
/// <param name="copyNumber">The <see cref="BackupFile.Copy"/> of the files.</param>
/// <param name="spellings">How many topics of the backup have this name if case is ignored.</param>
internal sealed class RecordCopier(
    MilenaClient client, IBackupStore store, BackupTopic topic, int copyNumber, int spellings, BackupReport report)
{
    /// <summary>How many partitions are copied at a time: each needs a file, and memory for a batch.</summary>
    private const int MaxConcurrentPartitions = 16;

    /// <summary>
    /// How many files are completed at a time. In a bucket, each needs a request that uploads the rest of the file.
    /// </summary>
    private const int MaxConcurrentFileCompletions = 4;

    /// <summary>Extends the copies of the partitions up to new end offsets.</summary>
    /// <param name="partitions">
    /// Each element is replaced. Its start offset rises if records are deleted before they are read.
    /// </param>
    public async Task ExtendPartitionsAsync(
        BackupPartition[] partitions, IReadOnlyList<long> ends, CancellationToken cancellation)
    {
        var behind = Enumerable.Range(0, partitions.Length).Where(number => partitions[number].End < ends[number]);
        foreach (var chunk in behind.Chunk(MaxConcurrentPartitions))
        {
            var ranges = chunk.ToDictionary(number => number, number => (partitions[number].End, ends[number]));
            await CopyRangesAsync(partitions, ranges, cancellation).ConfigureAwait(false);
        }
    }

    private async Task CopyRangesAsync(
        BackupPartition[] partitions, Dictionary<int, (long From, long To)> ranges, CancellationToken cancellation)
    {
        var writers = ranges.ToDictionary(range => range.Key, range => CreateWriter(range.Key, range.Value.From));
        try
        {
            await WriteRecordsAsync(partitions, ranges, writers, cancellation).ConfigureAwait(false);
            var parallelism = new ParallelOptions
            {
                MaxDegreeOfParallelism = MaxConcurrentFileCompletions,
                CancellationToken = cancellation,
            };
            await Parallel.ForEachAsync(ranges.Keys, parallelism, async (number, stop) =>
            {
                var files = await writers[number].CompleteAsync(stop).ConfigureAwait(false);
                var added = files.Select(file => file with { Copy = copyNumber, HasHashedFolder = IsHashed(number) });
                var partition = partitions[number];
                partitions[number] = partition with
                {
                    End = ranges[number].To,
                    Files = [.. partition.Files, .. added],
                    LastRecord = writers[number].IdentifyLastRecord() ?? partition.LastRecord,
                };
            }).ConfigureAwait(false);
        }
        finally
        {
            foreach (var writer in writers.Values)
            {
                await writer.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task WriteRecordsAsync(
        BackupPartition[] partitions,
        Dictionary<int, (long From, long To)> ranges,
        Dictionary<int, PartitionFileWriter> writers,
        CancellationToken cancellation)
    {
        await using var reader =
            new WindowReader(client, topic.Name, ranges.Count, readCommitted: true, reportsDeleted: true);
        var nextOffsets = ranges.ToDictionary(range => range.Key, range => range.Value.From);
        await foreach (var raw in reader.StreamAsync(ranges, _ => { }, cancellation).ConfigureAwait(false))
        {
            var (record, damage) = raw;
            var number = record.Partition;
            if (raw.IsDeleted)
            {
                var start = Math.Min(record.Offset + raw.DeletedOffsets, ranges[number].To);
                partitions[number] = partitions[number] with { Start = start, CompleteFrom = start, HasGap = true };
                ReportDeletion(damage!, raw.DeletedOffsets);
                continue;
            }

            if (damage is not null)
            {
                throw new BackupException(
                    $"{damage} The backup is as it was. "
                        + "'milena doctor' says how to repair the records or give them up.");
            }

            if (record.Offset < nextOffsets[number])
            {
                throw new BackupException(
                    $"{record.TopicPartition} went back from offset {nextOffsets[number]} to {record.Offset} while it "
                        + "was copied: the cluster has lost records. The backup is as it was.");
            }

            await writers[number].AddAsync(record, cancellation).ConfigureAwait(false);
            report.ReportProgress(record.Offset + 1 - nextOffsets[number]);
            nextOffsets[number] = record.Offset + 1;
        }
    }

    private void ReportDeletion(string message, long offsets)
    {
        if (!topic.IsPurgedByOwner)
        {
            report.Warnings.Add(message);
            report.SkippedOffsets += offsets;
        }
    }

    private PartitionFileWriter CreateWriter(int number, long from) =>
        new(first => store.Create(BackupPaths.PathOf(topic.Name, number, first, copyNumber, IsHashed(number))), from);

    private bool IsHashed(int number) => BackupPaths.NeedsHashedFolder(topic.Name, number, spellings);
}
