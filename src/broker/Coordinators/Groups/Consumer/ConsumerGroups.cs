using Milena.Coordinators.Runtime;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// The consumer protocol (KIP-848): the coordinator assigns, and each member reaches its assignment independently.
/// </summary>
internal sealed class ConsumerGroups : IGroupKind
{
    private readonly ConsumerReplay _replay;
    private readonly Membership _membership;
    private readonly GroupHeartbeatHandler _heartbeatHandler;
    private readonly ClassicMembers _classicMembers;
    private readonly DescribeHandler _describeHandler;

    public ConsumerGroups(GroupSettings settings, GroupTable groups, Func<Guid> newGuid)
    {
        var targets = new TargetAssignments(settings.Consumer, settings.MaxBatchBytes);
        var migration = new Migration(settings, groups);
        _replay = new ConsumerReplay(groups);
        _membership = new Membership(settings.Consumer, groups, migration);
        _heartbeatHandler = new GroupHeartbeatHandler(
            settings.Consumer, groups, migration, _membership, targets, newGuid);
        _classicMembers = new ClassicMembers(settings, groups, _membership, targets, newGuid);
        _describeHandler = new DescribeHandler(groups, targets);
    }

    public IReadOnlyCollection<short> KeyTypes => _replay.KeyTypes;

    public bool TryHandle(in CoordinatorRequest request, in Step step)
    {
        switch (request.Request)
        {
            case ConsumerGroupHeartbeatRequest heartbeat:
                _heartbeatHandler.Handle(request, heartbeat, step);
                return true;
            case ConsumerGroupDescribeRequest describe:
                _describeHandler.Handle(request, describe, step);
                return true;
            default:
                return _classicMembers.TryHandle(request, step);
        }
    }

    public bool Replay(short keyType, ReadOnlyMemory<byte> key, byte[]? value) => _replay.Apply(keyType, key, value);

    public void Loaded(in Step step) => _membership.Loaded(step);

    public bool TryFire(TimerName timer, in Step step) => _membership.TryFire(timer, step);
}
