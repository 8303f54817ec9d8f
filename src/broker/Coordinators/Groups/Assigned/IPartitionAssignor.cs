using Milena.Metadata.Image;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>A member as an assignor sees it.</summary>
/// <param name="Topics">Those of the subscribed topics that exist, in ascending order of name.</param>
/// <param name="Current">What the member was to have in the last assignment.</param>
internal sealed record Subscriber(string Id, string? InstanceId, IReadOnlyList<TopicImage> Topics, PartitionSet Current);

/// <summary>Divides the partitions of topics among members. Without state: the same input gives the same result.</summary>
internal interface IPartitionAssignor
{
    /// <summary>As clients name it in <c>group.remote.assignor</c>, and brokers in their settings.</summary>
    string Name { get; }

    /// <returns>A share for each member, which may be empty.</returns>
    IReadOnlyDictionary<string, PartitionSet> Assign(IReadOnlyList<Subscriber> members);
}
