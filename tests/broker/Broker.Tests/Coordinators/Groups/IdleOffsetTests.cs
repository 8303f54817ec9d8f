using Milena.Broker.Tests.Coordinators.Groups.Consumer;
using Milena.Coordinators.Groups;
using Milena.Model;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>The offsets of existing topics outlast their retention time, up to a limit.</summary>
public sealed class IdleOffsetTests
{
    private const string Topic = "orders";

    private static readonly TimeSpan Month = TimeSpan.FromDays(30);

    [Fact]
    public void A_group_continues_after_a_pause_of_a_year()
    {
        var harness = CreateHarness(new GroupSettings { OffsetsRetentionCheckInterval = Month });
        RunMember(harness, "yearly", offset: 5);

        harness.Advance(6 * Month);
        harness.FailOver();
        harness.Advance(6 * Month);

        Assert.Equal(5, Commits.Fetch(harness, "yearly", Topic, 0));
    }

    [Fact]
    public void Throw_away_groups_are_bounded_and_do_not_displace_a_group_that_has_returned()
    {
        // Each group counts as ten offsets, besides its own one.
        var settings = new GroupSettings { OffsetsRetentionCheckInterval = Month, MaxIdleOffsets = 3 * 11 };
        var harness = CreateHarness(settings);
        RunMember(harness, "monthly", offset: 5);
        RunMember(harness, "monthly", offset: 7);
        for (var number = 0; number < 10; number++)
        {
            RunMember(harness, $"once-{number}", offset: 1);
        }

        harness.Advance(Month);

        Assert.Equal(["monthly", "once-8", "once-9"], harness.Live.Snapshot().Select(group => group.GroupId));
        Assert.Equal(7, Commits.Fetch(harness, "monthly", Topic, 0));
    }

    [Fact]
    public void A_retention_time_that_the_client_has_asked_for_holds()
    {
        var harness = CreateHarness(new GroupSettings());
        Commits.Send(harness, "short", Topic, 0, 1, version: 2, retentionTimeMs: 60_000);

        harness.Advance(TimeSpan.FromHours(1));

        Assert.Empty(harness.Live.Snapshot());
    }

    [Theory]
    [InlineData("apache-kafka-java", 0)]
    [InlineData("librdkafka", 0)]
    [InlineData("unknown", 0)]
    [InlineData("milena", -1)]
    public void A_partition_without_a_commit_begins_at_its_start_unless_the_client_defaults_to_that(
        string software, long expectedOffset)
    {
        var harness = CreateHarness(new GroupSettings(), software);
        RunMember(harness, "known", offset: 5);

        Assert.Equal(expectedOffset, Commits.Fetch(harness, "known", Topic, 1));
        Assert.Equal(-1, Commits.Fetch(harness, "known", Topic, 2));
        Assert.Equal(-1, Commits.Fetch(harness, "new", Topic, 1));
    }

    private static GroupHarness CreateHarness(GroupSettings settings, string software = "librdkafka") => new(settings)
    {
        Cluster = TestCluster.With((Topic, 2)),
        TopicIds = { [Topic] = TestCluster.IdOf(Topic) },
        ClientSoftwareName = software,
    };

    private static void RunMember(GroupHarness harness, string group, long offset)
    {
        var member = Scenes.CreateStableGroup(harness, 1, _ => new GroupMemberClient(harness, group))[0];
        Assert.Equal(ErrorCode.None, member.Commit(Topic, 0, offset));
        Assert.Equal(ErrorCode.None, member.Leave());
    }
}
