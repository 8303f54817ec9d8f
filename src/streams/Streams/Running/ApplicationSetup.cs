using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Platform;

namespace Milena.Streams;

/// <summary>The settings and services that all threads of a running application share.</summary>
internal sealed class ApplicationSetup(
    Topology topology, string applicationId, MilenaClient client, StreamsOptions options)
{
    private readonly IReadOnlyList<Subtopology> _subtopologies = Subtopology.SplitTopology(topology);
    private readonly ConcurrentDictionary<string, int> _subtopologyIds = new();
    private volatile bool _isPaused;

    /// <summary>While true, the threads process no further records.</summary>
    public bool IsPaused
    {
        get => _isPaused;
        set => _isPaused = value;
    }

    public Topology Topology => topology;

    public string ApplicationId => applicationId;

    /// <summary>A random id that identifies this instance of the application.</summary>
    public string Instance { get; } = Guid.NewGuid().ToString("N");

    public MilenaClient Client => client;

    public StreamsOptions Options => options;

    /// <summary>The consumer options for the source topics of streams and tables.</summary>
    public ConsumerOptions SourceConsumerOptions { get; } = options.ExactlyOnce
        ? options.Consumer with { ReadCommitted = true }
        : options.Consumer;

    /// <summary>
    /// How changelogs are read. Always read-committed, because another instance may already use transactions while this
    /// one does not.
    /// </summary>
    public ConsumerOptions ChangelogConsumerOptions { get; } = new() { MaxBatchRecords = 200, ReadCommitted = true };

    public TopicNames Names { get; } = topology.CreateTopicNames(applicationId);

    public IReadOnlyList<TimedTopic> TimedTopics { get; } = TimedTopic.FindAll(topology, options.Upstream?.Topics.Keys);

    public ILogger Logger { get; } = options.Logs.CreateLogger("Milena.Streams");

    public StateMemory Memory { get; } = options.SharedState?.Share(options.ReserveMemory)
        ?? new(options.Disk, options.StateMemoryBytes, options.ReserveMemory);

    public DroppedRecords Dropped { get; } = new(options.Logs.CreateLogger("Milena.Streams"), options.OnDropped);

    /// <summary>See <see cref="StreamsApplication.NextChange"/>.</summary>
    public ChangeSignal Changed { get; } = new();

    public ApplicationWarnings Warnings =>
        field ?? LazyInitializer.EnsureInitialized(ref field, () => new(applicationId, Logger, Changed.Notify));

    public KeyPlacement KeyPlacement => field ?? LazyInitializer.EnsureInitialized(ref field, () => new(this));

    public Retries Retries { get; } = options.Retries ?? new();

    public RepairAttempts RepairAttempts { get; } = new();

    /// <summary>
    /// The topics of <see cref="StreamsOptions.TopicsCommittedPastMarkers"/>, and those in which a task must tell
    /// whether it has reached an offset. Null for none.
    /// </summary>
    public IReadOnlySet<string>? TopicsReadPastMarkers { get; } = FindTopicsReadPastMarkers(topology, options);

    /// <summary>The subtopologies that run as tasks: all except the global ones.</summary>
    public IEnumerable<Subtopology> Subtopologies => _subtopologies.Where(subtopology => !subtopology.IsGlobal);

    public IEnumerable<Subtopology> GlobalSubtopologies => _subtopologies.Where(subtopology => subtopology.IsGlobal);

    public IEnumerable<string> ChangelogTopics => topology.Stores.Values
        .Where(store => store is { IsLogged: true, IsGlobal: false })
        .Select(store => Names.GetChangelogTopic(store.Name));

    public IEnumerable<string> RepartitionTopics => topology.InternalTopics.Keys.Select(Names.ResolveTopic);

    /// <summary>
    /// A thread's producer options. With an instance id, the transactional id is the same after a restart, so that open
    /// transactions are aborted without waiting for their timeout.
    /// </summary>
    public ProducerOptions GetProducerOptions(int thread)
    {
        if (!options.ExactlyOnce)
        {
            return options.Producer;
        }

        return options.Producer with
        {
            TransactionalId = $"{applicationId}-{options.InstanceId ?? Instance}-{thread + 1}",
        };
    }

    /// <summary>Whether a subtopology has stores with changelog topics.</summary>
    public bool HasState(Subtopology subtopology) =>
        subtopology.Stores.Any(store => topology.Stores[store] is { IsLogged: true, IsGlobal: false });

    /// <summary>Selects the existing topics that a subtopology reads.</summary>
    public IEnumerable<string> GetSourceTopics(Subtopology subtopology, IEnumerable<string> existing) =>
        existing.Where(topic => subtopology.Sources.Any(source => source.Reads(topic, Names)));

    /// <summary>False for the topics of global tables, and for those of an earlier topology.</summary>
    public bool IsTaskSource(string topic) =>
        Subtopologies.Any(subtopology => GetSourceTopics(subtopology, [topic]).Any());

    /// <summary>The task that reads a partition.</summary>
    /// <exception cref="StreamsException">Several sources read the partition's topic.</exception>
    public TaskId GetTaskId(TopicPartition partition) =>
        new(_subtopologyIds.GetOrAdd(partition.Topic, FindSubtopologyId), topology.GetTaskNumber(partition.Partition));

    /// <exception cref="StreamsException">Several sources read one of the topics.</exception>
    public void CheckSources(IEnumerable<string> topics)
    {
        foreach (var topic in topics)
        {
            var sources = Subtopologies.SelectMany(subtopology => subtopology.Sources)
                .Where(source => source.Reads(topic, Names))
                .ToList();
            if (sources.Count > 1)
            {
                throw new StreamsException(
                    $"The topic {topic} would be read by {string.Join(" and by ", sources.Select(DescribeSource))}, and a record goes to one source. "
                        + "Choose patterns that no topic matches twice, or read it once and use the result for both.");
            }
        }
    }

    private static HashSet<string>? FindTopicsReadPastMarkers(Topology topology, StreamsOptions options)
    {
        var topics = options.TopicsCommittedPastMarkers?.ToHashSet() ?? [];
        topics.UnionWith(options.Tables?.Select(table => table.Key) ?? []);
        if (topology.SingleTask is not null)
        {
            topics.UnionWith(topology.Nodes.OfType<SourceDefinition>().SelectMany(source => source.Topics));
        }

        return topics.Count > 0 ? topics : null;
    }

    private static string DescribeSource(SourceDefinition source) =>
        source.Pattern is { } pattern ? $"{source.Name} with the pattern {pattern}" : source.Name;

    private int FindSubtopologyId(string topic)
    {
        CheckSources([topic]);
        return Subtopologies.First(subtopology => GetSourceTopics(subtopology, [topic]).Any()).Id;
    }
}
