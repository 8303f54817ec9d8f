using Milena.Coordinators.Groups;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>
/// KIP-211 for topics that no longer exist: offsets are kept while their group has members, and for the retention time
/// after that. <see cref="IdleOffsetTests"/> covers existing topics.
/// </summary>
public sealed class OffsetExpiryTests
{
    private static readonly TimeSpan Retention = TimeSpan.FromHours(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(10);

    private readonly GroupHarness _harness =
        new(new GroupSettings { OffsetsRetention = Retention, OffsetsRetentionCheckInterval = CheckInterval });

    private bool Exists(string group) => _harness.Live.Snapshot().Any(snapshot => snapshot.GroupId == group);

    [Fact]
    public void Offsets_of_a_standalone_consumer_expire_one_retention_period_after_their_commit()
    {
        Commits.Send(_harness, "simple", "orders", 0, 1);
        _harness.Advance(Retention / 2);
        Commits.Send(_harness, "simple", "orders", 1, 2);
        _harness.Advance(Retention / 2);
        Assert.Equal(-1, Commits.Fetch(_harness, "simple", "orders", 0));
        Assert.Equal(2, Commits.Fetch(_harness, "simple", "orders", 1));
        _harness.Advance(Retention / 2);
        Assert.False(Exists("simple"));
        Assert.Null(_harness.Log[^1].Value);
    }

    [Theory]
    [InlineData("_confluent-ksql-default_query_CTAS_TOTALS_1", 1)]
    [InlineData("_confluent-ksql-default_transient_1", -1)]
    public void Offsets_of_a_persistent_query_never_expire(string group, long expectedOffset)
    {
        Commits.Send(_harness, group, "orders", 0, 1);
        _harness.Advance(2 * Retention);
        Assert.Equal(expectedOffset, Commits.Fetch(_harness, group, "orders", 0));
    }

    [Fact]
    public void Offsets_of_a_group_expire_after_the_last_member_left()
    {
        var client = Scenes.CreateStableGroup(_harness, 1)[0];
        client.Commit("orders", 0, 5);
        for (var minute = 0; minute < 120; minute++)
        {
            for (var beat = 0; beat < 12; beat++)
            {
                _harness.Advance(TimeSpan.FromSeconds(5));
                Assert.Equal(ErrorCode.None, client.Heartbeat());
            }
        }

        Assert.Equal(5, Commits.Fetch(_harness, "group", "orders", 0));
        client.Leave();
        _harness.Advance(Retention - CheckInterval);
        Assert.Equal(5, Commits.Fetch(_harness, "group", "orders", 0));
        _harness.Advance(2 * CheckInterval);
        Assert.False(Exists("group"));
    }

    [Fact]
    public void Offsets_of_unsubscribed_topics_expire_while_the_group_has_members()
    {
        var client =
            Scenes.CreateStableGroup(
                _harness, 1, _ => new GroupMemberClient(_harness) { SessionTimeoutMs = 1_800_000 })[0];
        client.Commit("orders", 0, 5);
        client.Commit("payments", 0, 6);
        for (var minutes = 0; minutes < 70; minutes += 10)
        {
            _harness.Advance(TimeSpan.FromMinutes(10));
            client.Heartbeat();
        }

        Assert.Equal(5, Commits.Fetch(_harness, "group", "orders", 0));
        Assert.Equal(-1, Commits.Fetch(_harness, "group", "payments", 0));
    }

    [Fact]
    public void The_retention_time_in_a_commit_request_overrides_the_default()
    {
        Commits.Send(_harness, "simple", "orders", 0, 1, 2, retentionTimeMs: 60_000);
        Commits.Send(_harness, "simple", "orders", 1, 1, 2, retentionTimeMs: long.MaxValue);
        Commits.Send(_harness, "simple", "orders", 2, 1, 2, retentionTimeMs: long.MinValue);
        _harness.Advance(CheckInterval);
        Assert.Equal(-1, Commits.Fetch(_harness, "simple", "orders", 0));
        _harness.Advance(Retention * 2);
        Assert.Equal(1, Commits.Fetch(_harness, "simple", "orders", 1));
        Assert.Equal(-1, Commits.Fetch(_harness, "simple", "orders", 2));
    }

    [Fact]
    public void An_empty_group_without_offsets_is_removed_once_it_has_no_pending_members()
    {
        new GroupMemberClient(_harness) { SessionTimeoutMs = 900_000 }.Join();
        _harness.Advance(CheckInterval);
        Assert.True(Exists("group"));
        _harness.Advance(CheckInterval);
        Assert.False(Exists("group"));
    }

    [Fact]
    public void Expiry_goes_on_after_a_failover()
    {
        Commits.Send(_harness, "simple", "orders", 0, 1);
        _harness.FailOver();
        _harness.Advance(Retention + CheckInterval);
        Assert.False(Exists("simple"));
    }

    [Fact]
    public void Many_offsets_are_removed_in_bounded_steps()
    {
        CommitMany(2_500);
        _harness.Advance(Retention + CheckInterval - TimeSpan.FromTicks(1));
        _harness.Advance(TimeSpan.FromTicks(1));
        Assert.False(Exists("simple"));
        Assert.True(_harness.LastRecords.Count <= 1_000);
    }

    [Fact]
    public void Deleting_a_topic_keeps_the_offsets_of_a_recreated_topic_with_the_same_name()
    {
        _harness.TopicIds["orders"] = Guid.NewGuid();
        Commits.Send(_harness, "one", "orders", 0, 1);
        Commits.Send(_harness, "one", "payments", 0, 1);
        _harness.TopicIds["orders"] = Guid.NewGuid();
        Commits.Send(_harness, "two", "orders", 0, 2);
        Assert.Equal(0, _harness.DeleteTopics("orders"));
        Assert.Equal(-1, Commits.Fetch(_harness, "one", "orders", 0));
        Assert.Equal(1, Commits.Fetch(_harness, "one", "payments", 0));
        Assert.Equal(2, Commits.Fetch(_harness, "two", "orders", 0));
    }

    [Fact]
    public void A_deleted_topic_with_many_offsets_without_ids_is_purged_in_bounded_steps()
    {
        CommitMany(2_500);
        Assert.Equal(1_000, _harness.DeleteTopics("orders"));
        _harness.Advance(TimeSpan.Zero);
        Assert.Equal("", _harness.Group("simple").Offsets);
    }

    private void CommitMany(int partitions)
    {
        var all = Enumerable.Range(0, partitions)
            .Select(index => new OffsetCommitRequest.OffsetCommitRequestPartition { PartitionIndex = index });
        var response = _harness.Send(
            new OffsetCommitRequest { GroupId = "simple", Topics = [new() { Name = "orders", Partitions = [.. all] }] },
            8).GetResponse<OffsetCommitResponse>();
        Assert.All(response.Topics.Single().Partitions, partition => Assert.Equal(ErrorCode.None, partition.ErrorCode));
    }
}
