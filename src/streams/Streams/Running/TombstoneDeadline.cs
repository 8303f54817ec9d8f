using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Tells by the clock whether a reader may have missed tombstones. It needs nothing that Kafka lacks. Not thread-safe.
/// </summary>
/// <remarks>
/// Compaction keeps a tombstone for at least <c>delete.retention.ms</c> after it has removed the key's earlier records.
/// So a reader is safe for that long from its start, and from each moment whose end offsets it has since reached.
/// </remarks>
/// <param name="partitions">Partitions of one topic, which the reader begins to read now.</param>
internal sealed class TombstoneDeadline(AdminClient admin, TimeProvider time, IReadOnlyList<TopicPartition> partitions)
{
    /// <summary>Kafka's default, for a topic whose settings are hidden.</summary>
    private static readonly TimeSpan DefaultRetention = TimeSpan.FromDays(1);

    /// <summary>
    /// The default pause between two rounds of a log cleaner. Without this floor, a retention of 0 would stop every
    /// reader at once.
    /// </summary>
    private static readonly TimeSpan MinRetention = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan MaxSampleInterval = TimeSpan.FromMinutes(1);

    private const int SamplesPerRetention = 8;

    /// <summary>The end offsets that the reader has not reached yet, oldest first.</summary>
    private readonly Queue<(long TakenAt, Dictionary<TopicPartition, long> Ends)> _samples = new();
    private long _safeSince = time.GetTimestamp();
    private long? _sampledAt;

    /// <summary>Null while the topic is not compacted.</summary>
    private TimeSpan? _retention;

    public IReadOnlyList<TopicPartition> Partitions => partitions;

    /// <summary>Creates one deadline for each topic.</summary>
    public static List<TombstoneDeadline> CreateAll(
        AdminClient admin, TimeProvider time, IEnumerable<TopicPartition> partitions) =>
    [
        .. partitions.GroupBy(partition => partition.Topic)
            .Select(topic => new TombstoneDeadline(admin, time, [.. topic])),
    ];

    /// <summary>Call it often, also while idle, and before records that were fetched take effect.</summary>
    /// <param name="getPosition">Returns the offset below which the reader has fetched all records.</param>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async ValueTask<bool> HasPassedAsync(Func<TopicPartition, long> getPosition, CancellationToken cancellation)
    {
        if (IsSampleDue())
        {
            await TakeSampleAsync(cancellation);
        }

        if (time.GetElapsedTime(_safeSince) > _retention)
        {
            return true;
        }

        while (_samples.TryPeek(out var sample) && sample.Ends.All(end => getPosition(end.Key) >= end.Value))
        {
            _safeSince = _samples.Dequeue().TakenAt;
        }

        return false;
    }

    /// <summary>As <see cref="HasPassedAsync"/>, for a reader that cannot repair what it has passed on.</summary>
    /// <exception cref="StreamsException">The deadline has passed.</exception>
    public async ValueTask ThrowIfPassedAsync(Func<TopicPartition, long> getPosition, CancellationToken cancellation)
    {
        if (await HasPassedAsync(getPosition, cancellation))
        {
            throw new StreamsException(
                $"The query is further behind the topic {partitions[0].Topic} than its delete.retention.ms, so it may "
                    + "have missed deletions. Start it again.");
        }
    }

    private bool IsSampleDue()
    {
        if (_sampledAt is not { } sampledAt)
        {
            return true;
        }

        var elapsed = time.GetElapsedTime(sampledAt);
        return elapsed >= MaxSampleInterval || elapsed * SamplesPerRetention >= _retention;
    }

    private async Task TakeSampleAsync(CancellationToken cancellation)
    {
        var now = time.GetTimestamp();
        _sampledAt = now;
        _retention = await FindRetentionAsync(cancellation);
        if (_retention is null)
        {
            _samples.Clear();
            _safeSince = now;
            return;
        }

        var latest = partitions.ToDictionary(partition => partition, _ => OffsetSpec.Latest);
        var ends = await admin.ListOffsetsAsync(latest, readCommitted: true, cancellation);
        ends.ThrowIfFailed();
        _samples.Enqueue((now, ends.Values.ToDictionary(end => end.Key, end => end.Value.Offset ?? 0)));
    }

    private async Task<TimeSpan?> FindRetentionAsync(CancellationToken cancellation)
    {
        var resource = ConfigResource.Topic(partitions[0].Topic);
        var found = await admin.DescribeConfigsAsync([resource], cancellation: cancellation);
        if (found.Errors.GetValueOrDefault(resource)?.Code == ErrorCode.TopicAuthorizationFailed)
        {
            return DefaultRetention;
        }

        var settings = found[resource];
        if (settings.GetValueOrDefault("cleanup.policy")?.Value?.Contains("compact", StringComparison.Ordinal) == false)
        {
            return null;
        }

        var text = settings.GetValueOrDefault("delete.retention.ms")?.Value;
        if (!long.TryParse(text, CultureInfo.InvariantCulture, out var retentionMs))
        {
            return DefaultRetention;
        }

        var maxMs = TimeSpan.FromDays(36_500).TotalMilliseconds;
        return TimeSpan.FromMilliseconds(Math.Clamp(retentionMs, MinRetention.TotalMilliseconds, maxMs));
    }
}
