using Milena.Broker.Tests.Coordinators.Groups.Consumer;
using Milena.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

public sealed class ShareGroupMembershipTests
{
    private readonly MetadataImage _cluster = TestCluster.With(("a", 2));
    private readonly DateTimeOffset _now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private readonly CoordinatorEffects _effects = new();
    private readonly GroupCoordinator _coordinator;

    public ShareGroupMembershipTests() =>
        _coordinator = new GroupCoordinator(new GroupSettings(), Guid.NewGuid, () => _cluster);

    [Fact]
    public void A_full_heartbeat_after_a_lost_response_returns_the_assignment_again()
    {
        var joined = Heartbeat(0, "a");
        FinishCall();
        // Pretend that this response is lost, because the connection breaks or the coordinator moves after the write.
        Assert.NotNull(Heartbeat(joined.MemberEpoch).Assignment);
        // The Java and Milena clients then resend their subscription with their last known epoch.
        var again = Heartbeat(joined.MemberEpoch, "a");
        Assert.Equal([0, 1], Assert.Single(again.Assignment!.TopicPartitions).Partitions);
    }

    [Fact]
    public void A_share_group_is_deleted_only_after_its_partition_states_are_deleted()
    {
        Heartbeat(0, "a");
        FinishCall();
        Heartbeat(-1);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, Delete());
        var call = Assert.Single(_effects.Calls);
        // A retry while the state deletion is pending does not start a second deletion.
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, Delete());
        Assert.Empty(_effects.Calls);
        _coordinator.Returned(call, _now, _effects);
        Assert.Equal(ErrorCode.None, Delete());
        Assert.Empty(_effects.Calls);
        Assert.Equal(ErrorCode.GroupIdNotFound, Delete());
    }

    private ErrorCode Delete() =>
        Assert.Single(Ask<DeleteGroupsResponse>(new DeleteGroupsRequest { GroupsNames = ["g"] }, 2).Results).ErrorCode;

    private ShareGroupHeartbeatResponse Heartbeat(int epoch, params string[] topics) =>
        Ask<ShareGroupHeartbeatResponse>(
            new ShareGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = "m",
                MemberEpoch = epoch,
                SubscribedTopicNames = topics.Length == 0 ? null : [.. topics]
            },
            1);

    private T Ask<T>(IRequestMessage request, short version)
    {
        _effects.Clear();
        _coordinator.Handle(
            new CoordinatorRequest(request, version, "client", "/10.0.0.1", ReplyTo: this), _now, _effects);
        return Assert.IsType<T>(Assert.Single(_effects.Replies).Response);
    }

    /// <summary>Completes the call that the last request made to the share coordinators.</summary>
    private void FinishCall()
    {
        var call = Assert.Single(_effects.Calls);
        _effects.Clear();
        _coordinator.Returned(call, _now, _effects);
    }
}
