using Milena.Coordinators.Runtime;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Sharing;

/// <summary>Share groups (KIP-932): their members, the partitions of each member, and the start offsets.</summary>
internal sealed class ShareGroups : IGroupKind
{
    private readonly ShareWork _stateCalls = new();
    private readonly GroupTable _groups;
    private readonly ShareGroupReplay _replay;
    private readonly ShareHeartbeats _heartbeats;
    private readonly ShareOffsets _offsets;

    public ShareGroups(ShareMembershipSettings settings, GroupTable groups, int maxBatchBytes)
    {
        _groups = groups;
        _replay = new ShareGroupReplay(groups, _stateCalls);
        _heartbeats = new ShareHeartbeats(settings, groups, _stateCalls);
        _offsets = new ShareOffsets(groups, _stateCalls, maxBatchBytes);
    }

    public IReadOnlyCollection<short> KeyTypes => _replay.KeyTypes;

    public bool TryHandle(in CoordinatorRequest request, in Step step)
    {
        switch (request.Request)
        {
            case ShareGroupHeartbeatRequest heartbeat:
                _heartbeats.Handle(request, heartbeat, step);
                return true;
            case ShareGroupDescribeRequest describe:
                _offsets.Handle(request, describe, step);
                return true;
            case DescribeShareGroupOffsetsRequest describe:
                _offsets.Handle(request, describe, step);
                return true;
            case AlterShareGroupOffsetsRequest alter:
                _offsets.Handle(request, alter, step);
                return true;
            case DeleteShareGroupOffsetsRequest delete:
                _offsets.Handle(request, delete, step);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Creates a group without members and start offsets.</summary>
    public ShareGroup CreateEmptyGroup(string id, in Step step)
    {
        var group = new ShareGroup(id, _stateCalls);
        _groups.Set(group);
        step.Effects.Append(ShareGroupRecords.OfEpoch(group));
        return group;
    }

    public bool Replay(short keyType, ReadOnlyMemory<byte> key, byte[]? value) => _replay.Apply(keyType, key, value);

    public void Loaded(in Step step)
    {
        _heartbeats.Loaded(step);
        _offsets.Loaded(step);
    }

    public bool TryFire(TimerName timer, in Step step) => _heartbeats.TryFire(timer, step);

    public void CompleteStateCall(ShareStateCall call, in Step step) => _offsets.CompleteStateCall(call, step);

    public void Unload(in Step step) => _stateCalls.Unload(step);
}
