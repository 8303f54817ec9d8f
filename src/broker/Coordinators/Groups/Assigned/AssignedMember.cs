namespace Milena.Coordinators.Groups.Assigned;

/// <summary>
/// A member of a group whose partitions the coordinator assigns. It is immutable, so that the states before and after a
/// change can be compared.
/// </summary>
/// <param name="Epoch">
/// The epoch of the assignment that the member has reached. It grows until it equals the group's.
/// </param>
/// <param name="PreviousEpoch">The member's previous epoch, used to recognize a repeated request.</param>
/// <param name="Topics">The names that the member subscribes to, in ascending order, each once.</param>
/// <param name="Share">The partitions that the member may use now.</param>
internal abstract record AssignedMember(
    string Id,
    string ClientId,
    string ClientHost,
    string? Rack,
    IReadOnlyList<string> Topics,
    int Epoch,
    int PreviousEpoch,
    PartitionSet Share) : IEpochMember
{
    /// <summary>The <c>group.instance.id</c> of a static member; null for a dynamic member.</summary>
    public string? InstanceId { get; init; }

    /// <summary>Whether the member subscribes to the topics that the other one does.</summary>
    public bool HasSameTopics(AssignedMember other) =>
        ReferenceEquals(Topics, other.Topics) || Topics.SequenceEqual(other.Topics, StringComparer.Ordinal);
}
