using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

[Trait("Set", "Full")]
public sealed class NewPartitionTests
{
    /// <summary>
    /// Followers wait for a minute at a leader that has nothing new: whoever followed a new partition only afterwards would be too late for its first
    /// record.
    /// </summary>
    private static readonly string[] PatientFollowers =
        ["--set", "replica.fetch.wait.max.ms=60000", "--set", "replica.socket.timeout.ms=90000", "--set", "replica.lag.time.max.ms=100000"];

    [Fact]
    public async Task The_first_record_of_a_new_topic_is_acknowledged_by_all_however_long_followers_wait_for_others()
    {
        await using var cluster = new InProcessCluster(1, 2, 3);
        await Task.WhenAll(new[] { 1, 2, 3 }.Select(id => cluster.StartAsync(id, more: PatientFollowers)));
        // More topics than nodes: some follow a leader that they followed before.
        for (var i = 0; i < 6; i++)
        {
            var topic = $"topic-{i}";
            await Wait.UntilAsync(
                () => cluster.CreateTopic(1, topic, replicationFactor: 3).ErrorCode is ErrorCode.None or ErrorCode.TopicAlreadyExists,
                () => "there are three brokers");
            var (leader, error) = (0, ErrorCode.None);
            await Wait.UntilAsync(() => (leader = cluster.Describe(1, topic).LeaderId) > 0, () => "it has a leader");
            await Wait.UntilAsync(
                () => (error = cluster.Produce(leader, topic)) is not (ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition),
                () => "the leader knows that it leads");
            Assert.Equal(ErrorCode.None, error);
        }
    }
}
