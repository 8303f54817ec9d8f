using System.Text;
using Milena.Coordinators.Groups;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>Tracks the responses to the clients of several groups, and checks protocol invariants on them.</summary>
internal sealed class GroupModel
{
    private readonly GroupHarness _harness;
    private readonly Dictionary<string, int> _generations = [];
    private readonly Dictionary<string, int> _incarnations = [];
    private readonly Dictionary<(string Group, int Life, int Generation, string Member), string> _assignments = [];
    private readonly Dictionary<(string Group, int Life, int Failovers, int Generation), string> _leaders = [];
    private readonly Dictionary<(string Group, int Partition), long> _offsets = [];
    private int _failovers;

    public GroupModel(GroupHarness harness)
    {
        _harness = harness;
        harness.Responded += OnResponse;
    }

    public int Generations { get; private set; }

    public int AssignmentCount => _assignments.Count;

    public int Offsets => _offsets.Count;

    /// <summary>A static member keeps its identity when its member id changes.</summary>
    public static string IdentityOf(string memberId) =>
        memberId.StartsWith("static", StringComparison.Ordinal)
            ? memberId[..memberId.IndexOf('-', StringComparison.Ordinal)]
            : memberId;

    public static string FormatAssignment(string memberId, int generation) => $"{IdentityOf(memberId)}@{generation}";

    public void RecordCommit(string group, int partition, long offset) => _offsets[(group, partition)] = offset;

    /// <summary>To be called after every step.</summary>
    public void Check()
    {
        var snapshot = _harness.Live.Snapshot().ToDictionary(group => group.GroupId);
        foreach (var removedGroup in _generations.Keys.Except(snapshot.Keys).ToArray())
        {
            _generations.Remove(removedGroup);
            _incarnations[removedGroup] = GetIncarnation(removedGroup) + 1;
            Assert.True(
                _offsets.Keys.All(key => key.Group != removedGroup),
                $"CommittedOffsetsAreKept: {removedGroup} was removed with offsets in it.");
        }

        if (_failovers != _harness.Failovers)
        {
            // A failover loses a generation that was still rebalancing. That is safe: no member had an assignment yet.
            _failovers = _harness.Failovers;
            _generations.Clear();
        }

        foreach (var group in snapshot.Values)
        {
            CheckGeneration(group);
        }
    }

    public void CheckOffsets()
    {
        foreach (var ((group, partition), offset) in _offsets)
        {
            Assert.True(
                Commits.Fetch(_harness, group, "orders", partition) == offset,
                $"CommittedOffsetsAreKept: {group} orders-{partition}");
        }
    }

    /// <summary>Checks each response when it is sent, because its client may process it much later.</summary>
    private void OnResponse(Ticket ticket)
    {
        if (ticket is { Request: JoinGroupRequest join, Response: JoinGroupResponse { ErrorCode: ErrorCode.None } joined })
        {
            CheckJoinResponse(join.GroupId, joined);
        }
        else if (ticket is { Request: SyncGroupRequest sync, Response: SyncGroupResponse { ErrorCode: ErrorCode.None } synced })
        {
            CheckSyncResponse(
                sync.GroupId, sync.GenerationId, sync.MemberId, Encoding.UTF8.GetString(synced.Assignment.Span));
        }
    }

    private void CheckJoinResponse(string group, JoinGroupResponse joined)
    {
        var key = (group, GetIncarnation(group), _harness.Failovers, joined.GenerationId);
        var leader = IdentityOf(joined.Leader);
        Assert.True(
            _leaders.TryAdd(key, leader) || _leaders[key] == leader, $"OneLeaderForEachGeneration: {key}: {leader}");
        Assert.True(joined.Members.Count == 0 || joined.Leader == joined.MemberId, "OnlyTheLeaderSeesTheMembers");
    }

    private void CheckSyncResponse(string group, int generation, string memberId, string assignment)
    {
        // Empty if the leader did not know of the member.
        Assert.True(
            assignment.Length == 0 || assignment == FormatAssignment(memberId, generation),
            $"NobodyHoldsAnothersShare: {memberId} {assignment}");
        var key = (group, GetIncarnation(group), generation, IdentityOf(memberId));
        Assert.True(
            _assignments.TryAdd(key, assignment) || _assignments[key] == assignment,
            $"OneShareForEachMemberAndGeneration: {key}: {assignment}");
    }

    private void CheckGeneration(GroupSnapshot group)
    {
        if (_generations.TryGetValue(group.GroupId, out var former))
        {
            Assert.True(
                group.Generation >= former,
                $"GenerationNeverGoesBack: {group.GroupId} from {former} to {group.Generation}");
            Generations += group.Generation - former;
        }

        _generations[group.GroupId] = group.Generation;
        var lines = group.Members.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var memberIds = lines.Select(line => line[..line.IndexOf(' ', StringComparison.Ordinal)]).ToArray();
        Assert.True(memberIds.Length == memberIds.Distinct().Count(), "MembersAreDistinct");
        Assert.True((group.LeaderId is null) == (memberIds.Length == 0), "AGroupWithMembersHasALeader");
        Assert.True(group.LeaderId is null || memberIds.Contains(group.LeaderId), "TheLeaderIsAMember");
        Assert.True(group.State != GroupState.Empty || memberIds.Length == 0, "AnEmptyGroupHasNoMembers");
    }

    private int GetIncarnation(string group) => _incarnations.GetValueOrDefault(group);
}
