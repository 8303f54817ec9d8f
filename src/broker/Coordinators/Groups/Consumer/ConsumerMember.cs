using Milena.Coordinators.Groups.Assigned;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>Where a member is on its way to the group's assignment. The numbers are those of Kafka's records.</summary>
internal enum MemberState : sbyte
{
    /// <summary>The member has its share of the assignment that its epoch names.</summary>
    Stable = 0,

    /// <summary>The member has been told to give partitions up, and has not said that it did.</summary>
    Revoking = 1,

    /// <summary>The member waits for partitions that others have not given up yet.</summary>
    Waiting = 2,
}

/// <summary>A member of a consumer group.</summary>
/// <param name="Assignor">The assignor that the member asks for, null for whichever.</param>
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
    /// <summary>The epoch of a static member that went away for a while: its share waits for it until its session ends.</summary>
    public const int AwayEpoch = -2;

    /// <summary>A regular expression of topics, besides <see cref="AssignedMember.Topics"/>; null for none.</summary>
    public string? Pattern { get; init; }

    public MemberState State { get; init; }

    /// <summary>Partitions that the member was told to give up, and may still be reading.</summary>
    public PartitionSet Revoking { get; init; } = PartitionSet.Empty;

    /// <summary>Of the partitions in <see cref="Held"/>.</summary>
    public PartitionEpochs Since { get; init; } = PartitionEpochs.Empty;

    /// <summary>What the member said in its JoinGroup; null for a member that speaks the newer protocol.</summary>
    public ClassicSide? Classic { get; init; }

    /// <summary>Nothing but an id, as far as the log has told yet.</summary>
    public static ConsumerMember Unknown(string id) => new(id, "", "", null, [], null, -1);

    public bool IsAway => Epoch == AwayEpoch;

    /// <summary>What others must not have.</summary>
    public PartitionSet Held => Share.Union(Revoking);

    /// <summary>The member with the epoch and the partitions of another one.</summary>
    public ConsumerMember At(ConsumerMember other) => this with
    {
        Epoch = other.Epoch,
        PreviousEpoch = other.PreviousEpoch,
        State = other.State,
        Share = other.Share,
        Revoking = other.Revoking,
        Since = other.Since,
    };

    /// <summary>Whether a record of what the member said would differ.</summary>
    public bool SaysSameAs(ConsumerMember other) =>
        HasTopicsOf(other) && Pattern == other.Pattern && Rack == other.Rack && InstanceId == other.InstanceId && Assignor == other.Assignor
        && RebalanceTimeoutMs == other.RebalanceTimeoutMs && ClientId == other.ClientId && ClientHost == other.ClientHost && ReferenceEquals(Classic, other.Classic);

    /// <summary>Whether a record of where the member is would differ.</summary>
    public bool StandsWhere(ConsumerMember other) =>
        Epoch == other.Epoch && PreviousEpoch == other.PreviousEpoch && State == other.State && Share.Equals(other.Share) && Revoking.Equals(other.Revoking);
}
