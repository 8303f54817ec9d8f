using Milena.Metadata.Image;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>A member as an assignor sees it.</summary>
/// <param name="Topics">The subscribed topics that exist, in ascending order of name.</param>
/// <param name="Current">The member's partitions in the last target assignment.</param>
internal sealed record Subscriber(
    string Id, string? InstanceId, IReadOnlyList<TopicImage> Topics, PartitionSet Current);

/// <summary>
/// Divides the partitions of topics among members. Without state: the same input gives the same result.
/// </summary>
internal interface IPartitionAssignor
{
    /// <summary>The name that clients use in <c>group.remote.assignor</c> and brokers use in their settings.</summary>
    string Name { get; }

    /// <returns>The partitions of each member; a set may be empty.</returns>
    IReadOnlyDictionary<string, PartitionSet> Assign(IReadOnlyList<Subscriber> members);
}
