using Milena.Client;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Streams;

/// <summary>Asks leaders below which offset compaction has removed tombstones.</summary>
internal static class PurgedOffsets
{
    /// <returns>
    /// No entry for a partition that is deleted, or whose leader does not report the offset. Only Milena reports it,
    /// and only to a principal with the ClusterAction permission.
    /// </returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public static async Task<IReadOnlyDictionary<TopicPartition, long>> FindAsync(
        MilenaClient client, IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
    {
        var requests = new Dictionary<TopicPartition, ReadReplicaRequest>();
        var found = await client.Admin.Calls.ForEachAsync<TopicPartition, long>(
            "find the purged offset of", partitions, RouteToLeadersAsync, SendAsync, cancellation);
        if (found.Errors.Values.FirstOrDefault(error => !IsOffsetUnavailable(error.Code)) is { } failure)
        {
            throw failure;
        }

        return found.Values;

        // Route by cached metadata. The default routing requests metadata first, doubling the requests of each commit.
        async Task<IEnumerable<BrokerBatch<TopicPartition>>> RouteToLeadersAsync(
            PendingKeys<TopicPartition> pending, CancellationToken token)
        {
            var leaders = new Dictionary<TopicPartition, int>();
            foreach (var partition in pending.Remaining)
            {
                var topic = await client.Cluster.GetTopicUnlessDeletedAsync(partition.Topic, token);
                if (topic?.Find(partition.Partition) is not { } view)
                {
                    pending.FailPending([partition], ErrorCode.UnknownTopicOrPartition, "The partition is deleted.");
                }
                else if (view.Leader < 0)
                {
                    pending.Reject(partition, ErrorCode.LeaderNotAvailable, "The partition has no leader.");
                }
                else
                {
                    leaders[partition] = view.Leader;
                    requests[partition] = new()
                    {
                        TopicId = topic.Id,
                        PartitionIndex = view.Index,
                        CurrentLeaderEpoch = view.LeaderEpoch,
                    };
                }
            }

            return [.. leaders.GroupBy(leader => leader.Value, leader => leader.Key)
                .Select(
                    partitionsOfBroker => new BrokerBatch<TopicPartition>(
                        partitionsOfBroker.Key, [.. partitionsOfBroker], ConnectionUse.Calls))];
        }

        Task SendAsync(AdminRequest<TopicPartition, long> request) =>
            Task.WhenAll(request.Keys.Select(partition => QueryPartitionAsync(request, partition)));

        async Task QueryPartitionAsync(AdminRequest<TopicPartition, long> request, TopicPartition partition)
        {
            var response = await request.RequestAsync(requests[partition]);

            var code = response.ErrorCode;
            if (code == ErrorCode.UnknownTopicOrPartition)
            {
                // The partition was in the metadata, so either the broker or the metadata is out of date.
                code = ErrorCode.NotLeaderOrFollower;
            }

            request.SetResult(partition, code, null, response.PurgedOffset);
        }
    }

    private static bool IsOffsetUnavailable(ErrorCode code) =>
        code is ErrorCode.UnsupportedVersion or ErrorCode.ClusterAuthorizationFailed
            or ErrorCode.UnknownTopicOrPartition;
}
