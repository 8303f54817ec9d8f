using Milena.Coordinators.Groups.Assigned;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>A member of a consumer group.</summary>
/// <param name="Assignor">The assignor that the member asks for; null if it has no preference.</param>
/// <param name="RebalanceTimeoutMs">How long the member may take to give partitions up.</param>
internal sealed record ConsumerMember(
    string Id,
    string ClientId,
    string ClientHost,
    string? Rack,
    IReadOnlyList<string> Topics,
    string? Assignor,
    int RebalanceTimeoutMs)
    : AssignedMember(Id, ClientId, ClientHost, Rack, Topics, Epoch: 0, PreviousEpoch: 0, PartitionSet.Empty)
{
    /// <summary>
    /// The epoch of a static member that has left temporarily. Its partitions are reserved until its session ends.
    /// </summary>
    public const int StaticLeaveEpoch = -2;

    /// <summary>A regular expression of topics, besides <see cref="AssignedMember.Topics"/>; null for none.</summary>
    public string? Pattern { get; init; }

    public MemberState State { get; init; }

    /// <summary>Partitions that the member was asked to give up, and may still be reading.</summary>
    public PartitionSet Revoking { get; init; } = PartitionSet.Empty;

    /// <summary>The epoch in which the member received each partition in <see cref="Held"/>.</summary>
    public PartitionEpochs Since { get; init; } = PartitionEpochs.Empty;

    /// <summary>The data of the member's JoinGroup; null for a member that uses the consumer protocol.</summary>
    public ClassicMetadata? Classic { get; init; }

    /// <summary>A member of which only the id is known so far.</summary>
    public static ConsumerMember CreatePlaceholder(string id) =>
        new(id, ClientId: "", ClientHost: "", Rack: null, Topics: [], Assignor: null, RebalanceTimeoutMs: -1);

    public bool IsAway => Epoch == StaticLeaveEpoch;

    /// <summary>The partitions that must not be given to other members.</summary>
    public PartitionSet Held => Share.Union(Revoking);

    /// <summary>Returns a copy with the epochs, state and partitions of <paramref name="other"/>.</summary>
    public ConsumerMember WithAssignmentOf(ConsumerMember other) => this with
    {
        Epoch = other.Epoch,
        PreviousEpoch = other.PreviousEpoch,
        State = other.State,
        Share = other.Share,
        Revoking = other.Revoking,
        Since = other.Since,
    };

    /// <summary>True if both members have the same metadata record (subscription, client and settings).</summary>
    public bool HasSameMetadata(ConsumerMember other) =>
        HasSameTopics(other)
        && Pattern == other.Pattern
        && Rack == other.Rack
        && InstanceId == other.InstanceId
        && Assignor == other.Assignor
        && RebalanceTimeoutMs == other.RebalanceTimeoutMs
        && ClientId == other.ClientId
        && ClientHost == other.ClientHost
        && ReferenceEquals(Classic, other.Classic);

    /// <summary>True if both members have the same current assignment record (epochs, state and partitions).</summary>
    public bool HasSameAssignment(ConsumerMember other) =>
        Epoch == other.Epoch
        && PreviousEpoch == other.PreviousEpoch
        && State == other.State
        && Share.Equals(other.Share)
        && Revoking.Equals(other.Revoking);
}
