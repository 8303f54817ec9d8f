using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests OffsetFetch for a deleted and recreated topic while the coordinator still has the old topic's offsets.
/// </summary>
public sealed class RecreatedTopicOffsetTests
{
    private const string Group = "readers";
    private const string Topic = TestCluster.Topic;
    private const short FirstAllTopicsVersion = 2;
    private const short FirstMultiGroupVersion = 8;
    private const short FirstTopicIdVersion = 10;

    private static readonly IEnumerable<short> Versions = Enumerable.Range(1, 10).Select(version => (short)version);

    [Fact]
    public async Task Offsets_of_the_deleted_topic_are_not_returned_in_any_version()
    {
        await using var cluster = TestCluster.Start(partitions: 2);
        await using var groups = await StartWithRecreatedTopicAsync(cluster);
        foreach (var version in Versions)
        {
            var offsets = await FetchAsync(groups, GetTopicId(cluster, version), version, [0, 1]);
            Assert.True(offsets is [(0, -1), (1, -1)], $"version {version}: {string.Join(' ', offsets)}");
        }
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task Fetching_all_offsets_returns_only_those_of_the_new_topic()
    {
        await using var cluster = TestCluster.Start(partitions: 2);
        await using var groups = await StartWithRecreatedTopicAsync(cluster);
        await groups.CommitAsync(Group, Topic, 1, 3);
        foreach (var version in Versions.Where(version => version >= FirstAllTopicsVersion))
        {
            var offsets = await FetchAsync(groups, GetTopicId(cluster, version), version, partitions: null);
            Assert.True(offsets is [(1, 3)], $"version {version}: {string.Join(' ', offsets)}");
        }
    }

    private static async Task<TestGroups> StartWithRecreatedTopicAsync(TestCluster cluster)
    {
        var groups = new TestGroups(cluster);
        await groups.CommitAsync(Group, Topic, 0, 7);
        await groups.CommitAsync(Group, Topic, 1, 8);
        cluster.Controller.DeleteTopic(Topic);
        cluster.Controller.CreateTopic(Topic, 2, TestCluster.Ids);
        return groups;
    }

    private static Guid GetTopicId(TestCluster cluster, short version) =>
        version >= FirstTopicIdVersion ? cluster.Controller.Image.FindTopic(Topic)!.Id : Guid.Empty;

    /// <param name="partitions">Null for all topics and partitions.</param>
    private static async Task<(int Partition, long Offset)[]> FetchAsync(
        TestGroups groups, Guid topicId, short version, List<int>? partitions)
    {
        if (version < FirstMultiGroupVersion)
        {
            var request = new OffsetFetchRequest
            {
                GroupId = Group,
                Topics = partitions is null ? null : [new() { Name = Topic, PartitionIndexes = partitions }]
            };
            var offsets = await groups.RequestAsync<OffsetFetchResponse>(
                ApiKey.OffsetFetch, request, version, response => response.ErrorCode);
            return
            [
                .. offsets.Topics.SelectMany(topic => topic.Partitions)
                    .Select(partition => (partition.PartitionIndex, partition.CommittedOffset))
            ];
        }

        var multiGroupRequest = new OffsetFetchRequest
        {
            Groups =
            [
                new()
                {
                    GroupId = Group,
                    Topics = partitions is null
                        ? null
                        : [new() { Name = Topic, TopicId = topicId, PartitionIndexes = partitions }]
                }
            ],
        };
        var response =
            await groups.RequestAsync<OffsetFetchResponse>(
                ApiKey.OffsetFetch, multiGroupRequest, version, response => response.Groups.Single().ErrorCode);
        return
        [
            .. response.Groups.Single().Topics.SelectMany(topic => topic.Partitions)
                .Select(partition => (partition.PartitionIndex, partition.CommittedOffset))
        ];
    }
}
