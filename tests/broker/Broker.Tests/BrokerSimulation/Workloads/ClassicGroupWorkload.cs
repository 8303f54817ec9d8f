using System.Text;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Members of a classic group that rebalance often. All members of a generation must get the assignment of the same
/// leader, and all members must end in one generation.
/// </summary>
internal sealed class ClassicGroupWorkload(SimulatedCluster cluster) : IWorkload
{
    private const string GroupId = "classic";
    private const string Protocol = "simulation";
    private const int MemberCount = 3;
    private const double RejoinShare = 0.05;

    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);

    private static readonly ErrorCode[] RejoinErrors =
    [
        ErrorCode.MemberIdRequired, ErrorCode.UnknownMemberId, ErrorCode.IllegalGeneration,
        ErrorCode.RebalanceInProgress,
    ];

    private readonly SimulatedClient _client = cluster.CreateClient("classic-group");
    private readonly Dictionary<int, string> _assignmentsByGeneration = [];

    /// <summary>For each member, the generation in which a heartbeat has succeeded after the faults.</summary>
    private readonly int?[] _finalGenerations = new int?[MemberCount];

    private bool IsStable => _finalGenerations.All(generation => generation >= 0 && generation == _finalGenerations[0]);

    public Task RunAsync() => _client.Process.RunAllAsync(
        [.. Enumerable.Range(0, MemberCount).Select(index => (Func<Task>)(() => RunMemberAsync(index)))]);

    /// <summary>The group leaves no data that <see cref="RunAsync"/> has not checked.</summary>
    public Task CheckAsync() => Task.CompletedTask;

    private async Task RunMemberAsync(int index)
    {
        var coordinator = _client.RouteToGroupCoordinator(GroupId);
        var memberId = "";
        while (!IsStable)
        {
            var joined = await coordinator.SendAsync(CreateJoin(memberId), response => response.ErrorCode, RejoinErrors);
            if (joined.ErrorCode == ErrorCode.UnknownMemberId)
            {
                memberId = "";
            }
            else if (joined.MemberId.Length > 0)
            {
                memberId = joined.MemberId;
            }

            if (joined.ErrorCode == ErrorCode.None && await TrySyncAsync(coordinator, joined))
            {
                await SendHeartbeatsAsync(coordinator, joined, index);
            }
        }
    }

    private async Task<bool> TrySyncAsync(BrokerRoute coordinator, JoinGroupResponse joined)
    {
        // Only the leader gets the list of members. It gives each the same text, which names the whole generation.
        var memberIds = joined.Members.ConvertAll(member => member.MemberId);
        var assignment = Encoding.UTF8.GetBytes(string.Join(' ', memberIds.Order(StringComparer.Ordinal)));
        var request = new SyncGroupRequest
        {
            GroupId = GroupId,
            GenerationId = joined.GenerationId,
            MemberId = joined.MemberId,
            ProtocolType = Protocol,
            ProtocolName = Protocol,
            Assignments = memberIds.ConvertAll(
                id => new SyncGroupRequest.SyncGroupRequestAssignment { MemberId = id, Assignment = assignment }),
        };
        var response = await coordinator.TrySendAsync(request, response => response.ErrorCode, RejoinErrors);
        if (response is not { ErrorCode: ErrorCode.None })
        {
            return false;
        }

        CheckAssignment(joined, Encoding.UTF8.GetString(response.Assignment.Span));
        return true;
    }

    private void CheckAssignment(JoinGroupResponse joined, string assignment)
    {
        if (!assignment.Split(' ').Contains(joined.MemberId))
        {
            throw new ViolationException($"{joined.MemberId} is missing in its assignment '{assignment}'.");
        }

        _assignmentsByGeneration.TryAdd(joined.GenerationId, assignment);
        var ofOtherMembers = _assignmentsByGeneration[joined.GenerationId];
        if (assignment != ofOtherMembers)
        {
            throw new ViolationException(
                $"Generation {joined.GenerationId} has the assignments '{ofOtherMembers}' and '{assignment}'.");
        }
    }

    /// <summary>Returns when the member joins again.</summary>
    private async Task SendHeartbeatsAsync(BrokerRoute coordinator, JoinGroupResponse joined, int index)
    {
        var request = new HeartbeatRequest
        {
            GroupId = GroupId,
            GenerationId = joined.GenerationId,
            MemberId = joined.MemberId,
        };
        while (!IsStable)
        {
            await _client.Process.DelayUpToAsync(MaxPause);
            var beginsAfterFaults = cluster.HaveFaultsEnded;
            var response = await coordinator.SendAsync(request, response => response.ErrorCode, RejoinErrors);
            if (response.ErrorCode != ErrorCode.None || (!beginsAfterFaults && _client.Random.Chance(RejoinShare)))
            {
                return;
            }

            if (beginsAfterFaults)
            {
                _finalGenerations[index] = joined.GenerationId;
            }
        }
    }

    private static JoinGroupRequest CreateJoin(string memberId) => new()
    {
        GroupId = GroupId,
        MemberId = memberId,
        SessionTimeoutMs = BrokerSettings.GroupSessionTimeoutMs,
        RebalanceTimeoutMs = BrokerRoute.BrokerTimeoutMs,
        ProtocolType = Protocol,
        Protocols = [new() { Name = Protocol }],
    };
}
