using Milena.Model;

namespace Milena.Client;

/// <summary>A group in the list of all groups.</summary>
/// <param name="State">
/// As the broker names it: Stable, Empty, PreparingRebalance and so on; empty before Kafka 2.6.
/// </param>
/// <param name="Type">"classic", "consumer", "share" or "streams"; empty before Kafka 3.8.</param>
/// <param name="ProtocolType">
/// What a classic group's members are: "consumer", "connect"; empty for a group that only keeps offsets.
/// </param>
public sealed record GroupListing(string Id, string State, string Type, string ProtocolType);

/// <summary>A group with its state and members.</summary>
/// <param name="Type">"classic", "consumer", "share" or "streams".</param>
/// <param name="Assignor">The name of the partition assignor; empty while there are no members.</param>
/// <param name="Coordinator">The broker that coordinates the group.</param>
/// <param name="AuthorizedOperations">What this client may do with the group; null if that was not requested.</param>
public sealed record GroupDescription(
    string Id,
    string State,
    string Type,
    string ProtocolType,
    string Assignor,
    int Coordinator,
    IReadOnlyList<MemberDescription> Members,
    IReadOnlySet<AclOperation>? AuthorizedOperations);

/// <summary>A member of a group, and the partitions that it is assigned.</summary>
/// <param name="InstanceId">The name of a static member, null for others.</param>
/// <param name="Host">The address that its requests come from.</param>
/// <param name="Partitions">The member's assignment; empty for members that are not consumers.</param>
public sealed record MemberDescription(
    string Id, string? InstanceId, string ClientId, string Host, IReadOnlyList<TopicPartition> Partitions)
{
    /// <summary>
    /// The data that the member's assignor sends to the group leader; null for members of newer protocols.
    /// </summary>
    public ReadOnlyMemory<byte>? UserData { get; init; }
}
