using Milena.Coordinators.Groups.Assigned;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Sharing;

/// <summary>A member of a share group.</summary>
internal sealed record ShareMember(
    string Id,
    string ClientId,
    string ClientHost,
    string? Rack,
    IReadOnlyList<string> Topics,
    int Epoch,
    int PreviousEpoch,
    PartitionSet Share)
    : AssignedMember(Id, ClientId, ClientHost, Rack, Topics, Epoch, PreviousEpoch, Share)
{
    public static ShareMember CreatePlaceholder(string id) =>
        new(id, ClientId: "", ClientHost: "", Rack: null, Topics: [], Epoch: 0, PreviousEpoch: 0, PartitionSet.Empty);

    /// <summary>True if both members have the same metadata and subscription.</summary>
    public bool HasSameMetadata(ShareMember other) =>
        ClientId == other.ClientId && ClientHost == other.ClientHost && Rack == other.Rack && HasSameTopics(other);
}

/// <summary>
/// A share group (KIP-932). Several members may consume the same partition, and each record goes to one member.
/// </summary>
/// <remarks>
/// Members get a partition only after its state exists (<see cref="Initialized"/>), because the partition's leader
/// starts from that state.
/// </remarks>
internal sealed class ShareGroup : AssignedGroup<ShareMember>
{
    public const string TypeName = "share";

    /// <summary>The epoch of a new group, as in Kafka. The first member that joins raises it.</summary>
    private const int FirstEpoch = 1;

    private readonly ShareWork _stateCalls;

    public ShareGroup(string id, ShareWork work)
        : base(id)
    {
        ProtocolType = TypeName;
        Epoch = FirstEpoch;
        _stateCalls = work;
    }

    public override string Type => TypeName;

    public override GroupState State => Members.Count == 0 ? GroupState.Empty : GroupState.Stable;

    /// <summary>
    /// Keeps an empty group from expiring while it has share states. Its progress is stored in those states, and must
    /// survive a time without members.
    /// </summary>
    public override bool IsAwaited => Initialized.Count + Initializing.Count > 0;

    /// <summary>Partitions whose state the share coordinator has.</summary>
    public PartitionSet Initialized { get; set; } = PartitionSet.Empty;

    /// <summary>
    /// Partitions whose state was created before this coordinator loaded the group, and must be checked. The states are
    /// in another log, so a power failure may have lost a state that the group's log lists. Members would then never
    /// get records of that partition.
    /// </summary>
    public PartitionSet Unchecked { get; set; } = PartitionSet.Empty;

    /// <summary>Partitions whose share state is being created.</summary>
    public PartitionSet Initializing { get; set; } = PartitionSet.Empty;

    /// <summary>
    /// Topics whose share states are being deleted at an administrator's request, which resets the group's progress.
    /// </summary>
    public IReadOnlyList<Guid> Deleting { get; set; } = [];

    public override ErrorCode CheckCommit(OffsetCommitRequest request, short version) => ErrorCode.GroupIdNotFound;

    public override ErrorCode CheckTransactionalCommit(OffsetCommitRequest request) => ErrorCode.GroupIdNotFound;

    public override bool IsReadyForDeletion(in Step step)
    {
        if (!_stateCalls.IsBusy(Id) && Initialized.Count + Initializing.Count > 0)
        {
            var call = DeleteStates(Initialized.Union(Initializing), step);
            _stateCalls.StartCall(call, step);
        }

        return !_stateCalls.IsBusy(Id);
    }

    /// <summary>
    /// Starts deleting the states of some partitions. The appended record lets the next coordinator continue the
    /// deletion.
    /// </summary>
    public ShareStateCall DeleteStates(PartitionSet partitions, in Step step)
    {
        Deleting = [.. partitions.ByTopic.Select(topic => topic.Topic)];
        Initialized = Initialized.Except(partitions);
        Initializing = PartitionSet.Empty;
        step.Effects.Append(ShareGroupRecords.OfStates(this, step.Cluster));
        return new ShareStateCall(
            Id, ShareStateAction.Delete, Epoch, [.. partitions.Select(partition => (partition, StartOffset: 0L))]);
    }

    public override void Remove(in Step step) => ShareGroupRecords.Delete(this, step.Effects);

    public override GroupSnapshot Snapshot() => CreateSnapshot(
        member =>
            $"{member with { Topics = [] }} topics={string.Join(',', member.Topics)} target={GetTarget(member.Id)}",
        $"states of {Initialized}, being made {Initializing}, deleted {string.Join(',', Deleting)}");
}
