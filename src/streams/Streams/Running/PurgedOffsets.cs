using Milena.Client;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Streams;

/// <summary>Asks leaders below which offset compaction has removed tombstones.</summary>
internal static class PurgedOffsets
{
    /// <returns>Without the partitions that are deleted, or whose leader does not tell: only Milena does, and only with ClusterAction.</returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public static async Task<IReadOnlyDictionary<TopicPartition, long>> FindAsync(
        MilenaClient client, IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
    {
        var requests = new Dictionary<TopicPartition, ReadReplicaRequest>();
        var found = await client.Admin.Calls.ForEachAsync<TopicPartition, long>(
            "find the purged offset of", partitions, RouteAsync, SendAsync, cancellation);
        if (found.Errors.Values.FirstOrDefault(error => !IsUnknown(error.Code)) is { } failure)
        {
            throw failure;
        }

        return found.Values;

        // The usual route asks for metadata first, which would double the requests of each commit.
        async Task<IEnumerable<BrokerBatch<TopicPartition>>> RouteAsync(PendingKeys<TopicPartition> open, CancellationToken token)
        {
            var leaders = new Dictionary<TopicPartition, int>();
            foreach (var partition in open.Open)
            {
                var topic = await client.Cluster.TopicUnlessDeletedAsync(partition.Topic, token);
                if (topic?.Find(partition.Partition) is not { } view)
                {
                    open.GiveUp([partition], ErrorCode.UnknownTopicOrPartition, "The partition is deleted.");
                }
                else if (view.Leader < 0)
                {
                    open.Reject(partition, ErrorCode.LeaderNotAvailable, "The partition has no leader.");
                }
                else
                {
                    leaders[partition] = view.Leader;
                    requests[partition] = new() { TopicId = topic.Id, PartitionIndex = view.Index, CurrentLeaderEpoch = view.LeaderEpoch };
                }
            }

            return [.. leaders.GroupBy(leader => leader.Value, leader => leader.Key)
                .Select(ofBroker => new BrokerBatch<TopicPartition>(ofBroker.Key, [.. ofBroker], ConnectionUse.Calls))];
        }

        Task SendAsync(AdminRequest<TopicPartition, long> request) => Task.WhenAll(request.Keys.Select(async partition =>
        {
            var response = await request.RequestAsync(requests[partition]);

            // The partition was in the metadata, so a broker that lacks it is behind, or the metadata is.
            var code = response.ErrorCode == ErrorCode.UnknownTopicOrPartition ? ErrorCode.NotLeaderOrFollower : response.ErrorCode;
            request.Settle(partition, code, null, response.PurgedOffset);
        }));
    }

    private static bool IsUnknown(ErrorCode code) =>
        code is ErrorCode.UnsupportedVersion or ErrorCode.ClusterAuthorizationFailed or ErrorCode.UnknownTopicOrPartition;
}
