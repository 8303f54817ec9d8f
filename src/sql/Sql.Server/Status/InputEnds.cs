using System.Diagnostics;
using Milena.Client;
using Milena.Model;

namespace Milena.Sql.Server.Status;

/// <summary>The last stable offsets of the topics that queries read, at one moment.</summary>
/// <param name="Offsets">Lacks the partitions without a leader.</param>
internal sealed record InputEnds(ILookup<string, (TopicPartition Partition, long End)> Offsets, HashSet<string> Missing)
{
    private readonly long _fetchedAt = Stopwatch.GetTimestamp();

    public TimeSpan Age => Stopwatch.GetElapsedTime(_fetchedAt);

    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public static async Task<InputEnds> FetchAsync(
        AdminClient admin, IEnumerable<string> topics, CancellationToken cancellation)
    {
        var described = await admin.DescribeTopicsAsync([.. topics.Distinct()], cancellation: cancellation);
        var partitions =
            from topic in described.Values.Values
            from partition in topic.Partitions
            where partition.Leader is not null
            select new TopicPartition(topic.Name, partition.Partition);
        var latest = partitions.ToDictionary(partition => partition, _ => OffsetSpec.Latest);
        var ends = await admin.ListOffsetsAsync(latest, readCommitted: true, cancellation);
        var missing = described.Errors.Where(error => error.Value.Code == ErrorCode.UnknownTopicOrPartition);
        return new InputEnds(
            ends.Values.ToLookup(end => end.Key.Topic, end => (end.Key, end.Value.Offset ?? 0)),
            [.. missing.Select(error => error.Key)]);
    }
}
