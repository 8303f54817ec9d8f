using Milena.Metadata.Image;
using Milena.Protocol;
using Subtopology = Milena.Protocol.StreamsGroupTopologyValue.Subtopology;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>The status codes of a StreamsGroupHeartbeat response.</summary>
public enum StreamsStatus : sbyte
{
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
}

/// <summary>
/// The result of checking a topology against the cluster's topics. It holds either the tasks and the partition counts
/// of the internal topics, or the reason why the topology cannot run.
/// </summary>
internal sealed class TopicPlan
{
    /// <summary>The maximum number of topic names in a status message.</summary>
    private const int MaxNamesInStatus = 3;

    private const short DefaultReplicationFactor = -1;

    private readonly Topology _topology;
    private readonly MetadataImage _cluster;
    private readonly Dictionary<string, int> _partitionCounts = [];

    /// <param name="topology">Must be valid (<see cref="Topology.FindProblem()"/>).</param>
    public TopicPlan(Topology topology, MetadataImage cluster)
    {
        _topology = topology;
        _cluster = cluster;
        var missingSourceTopics = topology.Subtopologies
            .SelectMany(subtopology => subtopology.SourceTopics)
            .Where(topic => cluster.FindTopic(topic) is null)
            .ToList();
        if (missingSourceTopics.Count > 0)
        {
            NotReadyReason = (StreamsStatus.MissingSourceTopics,
                $"The topology reads topics that do not exist: {FormatTopicNames(missingSourceTopics)}. Create them.");
            return;
        }

        _partitionCounts = topology.SizeRepartitionTopics(GetExistingPartitionCount);
        var mismatch = EnforceCopartitioning();
        if (mismatch is null)
        {
            SizeChangelogs();
            mismatch = CheckExistingInternalTopics();
        }

        if (mismatch is not null)
        {
            NotReadyReason = (StreamsStatus.IncorrectlyPartitionedTopics, mismatch);
            return;
        }

        var missing = MissingInternalTopics.Select(topic => topic.Name).ToList();
        if (missing.Count > 0)
        {
            NotReadyReason = (StreamsStatus.MissingInternalTopics,
                $"Waiting for the creation of internal topics: {FormatTopicNames(missing)}");
        }
    }

    /// <summary>Why no tasks can be assigned; null if all topics are as the topology needs them.</summary>
    public (StreamsStatus Status, string Detail)? NotReadyReason { get; }

    /// <summary>The internal topics to create. Empty while the topology is not ready for any other reason.</summary>
    public IEnumerable<CreateTopicsRequest.CreatableTopic> TopicsToCreate =>
        NotReadyReason?.Status == StreamsStatus.MissingInternalTopics
            ? MissingInternalTopics.Select(ToCreatableTopic)
            : [];

    /// <summary>All tasks, and whether each is stateful. Empty while <see cref="NotReadyReason"/> is set.</summary>
    public IEnumerable<(TaskId Id, bool IsStateful)> Tasks =>
        NotReadyReason is null ? _topology.Subtopologies.SelectMany(GetTasks) : [];

    /// <summary>The number of <see cref="Tasks"/>, without listing them.</summary>
    public long TaskCount =>
        NotReadyReason is not null ? 0 : _topology.Subtopologies.Sum(subtopology => (long)GetTaskCount(subtopology));

    private IEnumerable<StreamsGroupTopologyValue.TopicInfo> InternalTopics =>
        _topology.Subtopologies.SelectMany(
            subtopology => subtopology.RepartitionSourceTopics.Concat(subtopology.StateChangelogTopics)).DistinctBy(
                topic => topic.Name);

    private IEnumerable<StreamsGroupTopologyValue.TopicInfo> MissingInternalTopics =>
        InternalTopics.Where(topic => GetExistingPartitionCount(topic.Name) == 0);

    /// <summary>The partition count of a topic in the cluster; 0 if it does not exist.</summary>
    public int GetExistingPartitionCount(string topic) => _cluster.FindTopic(topic)?.Partitions.Length ?? 0;

    private static string FormatTopicNames(List<string> topics)
    {
        var names = topics.Distinct().Order(StringComparer.Ordinal).ToList();
        var firstNames = string.Join(", ", names.Take(MaxNamesInStatus));
        var suffix = names.Count > MaxNamesInStatus ? $" and {names.Count - MaxNamesInStatus} more" : "";
        return firstNames + suffix;
    }

    private CreateTopicsRequest.CreatableTopic ToCreatableTopic(StreamsGroupTopologyValue.TopicInfo topic) => new()
    {
        Name = topic.Name,
        NumPartitions = _partitionCounts[topic.Name],
        ReplicationFactor = topic.ReplicationFactor == 0 ? DefaultReplicationFactor : topic.ReplicationFactor,
        Configs = topic.TopicConfigs.ConvertAll(config =>
            new CreateTopicsRequest.CreatableTopicConfig { Name = config.Key, Value = config.Value }),
    };

    private IEnumerable<(TaskId Id, bool IsStateful)> GetTasks(Subtopology subtopology)
    {
        var isStateful = subtopology.StateChangelogTopics.Count > 0;
        return Enumerable.Range(0, GetTaskCount(subtopology))
            .Select(partition => (new TaskId(subtopology.SubtopologyId, partition), isStateful));
    }

    private int GetTaskCount(Subtopology subtopology)
    {
        var sourceCounts = subtopology.SourceTopics.Select(GetExistingPartitionCount);
        var repartitionCounts = subtopology.RepartitionSourceTopics.Select(topic => _partitionCounts[topic.Name]);
        return sourceCounts.Concat(repartitionCounts).Max();
    }

    /// <summary>
    /// Gives all topics of a copartition group the same partition count. That count is fixed by the source topics and
    /// by repartition topics with an explicit count. If the group has neither, its largest derived count is used.
    /// </summary>
    /// <returns>An error message if the fixed counts of a group differ; otherwise null.</returns>
    private string? EnforceCopartitioning()
    {
        foreach (var subtopology in _topology.Subtopologies)
        {
            foreach (var group in subtopology.CopartitionGroups)
            {
                var mismatch = AlignPartitionCounts(subtopology, group);
                if (mismatch is not null)
                {
                    return mismatch;
                }
            }
        }

        return null;
    }

    private string? AlignPartitionCounts(Subtopology subtopology, StreamsGroupTopologyValue.CopartitionGroup group)
    {
        var repartitionTopics = group.RepartitionSourceTopics.ConvertAll(
            index => subtopology.RepartitionSourceTopics[index]);
        var sourceCounts = group.SourceTopics
            .Select(index => subtopology.SourceTopics[index])
            .Select(name => (Name: name, Partitions: GetExistingPartitionCount(name)));
        var explicitCounts = repartitionTopics
            .Where(topic => topic.Partitions > 0)
            .Select(topic => (topic.Name, topic.Partitions));
        var fixedCounts = sourceCounts.Concat(explicitCounts)
            .OrderBy(topic => topic.Name, StringComparer.Ordinal)
            .ToList();
        if (fixedCounts.Exists(topic => topic.Partitions != fixedCounts[0].Partitions))
        {
            var counts = string.Join(", ", fixedCounts.Select(topic => $"{topic.Name}={topic.Partitions}"));
            return $"Topics that are read together need equal partition counts, and these differ: {counts}.";
        }

        var derivedCounts = repartitionTopics.Select(topic => _partitionCounts[topic.Name]);
        var partitionCount = fixedCounts.Count > 0 ? fixedCounts[0].Partitions : derivedCounts.DefaultIfEmpty().Max();
        foreach (var topic in repartitionTopics)
        {
            _partitionCounts[topic.Name] = partitionCount;
        }

        return null;
    }

    /// <summary>Gives each changelog a partition for each task that writes it.</summary>
    private void SizeChangelogs()
    {
        foreach (var subtopology in _topology.Subtopologies)
        {
            var taskCount = GetTaskCount(subtopology);
            foreach (var name in subtopology.StateChangelogTopics.Select(topic => topic.Name))
            {
                if (_topology.ReadersOf(name).Any())
                {
                    // A table may use the topic that it reads as its changelog, and that topic has its size already.
                    _partitionCounts[name] = _partitionCounts.GetValueOrDefault(name, GetExistingPartitionCount(name));
                }
                else
                {
                    _partitionCounts[name] = Math.Max(taskCount, _partitionCounts.GetValueOrDefault(name));
                }
            }
        }
    }

    /// <returns>An error message if an internal topic exists with a wrong partition count; otherwise null.</returns>
    private string? CheckExistingInternalTopics()
    {
        foreach (var name in InternalTopics.Select(topic => topic.Name))
        {
            var actual = GetExistingPartitionCount(name);
            if (actual > 0 && actual != _partitionCounts[name])
            {
                return $"The internal topic {name} has {actual} partitions, and the topology needs {_partitionCounts[name]}. Reset the application.";
            }
        }

        return null;
    }
}
