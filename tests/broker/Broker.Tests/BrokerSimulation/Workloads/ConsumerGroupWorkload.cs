using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Members of a KIP-848 group that join, leave and commit offsets. A partition must never have two owners, each must
/// have one in the end, and no acknowledged offset may be lost.
/// </summary>
internal sealed class ConsumerGroupWorkload(SimulatedCluster cluster, SimulatedPartition[] partitions) : IWorkload
{
    private const string GroupId = "consumers";
    private const int MemberCount = 6;
    private const int RebalanceTimeoutMs = 300_000;
    private const int JoinEpoch = 0;
    private const int LeaveEpoch = -1;

    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(800);

    private static readonly ErrorCode[] MembershipErrors =
        [ErrorCode.UnknownMemberId, ErrorCode.FencedMemberEpoch, ErrorCode.StaleMemberEpoch, ErrorCode.GroupIdNotFound];

    private readonly SimulatedClient _client = cluster.CreateClient("consumer-group");
    private readonly double _leaveShare = cluster.World.Random.Pick([0.04, 0.3, 0.3]);
    private readonly List<Member> _members = [];
    private readonly long[] _acknowledgedOffsets = [.. partitions.Select(_ => -1L)];

    /// <summary>The offsets whose commit got no clear response. Each may be applied at any later time.</summary>
    private readonly HashSet<(int Partition, long Offset)> _uncertainOffsets = [];
    private readonly HashSet<int> _committedAfterFaults = [];
    private long _lastOffset;

    private bool IsDone => _committedAfterFaults.Count == partitions.Length;

    private TimeSpan Now => _client.Process.Loop.Now;

    public Task RunAsync()
    {
        cluster.World.Spawn(new ConsumerGroupLogCheck(cluster, GroupId).RunAsync);
        return _client.Process.RunAllAsync([.. Enumerable.Repeat(RunConsumerAsync, MemberCount)]);
    }

    public async Task CheckAsync()
    {
        foreach (var partition in partitions)
        {
            var offset = await GroupOffsets.FetchStableOffsetAsync(_client, GroupId, partition);
            var acknowledged = _acknowledgedOffsets[partition.Index];
            if (offset != acknowledged && !_uncertainOffsets.Contains((partition.Index, offset)))
            {
                throw new ViolationException(
                    $"The group has committed {acknowledged} for {partition}, and has {offset}.");
            }
        }
    }

    private async Task RunConsumerAsync()
    {
        var coordinator = _client.RouteToGroupCoordinator(GroupId);
        while (!IsDone)
        {
            var member = new Member(Uuid.ToText(Uuid.New(_client.Random)));
            _members.Add(member);
            await RunMemberAsync(coordinator, member);
            _members.Remove(member);
            member.Epoch = LeaveEpoch;
            await coordinator.TrySendAsync(CreateHeartbeat(member), response => response.ErrorCode, MembershipErrors);
        }
    }

    private async Task RunMemberAsync(BrokerRoute coordinator, Member member)
    {
        while (!IsDone && await TryRenewSessionAsync(coordinator, member))
        {
            if (member.Partitions.Count > 0)
            {
                await CommitOffsetAsync(coordinator, member, _client.Random.Pick(member.Partitions));
            }

            await _client.PauseAsync(MaxPause);
            if (!cluster.HaveFaultsEnded && _client.Random.Chance(_leaveShare))
            {
                return;
            }
        }
    }

    /// <returns>False if the member has to join again under a new id.</returns>
    private async Task<bool> TryRenewSessionAsync(BrokerRoute coordinator, Member member)
    {
        var sentAt = Now;
        var isJoining = member.Epoch == JoinEpoch;
        var response =
            await coordinator.TrySendAsync(CreateHeartbeat(member), response => response.ErrorCode, MembershipErrors);
        var hasSessionEnded = !isJoining && Now >= member.SessionEnd;
        if (response is null)
        {
            return !isJoining && !hasSessionEnded;
        }

        if (response.ErrorCode != ErrorCode.None || hasSessionEnded)
        {
            return false;
        }

        // The coordinator's session began later than this one, so it ends later.
        member.SessionEnd = sentAt + TimeSpan.FromMilliseconds(BrokerSettings.GroupSessionTimeoutMs);
        member.Epoch = response.MemberEpoch;
        if (response.Assignment is { } assignment)
        {
            member.Partitions = [.. assignment.TopicPartitions.SelectMany(topic => topic.Partitions)];
            CheckSingleOwners();
        }

        return true;
    }

    private void CheckSingleOwners()
    {
        foreach (var partition in partitions)
        {
            var owners = _members.FindAll(
                member => Now < member.SessionEnd && member.Partitions.Contains(partition.Index));
            if (owners is [var first, var second, ..])
            {
                throw new ViolationException($"{partition} has two owners: {first} and {second}.");
            }
        }
    }

    private async Task CommitOffsetAsync(BrokerRoute coordinator, Member member, int partition)
    {
        _lastOffset++;
        var offset = _lastOffset;
        var beginsAfterFaults = cluster.HaveFaultsEnded;
        var request = GroupOffsets.CreateCommit(GroupId, partitions[partition], offset);
        request.MemberId = member.Id;
        request.GenerationIdOrMemberEpoch = member.Epoch;
        var response = await coordinator.TrySendAsync(request, GroupOffsets.ErrorOf, MembershipErrors);
        if (response is null)
        {
            _uncertainOffsets.Add((partition, offset));
        }
        else if (GroupOffsets.ErrorOf(response) == ErrorCode.None)
        {
            _acknowledgedOffsets[partition] = Math.Max(_acknowledgedOffsets[partition], offset);
            if (beginsAfterFaults)
            {
                _committedAfterFaults.Add(partition);
            }
        }
    }

    private ConsumerGroupHeartbeatRequest CreateHeartbeat(Member member)
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = GroupId,
            MemberId = member.Id,
            MemberEpoch = member.Epoch,
            RebalanceTimeoutMs = RebalanceTimeoutMs,
            SubscribedTopicNames = [partitions[0].Topic],
            TopicPartitions = [],
        };
        if (member.Partitions.Count > 0)
        {
            request.TopicPartitions.Add(new() { TopicId = partitions[0].TopicId, Partitions = member.Partitions });
        }

        return request;
    }

    private sealed class Member(string id)
    {
        public string Id => id;

        public int Epoch { get; set; } = JoinEpoch;

        /// <summary>The member stops using its partitions at this time, unless a heartbeat has succeeded.</summary>
        public TimeSpan SessionEnd { get; set; }

        public List<int> Partitions { get; set; } = [];

        public override string ToString() => $"{id} in epoch {Epoch}";
    }
}
