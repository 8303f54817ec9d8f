using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

public sealed class GroupAdminTests
{
    private readonly GroupHarness _harness = new();

    [Theory]
    [InlineData(9_999, ErrorCode.NonEmptyGroup)]
    [InlineData(10_000, ErrorCode.None)]
    public void A_group_can_be_deleted_when_its_sessions_have_ended_although_their_timers_are_late(
        int silentMs, ErrorCode expected)
    {
        Scenes.Stable(_harness, 2, _ => new GroupMemberClient(_harness) { SessionTimeoutMs = 10_000 });
        _harness.AdvanceWithoutTimers(TimeSpan.FromMilliseconds(silentMs));
        var response = _harness.Send(new DeleteGroupsRequest { GroupsNames = ["group"] }, 2)
            .Respond<DeleteGroupsResponse>();
        Assert.Equal(expected, Assert.Single(response.Results).ErrorCode);
    }
}
