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

/// <summary>A topology checked against the cluster's topics: the sizes of its internal topics and its tasks, or why it cannot run.</summary>
internal sealed class TopicPlan
{
    /// <summary>How many names a status lists.</summary>
    private const int NamesShown = 3;

    private readonly Topology _topology;
    private readonly MetadataImage _cluster;
    private readonly Dictionary<string, int> _internalSizes = [];

    /// <param name="topology">Must be valid (<see cref="Topology.FindProblem()"/>).</param>
    public TopicPlan(Topology topology, MetadataImage cluster)
    {
        _topology = topology;
        _cluster = cluster;
        if (topology.Parts.SelectMany(part => part.SourceTopics).Where(topic => cluster.FindTopic(topic) is null).ToList() is { Count: > 0 } absent)
        {
            NotReadyReason = (StreamsStatus.MissingSourceTopics, $"The topology reads topics that do not exist: {Summary(absent)}. Create them.");
            return;
        }

        _internalSizes = topology.SizeRepartitionTopics(Existing);
        if ((Copartition() ?? SizeChangelogs()) is { } mismatch)
        {
            NotReadyReason = (StreamsStatus.IncorrectlyPartitionedTopics, mismatch);
        }
        else if (Missing.Select(topic => topic.Name).ToList() is { Count: > 0 } missing)
        {
            NotReadyReason = (StreamsStatus.MissingInternalTopics, $"Waiting for the creation of internal topics: {Summary(missing)}");
        }
    }

    /// <summary>Why no tasks can be assigned; null if all topics are as the topology needs them.</summary>
    public (StreamsStatus Status, string Detail)? NotReadyReason { get; }

    /// <summary>The internal topics to create; none while there is another obstacle.</summary>
    public IEnumerable<CreateTopicsRequest.CreatableTopic> TopicsToCreate => NotReadyReason?.Status != StreamsStatus.MissingInternalTopics
        ? []
        : Missing.Select(topic => new CreateTopicsRequest.CreatableTopic
        {
            Name = topic.Name,
            NumPartitions = _internalSizes[topic.Name],
            ReplicationFactor = topic.ReplicationFactor == 0 ? (short)-1 : topic.ReplicationFactor,
            Configs = topic.TopicConfigs.ConvertAll(config =>
                new CreateTopicsRequest.CreatableTopicConfig { Name = config.Key, Value = config.Value }),
        });

    /// <summary>All tasks, and whether each has state. None while there is an obstacle.</summary>
    public IEnumerable<(TaskId Id, bool IsStateful)> Tasks => NotReadyReason is not null ? [] : _topology.Parts.SelectMany(part =>
        Enumerable.Range(0, TaskCountOf(part)).Select(partition => (new TaskId(part.SubtopologyId, partition), part.StateChangelogTopics.Count > 0)));

    /// <summary>The number of <see cref="Tasks"/>, without listing them.</summary>
    public long TaskCount => NotReadyReason is not null ? 0 : _topology.Parts.Sum(part => (long)TaskCountOf(part));

    private IEnumerable<StreamsGroupTopologyValue.TopicInfo> Internal =>
        _topology.Parts.SelectMany(part => part.RepartitionSourceTopics.Concat(part.StateChangelogTopics)).DistinctBy(topic => topic.Name);

    private IEnumerable<StreamsGroupTopologyValue.TopicInfo> Missing => Internal.Where(topic => Existing(topic.Name) == 0);

    /// <summary>The partition count of a topic in the cluster; 0 if it does not exist.</summary>
    public int Existing(string topic) => _cluster.FindTopic(topic)?.Partitions.Length ?? 0;

    private static string Summary(List<string> topics)
    {
        var names = topics.Distinct().Order(StringComparer.Ordinal).ToList();
        return string.Join(", ", names.Take(NamesShown)) + (names.Count > NamesShown ? $" and {names.Count - NamesShown} more" : "");
    }

    /// <summary>The number of a subtopology's tasks.</summary>
    private int TaskCountOf(Subtopology part) =>
        part.SourceTopics.Select(Existing).Concat(part.RepartitionSourceTopics.Select(topic => _internalSizes[topic.Name])).Max();

    /// <summary>
    /// Gives topics that are joined the same number of partitions. Source topics and repartition topics with a count of their own decide; without
    /// them the largest count is taken.
    /// </summary>
    /// <returns>Null unless deciding topics differ.</returns>
    private string? Copartition()
    {
        foreach (var (part, group) in _topology.Parts.SelectMany(part => part.CopartitionGroups.Select(group => (part, group))))
        {
            var repartitioned = group.RepartitionSourceTopics.ConvertAll(index => part.RepartitionSourceTopics[index]);
            var deciding = group.SourceTopics.Select(index => (Name: part.SourceTopics[index], Partitions: Existing(part.SourceTopics[index])))
                .Concat(repartitioned.Where(topic => topic.Partitions > 0).Select(topic => (topic.Name, topic.Partitions)))
                .OrderBy(topic => topic.Name, StringComparer.Ordinal).ToList();
            if (deciding.Exists(topic => topic.Partitions != deciding[0].Partitions))
            {
                var counts = string.Join(", ", deciding.Select(topic => $"{topic.Name}={topic.Partitions}"));
                return $"Topics that are read together need equal partition counts, and these differ: {counts}.";
            }

            var size = deciding.Count > 0 ? deciding[0].Partitions : repartitioned.Select(topic => _internalSizes[topic.Name]).DefaultIfEmpty().Max();
            repartitioned.ForEach(topic => _internalSizes[topic.Name] = size);
        }

        return null;
    }

    /// <summary>Gives each changelog a partition for each task that writes it.</summary>
    /// <returns>Null unless an internal topic exists with another number of partitions.</returns>
    private string? SizeChangelogs()
    {
        foreach (var part in _topology.Parts)
        {
            var taskCount = TaskCountOf(part);
            foreach (var name in part.StateChangelogTopics.Select(topic => topic.Name))
            {
                // A table may use the topic that it reads as its changelog, and that topic has its size already.
                _internalSizes[name] = !_topology.ReadersOf(name).Any() ? Math.Max(taskCount, _internalSizes.GetValueOrDefault(name))
                    : _internalSizes.GetValueOrDefault(name, Existing(name));
            }
        }

        var wrong = Internal.Select(topic => topic.Name).FirstOrDefault(name => Existing(name) > 0 && Existing(name) != _internalSizes[name]);
        return wrong is not null
            ? $"The internal topic {wrong} has {Existing(wrong)} partitions, and the topology needs {_internalSizes[wrong]}. Reset the application."
            : null;
    }
}
