using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <param name="Offset">-1 if no record is at or after the requested time.</param>
/// <param name="Timestamp">The record's timestamp, in UTC milliseconds since 1970; -1 for none.</param>
/// <param name="LeaderEpoch">-1 where unknown.</param>
internal readonly record struct QueriedOffset(ErrorCode Error, long Offset, long Timestamp, int LeaderEpoch);

/// <summary>Asks leaders where a partition begins and ends, or which offset belongs to a time.</summary>
internal static class OffsetQuery
{
    // The special ListOffsets timestamps for the latest and the earliest offset.
    public const long End = -1;
    public const long Start = -2;

    /// <summary>Asks the leader of each partition, and retries until all have responded.</summary>
    /// <param name="timestamps">UTC milliseconds since 1970, or one of the constants.</param>
    /// <exception cref="ClientException">A partition is refused, or its leader does not respond in time.</exception>
    public static async Task<Dictionary<TopicPartition, QueriedOffset>> QueryAllAsync(
        ClusterLink cluster,
        IReadOnlyDictionary<TopicPartition, long> timestamps,
        bool readCommitted,
        CancellationToken cancellation)
    {
        var found = new Dictionary<TopicPartition, QueriedOffset>();
        var start = cluster.Options.Time.GetTimestamp();
        for (var attempt = 1; ; attempt++)
        {
            foreach (var topic in timestamps.Keys.Select(partition => partition.Topic).Distinct())
            {
                var view = await cluster.GetTopicUnlessDeletedAsync(topic, cancellation).ConfigureAwait(false);
                if (view is null)
                {
                    throw new ClientException(ErrorCode.UnknownTopicOrPartition, $"The topic '{topic}' is deleted.");
                }
            }

            ClientException? problem = null;
            var pendingByLeader = timestamps
                .Where(pair => !found.ContainsKey(pair.Key))
                .GroupBy(pair => FindLeader(cluster.View, pair.Key))
                .ToList();
            foreach (var leader in pendingByLeader)
            {
                try
                {
                    Dictionary<TopicPartition, QueriedOffset> responses;
                    if (leader.Key < 0)
                    {
                        var noLeader =
                            new QueriedOffset(ErrorCode.LeaderNotAvailable, Offset: -1, Timestamp: -1, LeaderEpoch: -1);
                        responses = leader.ToDictionary(pair => pair.Key, _ => noLeader);
                    }
                    else
                    {
                        responses = await QueryLeaderAsync(
                            cluster,
                            leader.Key,
                            leader.ToDictionary(),
                            readCommitted,
                            cancellation).ConfigureAwait(false);
                    }

                    foreach (var (partition, response) in responses)
                    {
                        if (response.Error == ErrorCode.None)
                        {
                            found[partition] = response;
                        }
                        else
                        {
                            problem = new ClientException(
                                response.Error, $"The offsets of {partition} cannot be asked for: {response.Error}.");
                        }
                    }
                }
                catch (Exception e) when (Errors.IsLostConnection(e))
                {
                    problem = new ClientException(
                        ErrorCode.NetworkException, $"Broker {leader.Key} does not respond: {e.Message}", e);
                }
            }

            if (problem is null)
            {
                return found;
            }

            if (!problem.IsRetriable || cluster.Options.Time.GetElapsedTime(start) >= cluster.Options.CallTimeout)
            {
                throw problem;
            }

            await cluster.Backoff.WaitAsync(attempt, cancellation).ConfigureAwait(false);
            await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Sends one ListOffsets request to a leader, without retries.</summary>
    public static async Task<Dictionary<TopicPartition, QueriedOffset>> QueryLeaderAsync(
        ClusterLink cluster,
        int leader,
        IReadOnlyDictionary<TopicPartition, long> timestamps,
        bool readCommitted,
        CancellationToken cancellation)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = readCommitted ? (sbyte)1 : (sbyte)0,
            TimeoutMs = (int)cluster.Options.RequestTimeout.TotalMilliseconds,
            Topics =
            [
                .. timestamps.GroupBy(timestamp => timestamp.Key.Topic).Select(
                    topic => new ListOffsetsRequest.ListOffsetsTopic
                    {
                        Name = topic.Key,
                        Partitions = [.. topic.Select(
                            pair => new ListOffsetsRequest.ListOffsetsPartition
                            {
                                PartitionIndex = pair.Key.Partition,
                                Timestamp = pair.Value,
                            })],
                    }),
            ],
        };
        using var response = await cluster.RequestAsync<ListOffsetsResponse>(
            leader, ConnectionUse.Calls, ApiKey.ListOffsets, request, cancellation).ConfigureAwait(false);
        var offsets = new Dictionary<TopicPartition, QueriedOffset>();
        foreach (var topic in response.Message.Topics)
        {
            foreach (var result in topic.Partitions)
            {
                offsets.Add(
                    new TopicPartition(topic.Name, result.PartitionIndex),
                    new QueriedOffset(result.ErrorCode, result.Offset, result.Timestamp, result.LeaderEpoch));
            }
        }

        return offsets;
    }

    /// <summary>
    /// Asks a leader for the end offset of the epoch in which each partition was last read (KIP-320).
    /// </summary>
    /// <param name="epochs">The epoch of the last record read, and the leader's epoch as this client knows it.</param>
    /// <returns>The end offset, -1 where the leader does not know the epoch.</returns>
    public static async Task<Dictionary<TopicPartition, QueriedOffset>> QueryEpochEndOffsetsAsync(
        ClusterLink cluster,
        int leader,
        IReadOnlyDictionary<TopicPartition, (int Last, int Current)> epochs,
        CancellationToken cancellation)
    {
        var request = new OffsetForLeaderEpochRequest
        {
            ReplicaId = -1,
            Topics =
            [
                .. epochs.GroupBy(epoch => epoch.Key.Topic).Select(
                    topic => new OffsetForLeaderEpochRequest.OffsetForLeaderTopic
                    {
                        Topic = topic.Key,
                        Partitions =
                        [
                            .. topic.Select(pair => new OffsetForLeaderEpochRequest.OffsetForLeaderPartition
                            {
                                Partition = pair.Key.Partition,
                                CurrentLeaderEpoch = pair.Value.Current,
                                LeaderEpoch = pair.Value.Last,
                            }),
                        ],
                    }),
            ],
        };
        using var response = await cluster.RequestAsync<OffsetForLeaderEpochResponse>(
            leader, ConnectionUse.Calls, ApiKey.OffsetForLeaderEpoch, request, cancellation).ConfigureAwait(false);
        var endOffsets = new Dictionary<TopicPartition, QueriedOffset>();
        foreach (var topic in response.Message.Topics)
        {
            foreach (var result in topic.Partitions)
            {
                endOffsets.Add(
                    new TopicPartition(topic.Topic, result.Partition),
                    new QueriedOffset(result.ErrorCode, result.EndOffset, Timestamp: -1, result.LeaderEpoch));
            }
        }

        return endOffsets;
    }

    /// <returns>-1 if no leader is known.</returns>
    private static int FindLeader(ClusterView view, TopicPartition partition) =>
        view.Topics.GetValueOrDefault(partition.Topic)?.Find(partition.Partition)?.Leader ?? -1;
}
