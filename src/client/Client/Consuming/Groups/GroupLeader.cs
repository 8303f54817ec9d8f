using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// The work of a group leader: it assigns the partitions, and notices when the partition counts change.
/// </summary>
internal sealed partial class GroupLeader(ClusterLink cluster, ConsumerOptions options)
{
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Consumer");
    private volatile Dictionary<string, int>? _assignedPartitionCounts;

    /// <summary>
    /// Whether a topic's partition count has changed since the last assignment. False if this member is not the leader.
    /// </summary>
    public bool NeedsReassignment => _assignedPartitionCounts is { } counts && counts.Any(HasPartitionCountChanged);

    /// <summary>Call it when another member is the leader.</summary>
    public void Resign() => _assignedPartitionCounts = null;

    /// <returns>The encoded assignment of each member.</returns>
    public async Task<List<SyncGroupRequest.SyncGroupRequestAssignment>> AssignAsync(
        JoinGroupResponse joined, CancellationToken cancellation)
    {
        var members = joined.Members.Select(ReadSubscriptionOrEmpty).ToList();
        var names = members.SelectMany(member => member.Topics).Distinct().ToList();
        cluster.TrackTopics(names);
        if (cluster.IsStale || names.Exists(name => !cluster.View.Topics.ContainsKey(name)))
        {
            await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
        }

        var view = cluster.View;
        var topics = names.Where(view.Topics.ContainsKey)
            .ToDictionary(name => name, name => ToAssignableTopic(view.Topics[name], view));
        var assignor = options.Assignors.FirstOrDefault(assignor => assignor.Name == joined.ProtocolName)
            ?? throw new NotSupportedException(
                $"The group has chosen the assignor '{joined.ProtocolName}', which this client did not offer.");
        await assignor.PrepareAsync(topics).ConfigureAwait(false);
        var assignments = assignor.Assign(members, topics);
        _assignedPartitionCounts = names.ToDictionary(
            name => name, name => view.Topics.GetValueOrDefault(name)?.Partitions.Length ?? 0);
        Shared(_logger, assignor.Name, topics.Values.Sum(topic => topic.Partitions), members.Count);
        return [.. assignments.Select(
            assignment => new SyncGroupRequest.SyncGroupRequestAssignment
            {
                MemberId = assignment.Key,
                Assignment = GroupMessages.EncodeAssignment(assignment.Value),
            })];
    }

    /// <summary>
    /// A member with an unreadable subscription gets no partitions. If the leader failed instead, the whole group would
    /// rebalance forever and read nothing.
    /// </summary>
    private MemberSubscription ReadSubscriptionOrEmpty(JoinGroupResponse.JoinGroupResponseMember member)
    {
        try
        {
            return GroupMessages.DecodeSubscription(member.MemberId, member.GroupInstanceId, member.Metadata);
        }
        catch (InvalidDataException e)
        {
            NotUnderstood(_logger, member.MemberId, e.Message);
            return new MemberSubscription(member.MemberId, []) { InstanceId = member.GroupInstanceId };
        }
    }

    private bool HasPartitionCountChanged(KeyValuePair<string, int> assigned) =>
        GetPartitionCount(assigned.Key) is { } count && count != assigned.Value;

    /// <returns>0 if the topic does not exist; null if its metadata is unavailable.</returns>
    private int? GetPartitionCount(string topic)
    {
        if (cluster.View.Topics.TryGetValue(topic, out var found))
        {
            return found.Partitions.Length;
        }

        var isMissing = cluster.View.Problems.GetValueOrDefault(topic) == ErrorCode.UnknownTopicOrPartition;
        return isMissing ? 0 : null;
    }

    private static AssignableTopic ToAssignableTopic(TopicView topic, ClusterView view) => new(topic.Partitions.Length)
    {
        Racks = [.. topic.Partitions.Select(partition => GetReplicaRacks(partition, view))],
    };

    private static HashSet<string> GetReplicaRacks(PartitionView partition, ClusterView view)
    {
        var replicas = partition.Replicas ?? [];
        return replicas.Select(broker => view.Brokers.GetValueOrDefault(broker)?.Rack).OfType<string>().ToHashSet();
    }

    [LoggerMessage(
        Level = LogLevel.Debug, Message = "{Assignor} shares {Partitions} partitions out among {Members} members")]
    private static partial void Shared(ILogger logger, string assignor, int partitions, int members);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The member {Member} gets no partitions: {Reason}")]
    private static partial void NotUnderstood(ILogger logger, string member, string reason);
}
