using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>
/// Restores the topics that have a key index both in the backup and in the cluster. Their offsets are preserved,
/// because a record's offset is the version of its key.
/// </summary>
/// <param name="notes">Receives a sentence for each topic that loses its versions, or records.</param>
internal sealed class KeyTopicRestore(MilenaClient client, RestoreOptions options, List<string> notes)
{
    /// <summary>
    /// A read by key decompresses the whole batch of each record, so batches are smaller than for other topics.
    /// </summary>
    private const int BatchBytes = 128 << 10;

    private const string MaxMessageBytes = "max.message.bytes";

    /// <summary>The maximum batch size of each topic whose offsets are preserved.</summary>
    private readonly Dictionary<string, int> _batchBytes = [];

    public bool KeepsOffsets(string topic) => _batchBytes.ContainsKey(topic);

    /// <summary>Decides whether a topic of the backup keeps its offsets.</summary>
    /// <param name="ends">The topic's end offsets in the cluster; null if the topic does not exist yet.</param>
    /// <param name="hasRecords">
    /// Whether the topic already has records in the cluster. Advancing the log start offset would delete them.
    /// </param>
    /// <exception cref="BackupException">The offsets must be preserved, but the existing topic prevents it.</exception>
    public async Task PlanAsync(
        BackupTopic topic, IReadOnlyDictionary<int, FoundOffset>? ends, bool hasRecords, CancellationToken cancellation)
    {
        if (!IsTrue(topic.Settings.GetValueOrDefault(KeyIndexes.Setting)))
        {
            return;
        }

        IReadOnlyDictionary<string, ConfigEntry>? existingSettings = null;
        string? indexSetting;
        if (ends is null)
        {
            indexSetting = options.Settings.GetValueOrDefault(KeyIndexes.Setting, "true");
        }
        else
        {
            existingSettings = await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic.Name), cancellation)
                .ConfigureAwait(false);
            indexSetting = existingSettings.GetValueOrDefault(KeyIndexes.Setting)?.Value;
        }

        if (!IsTrue(indexSetting))
        {
            notes.Add(
                $"The topic '{topic.Name}' has no key index here, so its records get new offsets. Discard stored versions of its keys.");
            return;
        }

        if (ends is not null && FindConflict(topic, ends, hasRecords) is { } conflict)
        {
            throw new BackupException(
                $"The topic '{topic.Name}' has a key index, so its records must keep their partitions and offsets, but {conflict}. "
                    + "Nothing was changed. Delete the topic, and restore again.");
        }

        var batchBytes = BatchBytes;
        if (existingSettings is not null)
        {
            var topicLimit = int.Parse(existingSettings[MaxMessageBytes].Value!, CultureInfo.InvariantCulture);
            batchBytes = Math.Min(batchBytes, topicLimit);
        }

        _batchBytes[topic.Name] = batchBytes;
        if (topic.Partitions.Any(partition => partition.Files.Any(file => file.First < GetLogStartOffset(partition))))
        {
            notes.Add(
                $"Records that the cluster had deleted from the topic '{topic.Name}' are left out, so that its keys keep their versions. "
                    + "--include-deleted restores them too.");
        }
    }

    /// <summary>Writes a partition, with its log start offset and its end offset.</summary>
    /// <param name="end">The current end offset of the partition in the cluster.</param>
    /// <param name="batches">All records of the partition's files.</param>
    /// <returns>How many records were left out.</returns>
    public async Task<long> WriteAsync(
        BackupTopic topic,
        int number,
        long end,
        IAsyncEnumerable<List<ConsumedRecord<byte[], byte[]>>> batches,
        GroupRestore groups,
        CancellationToken cancellation)
    {
        var partition = topic.Partitions[number];
        var name = new TopicPartition(topic.Name, number);
        var start = GetLogStartOffset(partition);
        var deleted = 0L;
        using var writer = new OffsetKeepingWriter(client, name, end, _batchBytes[topic.Name]);
        await writer.StartAtAsync(start, cancellation).ConfigureAwait(false);
        await foreach (var records in batches.WithCancellation(cancellation).ConfigureAwait(false))
        {
            deleted += records.RemoveAll(record => record.Offset < start);
            foreach (var record in records)
            {
                await writer.AddAsync(record, cancellation).ConfigureAwait(false);
            }
        }

        await writer.SkipToAsync(partition.End, cancellation).ConfigureAwait(false);
        foreach (var group in partition.Places)
        {
            groups.Add(group, name, Math.Max(group.Offset, start));
        }

        return deleted;
    }

    private static bool IsTrue(string? setting) => bool.TryParse(setting, out var isTrue) && isTrue;

    /// <summary>
    /// Returns the log start offset to restore. It matters because a key without records has the version
    /// <c>log start offset - 1</c>.
    /// </summary>
    private long GetLogStartOffset(BackupPartition partition)
    {
        if (partition.Files is not [var firstFile, ..])
        {
            return partition.Start ?? partition.End;
        }

        if (options.IncludeDeleted)
        {
            return firstFile.First;
        }

        return partition.Start ?? firstFile.First;
    }

    private string? FindConflict(BackupTopic topic, IReadOnlyDictionary<int, FoundOffset> ends, bool hasRecords)
    {
        if (ends.Count != topic.Partitions.Count)
        {
            return $"it has {ends.Count} partitions, and {topic.Partitions.Count} in the backup";
        }

        foreach (var (partition, end) in ends)
        {
            if (end.Offset > GetLogStartOffset(topic.Partitions[partition]))
            {
                return $"its partition {partition} already ends at offset {end.Offset}";
            }
        }

        return hasRecords ? "it has records already" : null;
    }
}
