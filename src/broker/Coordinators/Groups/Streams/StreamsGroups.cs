using Milena.Coordinators.Runtime;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>
/// Streams groups (KIP-1071): the coordinator knows an application's topology, and assigns its tasks to the stream
/// threads.
/// </summary>
internal sealed class StreamsGroups : IGroupKind
{
    private readonly GroupTable _groups;
    private readonly StreamsReplay _replay;
    private readonly StreamsMembership _membership;
    private readonly StreamsHeartbeats _heartbeats;
    private readonly StreamsGroupDescriber _describer;

    public StreamsGroups(GroupSettings settings, GroupTable groups)
    {
        _groups = groups;
        _replay = new StreamsReplay(groups);
        _membership = new StreamsMembership(settings.Streams, groups);
        _heartbeats = new StreamsHeartbeats(settings, groups, _membership);
        _describer = new StreamsGroupDescriber(groups);
    }

    public IReadOnlyCollection<short> KeyTypes => _replay.KeyTypes;

    public bool TryHandle(in CoordinatorRequest request, in Step step)
    {
        switch (request.Request)
        {
            case StreamsGroupHeartbeatRequest heartbeat:
                _heartbeats.Handle(request, heartbeat, step);
                return true;
            case StreamsGroupDescribeRequest describe:
                _describer.Handle(request, describe, step);
                return true;
            case JoinGroupRequest join when _groups.TryGet(join.GroupId, out StreamsGroup? group)
                && group.Members.Count == 0:
                // The empty group becomes a classic group, which keeps the offsets and handles the request.
                group.Remove(step);
                _groups.RemoveKeepingOffsets<StreamsGroup>(group.Id);
                return false;
            default:
                return false;
        }
    }

    public bool Replay(short keyType, ReadOnlyMemory<byte> key, byte[]? value) => _replay.Apply(keyType, key, value);

    public void Loaded(in Step step) => _membership.Loaded(step);

    public bool TryFire(TimerName timer, in Step step) => _membership.TryFire(timer, step);
}
