using Milena.Model;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

[Trait("Set", "Full")]
public sealed class NewPartitionTests
{
    /// <summary>
    /// A follower's fetch waits for a minute at an idle leader. A follower that added a new partition only to its next
    /// fetch would be too late for the first record.
    /// </summary>
    private static readonly string[] LongFollowerWaits =
        [
            "--set", "replica.fetch.wait.max.ms=60000", "--set", "replica.socket.timeout.ms=90000", "--set",
            "replica.lag.time.max.ms=100000",
        ];

    [Fact]
    public async Task The_first_record_of_a_new_topic_is_not_delayed_by_pending_follower_fetches()
    {
        await using var cluster = await InProcessCluster.StartedAsync(3, LongFollowerWaits);
        // With more topics than nodes, some partitions get a leader that the followers are already fetching from.
        for (var i = 0; i < 6; i++)
        {
            var topic = $"topic-{i}";
            Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, topic, replicationFactor: 3).ErrorCode);
            Assert.Equal(ErrorCode.None, cluster.Produce(cluster.Describe(1, topic).LeaderId, topic));
        }
    }
}
