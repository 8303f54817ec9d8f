using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

public sealed class GroupAdminTests
{
    private readonly GroupHarness _harness = new();

    [Theory]
    [InlineData(9_999, ErrorCode.NonEmptyGroup)]
    [InlineData(10_000, ErrorCode.None)]
    public void DeleteGroups_treats_expired_sessions_as_ended_before_their_timers_fire(
        int silentMs, ErrorCode expected)
    {
        Scenes.CreateStableGroup(_harness, 2, _ => new GroupMemberClient(_harness) { SessionTimeoutMs = 10_000 });
        _harness.AdvanceWithoutTimers(TimeSpan.FromMilliseconds(silentMs));
        var response = _harness.Send(new DeleteGroupsRequest { GroupsNames = ["group"] }, 2)
            .GetResponse<DeleteGroupsResponse>();
        Assert.Equal(expected, Assert.Single(response.Results).ErrorCode);
    }
}
