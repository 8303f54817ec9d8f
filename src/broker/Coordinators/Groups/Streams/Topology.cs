using Milena.Model;
using Milena.Protocol;
using Subtopology = Milena.Protocol.StreamsGroupTopologyValue.Subtopology;
using TopicInfo = Milena.Protocol.StreamsGroupTopologyValue.TopicInfo;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>
/// The input and changelog topics of a streams application, by subtopology. Immutable.
/// </summary>
internal sealed class Topology
{
    /// <summary>Limited because <see cref="SizeRepartitionTopics"/> can take quadratic time.</summary>
    public const int MaxSubtopologies = 2_000;

    private readonly Dictionary<string, Subtopology> _byId = new(StringComparer.Ordinal);
    private readonly ILookup<string, string> _readers;

    public Topology(StreamsGroupTopologyValue record)
    {
        Record = record;
        foreach (var subtopology in record.Subtopologies)
        {
            _byId[subtopology.SubtopologyId] = subtopology;
        }

        _readers = record.Subtopologies.SelectMany(
            subtopology => GetInputTopics(subtopology).Select(topic => (topic, subtopology.SubtopologyId)))
            .ToLookup(pair => pair.topic, pair => pair.SubtopologyId, StringComparer.Ordinal);
    }

    public StreamsGroupTopologyValue Record { get; }

    public int Epoch => Record.Epoch;

    public IReadOnlyList<Subtopology> Subtopologies => Record.Subtopologies;

    /// <summary>The source, repartition and changelog topics, each once.</summary>
    public IEnumerable<string> Topics =>
        Subtopologies.SelectMany(
            subtopology => GetInputTopics(subtopology)
                .Concat(subtopology.StateChangelogTopics.Select(topic => topic.Name))).Distinct(StringComparer.Ordinal);

    /// <summary>
    /// Copies the topology of a heartbeat. Subtopologies, changelogs and topic configs are sorted, so that the order in
    /// which a client lists them does not affect comparisons.
    /// </summary>
    public static Topology From(StreamsGroupHeartbeatRequest.TopologyStruct sent)
    {
        var subtopologies = sent.Subtopologies
            .OrderBy(subtopology => subtopology.SubtopologyId.Length)
            .ThenBy(subtopology => subtopology.SubtopologyId, StringComparer.Ordinal)
            .Select(CopySubtopology);
        return new Topology(new StreamsGroupTopologyValue { Epoch = sent.Epoch, Subtopologies = [.. subtopologies] });
    }

    /// <summary>The source and repartition topics that a subtopology reads.</summary>
    public static IEnumerable<string> GetInputTopics(Subtopology part) =>
        part.SourceTopics.Concat(part.RepartitionSourceTopics.Select(topic => topic.Name));

    /// <returns>Nothing for an unknown subtopology.</returns>
    public IEnumerable<string> InputsOf(string subtopology) =>
        _byId.TryGetValue(subtopology, out var part) ? GetInputTopics(part) : [];

    /// <summary>The ids of the subtopologies that read a topic.</summary>
    public IEnumerable<string> ReadersOf(string topic) => _readers[topic];

    public bool IsSameAs(Topology other) =>
        StreamsRecords.Encode(Record).AsSpan().SequenceEqual(StreamsRecords.Encode(other.Record));

    /// <summary>Runs the checks that do not depend on the cluster's topics.</summary>
    /// <returns>An error message, or null if the topology is valid.</returns>
    public string? FindProblem()
    {
        if (Subtopologies.Count > MaxSubtopologies)
        {
            return $"A topology may have at most {MaxSubtopologies} subtopologies.";
        }

        if (_byId.Count < Subtopologies.Count)
        {
            return "Two subtopologies have the same id.";
        }

        foreach (var subtopology in Subtopologies)
        {
            if (FindProblem(subtopology) is { } problem)
            {
                return problem;
            }
        }

        // Any positive source count will do: this only checks that a count can be derived for each repartition topic.
        var sizes = SizeRepartitionTopics(_ => 1);
        foreach (var topic in Subtopologies.SelectMany(subtopology => subtopology.RepartitionSourceTopics))
        {
            if (!sizes.ContainsKey(topic.Name))
            {
                return $"The repartition topic {topic.Name} has no partition count to take over: nothing that comes from a source topic is written to it.";
            }
        }

        return null;
    }

    /// <summary>
    /// Computes the partition counts of the repartition topics, before copartitioning. A topic without an explicit
    /// count gets the largest count among the input topics of the subtopologies that write to it.
    /// </summary>
    /// <param name="partitionsOf">The partition count of a source topic.</param>
    public Dictionary<string, int> SizeRepartitionTopics(Func<string, int> partitionsOf)
    {
        var sizes = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (var topic in Subtopologies.SelectMany(subtopology => subtopology.RepartitionSourceTopics)
            .Where(topic => topic.Partitions > 0))
        {
            sizes[topic.Name] = topic.Partitions;
        }

        var writersByUnsizedTopic = Subtopologies
            .SelectMany(writer => writer.RepartitionSinkTopics.Select(topic => (topic, writer)))
            .GroupBy(pair => pair.topic, pair => pair.writer, StringComparer.Ordinal)
            .Where(writers => !sizes.ContainsKey(writers.Key))
            .ToList();

        // A topic can be sized once one of its writers has an input of known size. The topic may itself be the input
        // of another writer, so repeat until a pass makes no progress.
        int sizedCount;
        do
        {
            sizedCount = writersByUnsizedTopic.RemoveAll(TrySizeTopic);
        }
        while (sizedCount > 0);
        return sizes;

        bool TrySizeTopic(IGrouping<string, Subtopology> writers)
        {
            var partitionCount = writers.Max(GetMaxInputPartitions);
            return partitionCount > 0 && sizes.TryAdd(writers.Key, partitionCount);
        }

        int GetMaxInputPartitions(Subtopology writer)
        {
            var repartitionCounts = writer.RepartitionSourceTopics.Select(topic => sizes.GetValueOrDefault(topic.Name));
            return writer.SourceTopics.Select(partitionsOf).Concat(repartitionCounts).Max();
        }
    }

    private static string? FindProblem(Subtopology subtopology)
    {
        var topics = GetInputTopics(subtopology)
            .Concat(subtopology.RepartitionSinkTopics)
            .Concat(subtopology.StateChangelogTopics.Select(topic => topic.Name))
            .ToList();
        if (topics.Find(TopicNames.IsInternal) is { } internalName)
        {
            return $"The topology names {internalName}, which belongs to the brokers. Use another topic.";
        }

        if (topics.Find(topic => !TopicNames.IsValid(topic)) is { } invalidName)
        {
            return $"The topology names '{invalidName}', which cannot be the name of a topic.";
        }

        if (!GetInputTopics(subtopology).Any())
        {
            return $"Subtopology {subtopology.SubtopologyId} reads no topic.";
        }

        if (subtopology.StateChangelogTopics.Find(topic => topic.Partitions != 0) is { } changelog)
        {
            return $"The changelog {changelog.Name} asks for {changelog.Partitions} partitions, but gets one for each task. Leave its count at 0.";
        }

        foreach (var group in subtopology.CopartitionGroups)
        {
            if (HasIndexOutOfRange(group.SourceTopics, subtopology.SourceTopics.Count)
                || HasIndexOutOfRange(group.RepartitionSourceTopics, subtopology.RepartitionSourceTopics.Count))
            {
                return $"A copartition group of subtopology {subtopology.SubtopologyId} refers to a topic that the subtopology does not read.";
            }
        }

        return null;
    }

    private static bool HasIndexOutOfRange(List<short> indexes, int count) =>
        indexes.Exists(index => index < 0 || index >= count);

    private static Subtopology CopySubtopology(StreamsGroupHeartbeatRequest.Subtopology source) => new()
    {
        SubtopologyId = source.SubtopologyId,
        SourceTopics = [.. source.SourceTopics],
        StateChangelogTopics =
            [.. source.StateChangelogTopics.OrderBy(topic => topic.Name, StringComparer.Ordinal).Select(CopyTopicInfo)],
        RepartitionSinkTopics = [.. source.RepartitionSinkTopics.Order(StringComparer.Ordinal)],
        RepartitionSourceTopics = source.RepartitionSourceTopics.ConvertAll(CopyTopicInfo),
        CopartitionGroups = source.CopartitionGroups.ConvertAll(group => new StreamsGroupTopologyValue.CopartitionGroup
        {
            SourceTopics = [.. group.SourceTopics],
            RepartitionSourceTopics = [.. group.RepartitionSourceTopics],
        }),
    };

    private static TopicInfo CopyTopicInfo(StreamsGroupHeartbeatRequest.TopicInfo topic) => new()
    {
        Name = topic.Name,
        Partitions = topic.Partitions,
        ReplicationFactor = topic.ReplicationFactor,
        TopicConfigs = [.. topic.TopicConfigs.OrderBy(config => config.Key, StringComparer.Ordinal)
            .Select(config => new StreamsGroupTopologyValue.TopicConfig { Key = config.Key, Value = config.Value })],
    };
}
