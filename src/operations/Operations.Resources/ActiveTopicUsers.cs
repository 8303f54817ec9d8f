using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;

namespace Milena.Operations.Resources;

/// <summary>The applications that a resource file does not describe, as far as their groups show.</summary>
/// <param name="laggingGroups">By topic, the groups that have yet to read some of its records.</param>
internal sealed class ActiveTopicUsers(List<GroupDescription> groups, ILookup<string, string> laggingGroups)
{
    private static readonly TimeSpan OffsetsTimeout = ResponseTimeout.FromSeconds(10);

    /// <summary>Groups that this client may not describe are left out.</summary>
    /// <param name="topics">The topics whose users are needed.</param>
    public static async Task<ActiveTopicUsers> ReadAsync(
        AdminClient admin, ResourceSet wanted, HashSet<string> topics, CancellationToken cancellation)
    {
        var listed = await admin.ListGroupsAsync(cancellation: cancellation);
        var ids = listed.Select(group => group.Id).Where(id => !IsManagedByFile(id, wanted));
        var described = await admin.DescribeGroupsAsync(ids, cancellation: cancellation);
        var failure = described.Errors.Values.FirstOrDefault(
            error => error.Code is not (ErrorCode.GroupAuthorizationFailed or ErrorCode.GroupIdNotFound));
        if (failure is not null)
        {
            throw failure;
        }

        var lagging = await FindLaggingGroupsAsync(admin, described.Values.Keys, topics, cancellation);
        return new([.. described.Values.Values], lagging);
    }

    /// <summary>Finds the topics that have a record from the last day. Producers leave no other trace.</summary>
    /// <remarks>Partitions without a leader are left out, because a warning must not hold up a plan.</remarks>
    /// <returns>Null if a leader does not respond soon.</returns>
    public static async Task<HashSet<string>?> FindWrittenTopicsAsync(
        AdminClient admin, HashSet<string> topics, CancellationToken cancellation)
    {
        var described = await admin.DescribeTopicsAsync(topics, cancellation: cancellation);
        var dayAgo = OffsetSpec.At(DateTimeOffset.UtcNow.AddDays(-1));
        var wanted = described.Values.Values
            .SelectMany(topic => topic.Partitions.Index()
                .Where(partition => partition.Item.Leader is not null)
                .Select(partition => new TopicPartition(topic.Name, partition.Index)))
            .ToDictionary(partition => partition, _ => dayAgo);
        var found = await ResponseTimeout.OrNullAsync(
            async deadline => await admin.ListOffsetsAsync(wanted, readCommitted: false, deadline),
            OffsetsTimeout,
            cancellation);
        return found?.Values.Where(offset => offset.Value.Offset is not null)
            .Select(offset => offset.Key.Topic)
            .ToHashSet();
    }

    /// <returns>A running group that reads the topic or keeps its state there; null if there is none.</returns>
    public string? FindRunningGroup(string topic) =>
        groups.Find(group => group.Members.Count > 0 && (ReadsTopic(group, topic) || OwnsTopic(group, topic)))?.Id;

    /// <returns>A group, running or not, that has unread records or state in the topic; null for none.</returns>
    public string? FindDependentGroup(string topic) =>
        groups.Find(group => OwnsTopic(group, topic))?.Id ?? laggingGroups[topic].Min(StringComparer.Ordinal);

    private static async Task<ILookup<string, string>> FindLaggingGroupsAsync(
        AdminClient admin, IEnumerable<string> groups, HashSet<string> topics, CancellationToken cancellation)
    {
        var positions = (await admin.OffsetsOfGroupsAsync(groups, cancellation))
            .SelectMany(
                group => group.Value, (group, offset) => (Group: group.Key, Partition: offset.Key, offset.Value.Offset))
            .Where(position => topics.Contains(position.Partition.Topic))
            .ToList();
        var latest = positions.Select(position => position.Partition)
            .Distinct()
            .ToDictionary(partition => partition, _ => OffsetSpec.Latest);
        var ends = (await admin.ListOffsetsAsync(latest, readCommitted: false, cancellation)).Values;

        // A partition whose end is not known may have unread records.
        return positions.Where(position => position.Offset < FindEnd(position.Partition))
            .ToLookup(position => position.Partition.Topic, position => position.Group);

        long FindEnd(TopicPartition partition) =>
            ends.TryGetValue(partition, out var end) ? end.Offset ?? long.MaxValue : long.MaxValue;
    }

    /// <summary>The plan itself ends these connectors and queries, or spares their topics.</summary>
    private static bool IsManagedByFile(string group, ResourceSet wanted)
    {
        if (group.StartsWith("connect-", StringComparison.Ordinal))
        {
            return wanted.Connectors is not null;
        }

        return group.StartsWith("_confluent-ksql-", StringComparison.Ordinal) && wanted.Sql is not null;
    }

    private static bool ReadsTopic(GroupDescription group, string topic) =>
        group.Members.SelectMany(member => member.Partitions).Any(partition => partition.Topic == topic);

    private static bool OwnsTopic(GroupDescription group, string topic) =>
        topic.StartsWith($"{group.Id}-", StringComparison.Ordinal)
        && topic.EndsWith("-changelog", StringComparison.Ordinal);
}
