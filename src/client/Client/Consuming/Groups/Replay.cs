using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Client;

/// <summary>Rewinds a group to a time, once for each partition.</summary>
/// <remarks>
/// After the rewind, every commit stores the replay time in its metadata, and a partition with that metadata is not
/// rewound again. Offset and metadata are written atomically, so this also holds after a crash or a rebalance.
/// </remarks>
internal sealed partial class Replay(
    ClusterLink cluster, OffsetCommitter offsets, ConsumerOptions options, DateTimeOffset from)
{
    private const string MetadataPrefix = "replayed from ";

    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Consumer");

    public string CommitMetadata { get; } =
        MetadataPrefix + from.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);

    /// <summary>Whether a commit's metadata keeps a replay from happening again.</summary>
    public static bool IsMark(string? metadata) =>
        metadata?.StartsWith(MetadataPrefix, StringComparison.Ordinal) is true;

    /// <summary>Finds the start offsets. None is above the committed offset, because that would skip records.</summary>
    public async Task<OffsetCommitter.Found> FindStartOffsetsAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellation)
    {
        var found = await offsets.FetchOffsetsAsync(partitions, cancellation).ConfigureAwait(false);
        var partitionsToRewind = partitions
            .Where(partition => found.Topics.ContainsKey(partition.Topic))
            .Where(partition => !options.OwnTopics.Contains(partition.Topic))
            .Where(partition => found.Offsets.GetValueOrDefault(partition).Metadata != CommitMetadata)
            .ToList();

        // Query the end offsets first. In the reverse order, a record that arrives between the queries would be
        // skipped.
        var ends = await QueryOffsetsAsync(OffsetQuery.End).ConfigureAwait(false);
        var offsetsAtTime = await QueryOffsetsAsync(Math.Max(0, from.ToUnixTimeMilliseconds())).ConfigureAwait(false);
        foreach (var (partition, first) in offsetsAtTime)
        {
            var start = first.Offset >= 0 ? first.Offset : ends[partition].Offset;
            if (!found.Offsets.TryGetValue(partition, out var committed) || start < committed.Offset)
            {
                var repeatsRecords = found.Offsets.ContainsKey(partition);
                found.Offsets[partition] = new CommittedOffset(start);
                found.Moved.Add(partition);
                Replaying(_logger, repeatsRecords ? LogLevel.Warning : LogLevel.Information, partition, from, start);
            }
        }

        return found;

        Task<Dictionary<TopicPartition, QueriedOffset>> QueryOffsetsAsync(long timestamp) =>
            OffsetQuery.QueryAllAsync(
                cluster,
                partitionsToRewind.ToDictionary(partition => partition, _ => timestamp),
                options.ReadCommitted,
                cancellation);
    }

    [LoggerMessage(Message = "{Partition} is replayed from {Time:O}, which is offset {Offset}")]
    private static partial void Replaying(
        ILogger logger, LogLevel level, TopicPartition partition, DateTimeOffset time, long offset);
}
