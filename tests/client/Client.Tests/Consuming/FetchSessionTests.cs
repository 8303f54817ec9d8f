using Milena.Model;
using Milena.Protocol;

namespace Milena.Client.Tests.Consuming;

public sealed class FetchSessionTests
{
    private const int MaxBytes = 1000;

    private static readonly PartitionPosition First = PositionAt("t", 0, 5);
    private static readonly PartitionPosition Second = PositionAt("t", 1, 7);

    private readonly FetchSession _session = new();

    [Fact]
    public void The_first_request_lists_all_partitions_and_later_requests_only_the_changes()
    {
        Assert.Equal("session 0 epoch 0: t-0@5 t-1@7", DescribeNextRequest([First, Second]));
        _session.OnResponse(ErrorCode.None, 42);
        Assert.Equal("session 42 epoch 1:", DescribeNextRequest([First, Second]));
        _session.OnResponse(ErrorCode.None, 42);
        Assert.Equal("session 42 epoch 2: t-1@9", DescribeNextRequest([First, PositionAt("t", 1, 9)]));
        _session.OnResponse(ErrorCode.None, 42);
        Assert.Equal("session 42 epoch 3: without t-0", DescribeNextRequest([PositionAt("t", 1, 9)]));
        _session.OnResponse(ErrorCode.None, 42);
        Assert.Equal("session 42 epoch 4: t-0@5", DescribeNextRequest([First, PositionAt("t", 1, 9)]));
    }

    [Theory]
    [InlineData(ErrorCode.FetchSessionIdNotFound, "session 0 epoch 0: t-0@5")]
    [InlineData(ErrorCode.InvalidFetchSessionEpoch, "session 42 epoch 0: t-0@5")]
    public void A_session_that_the_broker_does_not_know_restarts(ErrorCode error, string next)
    {
        DescribeNextRequest([First]);
        _session.OnResponse(ErrorCode.None, 42);
        DescribeNextRequest([First]);
        _session.OnResponse(error, 0);
        Assert.Equal(next, DescribeNextRequest([First]));
    }

    [Fact]
    public void A_request_without_a_response_ends_the_session()
    {
        DescribeNextRequest([First]);
        _session.OnResponse(ErrorCode.None, 42);
        DescribeNextRequest([First]);
        _session.Restart();
        Assert.Equal("session 42 epoch 0: t-0@5", DescribeNextRequest([First]));
    }

    [Fact]
    public void Every_request_is_a_full_fetch_if_the_broker_creates_no_session()
    {
        DescribeNextRequest([First]);
        _session.OnResponse(ErrorCode.None, 0);
        Assert.Equal("session 0 epoch 0: t-0@5", DescribeNextRequest([First]));
    }

    [Fact]
    public void A_recreated_topic_starts_a_new_session()
    {
        DescribeNextRequest([First]);
        _session.OnResponse(ErrorCode.None, 42);
        Assert.Equal("session 42 epoch 0: t-0@5", DescribeNextRequest([First], Guid.NewGuid()));
    }

    [Fact]
    public void Partitions_of_several_topics_keep_their_order() =>
        Assert.Equal(
            "session 0 epoch 0: t-0@5 u-0@3 t-1@7", DescribeNextRequest([First, PositionAt("u", 0, 3), Second]));

    private static PartitionPosition PositionAt(string topic, int partition, long offset) =>
        PartitionPosition.At(new TopicPartition(topic, partition), new CommittedOffset(offset));

    private string DescribeNextRequest(IReadOnlyList<PartitionPosition> wanted, Guid id = default)
    {
        var view = ClusterView.FromResponse(new MetadataResponse
        {
            Topics =
            [
                new()
                {
                    Name = "t",
                    TopicId = id,
                    Partitions =
                    [
                        new() { PartitionIndex = 0, LeaderEpoch = 1 },
                        new() { PartitionIndex = 1, LeaderEpoch = 1 },
                    ]
                }
            ],
        });
        var request = new FetchRequest();
        _session.FillRequest(request, wanted, view, MaxBytes);
        var named = request.Topics.SelectMany(
            topic =>
                topic.Partitions.Select(partition => $" {topic.Topic}-{partition.Partition}@{partition.FetchOffset}"));
        var forgotten = request.ForgottenTopicsData.SelectMany(
            topic => topic.Partitions.Select(partition => $" without {topic.Topic}-{partition}"));
        return $"session {request.SessionId} epoch {request.SessionEpoch}:{string.Concat(named)}{string.Concat(forgotten)}";
    }
}
