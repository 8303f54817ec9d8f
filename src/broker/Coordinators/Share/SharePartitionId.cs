using Milena.Coordinators.Groups;
using Milena.Model;

namespace Milena.Coordinators.Share;

/// <summary>A partition of a topic as one share group consumes it.</summary>
public readonly record struct SharePartitionId(string Group, Guid TopicId, int Partition)
{
    /// <summary>The key that names the share partition in FindCoordinator.</summary>
    public string CoordinatorKey => $"{Group}:{Uuid.ToText(TopicId)}:{Partition}";

    public override string ToString() => CoordinatorKey;

    /// <summary>The partition of the state topic that holds its state. The key is hashed like a group id.</summary>
    public int PartitionFor(int partitionCount) => GroupCoordinator.PartitionFor(CoordinatorKey, partitionCount);

    /// <summary>Parses a <see cref="CoordinatorKey"/> from the right, because a group id may contain colons.</summary>
    public static bool TryParse(string key, out SharePartitionId id)
    {
        id = default;
        var partitionColon = key.LastIndexOf(':');
        var topicColon = partitionColon > 0 ? key.LastIndexOf(':', partitionColon - 1) : -1;
        if (topicColon <= 0)
        {
            return false;
        }

        var partitionText = key.AsSpan(partitionColon + 1);
        var topicText = key.AsSpan(topicColon + 1, partitionColon - topicColon - 1);
        if (!int.TryParse(partitionText, out var partition)
            || partition < 0
            || !Uuid.TryParse(topicText, out var topic))
        {
            return false;
        }

        id = new SharePartitionId(key[..topicColon], topic, partition);
        return true;
    }
}
