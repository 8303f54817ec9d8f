using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Waits for an application's source topics, and creates its internal topics with matching partition counts.
/// </summary>
/// <remarks>
/// The partition count of an internal topic determines where a key's state and pending records are. So partitions are
/// added only if no key can move.
/// </remarks>
internal sealed partial class InternalTopics(ApplicationSetup setup) : IDisposable
{
    private static readonly TimeSpan MissingTopicPollInterval = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _mutex = new(1, 1);

    /// <summary>The last seen partition counts of the source and repartition topics. Copy-on-write.</summary>
    private volatile IReadOnlyDictionary<string, int> _knownPartitionCounts = new Dictionary<string, int>();

    /// <summary>The internal topics that are known to have existed.</summary>
    private readonly HashSet<string> _knownInternalTopics = [];

    /// <summary>The source and repartition topics that are known to have existed.</summary>
    public IEnumerable<string> SourceTopics => _knownPartitionCounts.Keys;

    private string ResetAdvice => StateAdvice.DescribeRebuild(setup);

    /// <summary>
    /// Called before a thread starts. The first call waits until all source topics exist; later calls continue with
    /// those that remain.
    /// </summary>
    /// <exception cref="StreamsException">
    /// Joined topics have different partition counts, the source of a stateful subtopology has changed its partition
    /// count, an internal topic was deleted, or two sources read the same topic.
    /// </exception>
    public async Task PrepareAsync(CancellationToken cancellation)
    {
        var partitions =
            await CountSourcePartitionsAsync(waitsForMissing: _knownPartitionCounts.Count == 0, cancellation);
        setup.CheckSources(partitions.Keys);
        await ReconcileAsync(partitions, cancellation);
    }

    /// <summary>Called before tasks are assigned, so that each task's changelog partitions exist.</summary>
    /// <param name="topics">The partition counts of the existing topics.</param>
    /// <exception cref="StreamsException">As <see cref="PrepareAsync"/>.</exception>
    public Task ReconcileIfChangedAsync(IReadOnlyDictionary<string, int> topics, CancellationToken cancellation)
    {
        var isUnchanged = topics.All(topic => _knownPartitionCounts.GetValueOrDefault(topic.Key) == topic.Value);
        return isUnchanged ? Task.CompletedTask : ReconcileAsync(topics, cancellation);
    }

    public void Dispose() => _mutex.Dispose();

    /// <param name="settings">If a name occurs twice, the later value applies.</param>
    private static NewTopic DefineTopic(
        string name, int partitions, int? replicas, params IEnumerable<KeyValuePair<string, string>> settings) =>
        new(name, partitions, replicas)
        {
            Configs = settings.Reverse().DistinctBy(setting => setting.Key).ToDictionary(),
        };

    private async Task ReconcileAsync(IReadOnlyDictionary<string, int> sourcePartitions, CancellationToken cancellation)
    {
        await _mutex.WaitAsync(cancellation);
        try
        {
            var partitions = sourcePartitions.ToDictionary();
            var existing = await CountInternalPartitionsAsync(cancellation);
            AddRepartitionCounts(partitions, existing);
            CheckStatefulSourcesUnchanged(partitions);
            CheckCopartitioned(partitions);
            await CheckPartitionersAsync(partitions, cancellation);

            var topics = setup.Topology.InternalTopics.Keys
                .Select(topic => DefineRepartitionTopic(topic, partitions[setup.Names.ResolveTopic(topic)]))
                .ToList();
            var resized = new List<NewTopic>();
            foreach (var subtopology in setup.Subtopologies)
            {
                foreach (var changelog in DefineChangelogTopics(subtopology, partitions))
                {
                    topics.Add(changelog);
                    if (existing.TryGetValue(changelog.Name, out var count) && count != changelog.Partitions)
                    {
                        await CheckChangelogMayGrowAsync(subtopology, changelog, count, partitions, cancellation);
                        resized.Add(changelog);
                    }
                }
            }

            await CreateMissingTopicsAsync([.. topics.Where(topic => !existing.ContainsKey(topic.Name))], cancellation);
            await AddPartitionsAsync(
                [.. resized.Where(topic => existing[topic.Name] < topic.Partitions)], cancellation);
            await ChangelogRetention.RemoveLimitsAsync(
                setup, [.. existing.Keys.Except(_knownInternalTopics)], cancellation);
            _knownInternalTopics.UnionWith(topics.Select(topic => topic.Name));
            // Remember the counts of deleted topics too, because a topic may be created again with another count.
            _knownPartitionCounts = partitions.Concat(
                _knownPartitionCounts.Where(topic => !partitions.ContainsKey(topic.Key))).ToDictionary();
        }
        finally
        {
            _mutex.Release();
        }
    }

    private async Task<Dictionary<string, int>> CountSourcePartitionsAsync(
        bool waitsForMissing, CancellationToken cancellation)
    {
        var needed = setup.Topology.Nodes.OfType<SourceDefinition>().SelectMany(source => source.Topics)
            .Where(topic => !setup.Topology.InternalTopics.ContainsKey(topic)).Distinct().ToList();
        for (var isFirstAttempt = true; ; isFirstAttempt = false)
        {
            var found = await setup.Client.Admin.DescribeTopicsAsync(needed, cancellation: cancellation);
            if (found.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition)
                is { } error)
            {
                throw error;
            }

            if (found.Errors.Count == 0 || !waitsForMissing)
            {
                var partitions = found.Values.ToDictionary(topic => topic.Key, topic => topic.Value.Partitions.Count);
                await AddPatternMatchesAsync(partitions, cancellation);
                return partitions;
            }

            if (isFirstAttempt)
            {
                Waiting(setup.Logger, setup.ApplicationId, string.Join(", ", found.Errors.Keys));
            }

            await Task.Delay(MissingTopicPollInterval, setup.Options.Time, cancellation);
        }
    }

    private async Task AddPatternMatchesAsync(Dictionary<string, int> partitions, CancellationToken cancellation)
    {
        foreach (var source in setup.Topology.Nodes.OfType<SourceDefinition>())
        {
            if (source.Pattern is not { } pattern)
            {
                continue;
            }

            var allTopics = await setup.Client.Admin.ListTopicsAsync(cancellation: cancellation);
            var names = allTopics.Select(topic => topic.Name)
                .Where(name => setup.Names.Matches(pattern, name))
                .ToList();
            var described = await setup.Client.Admin.DescribeTopicsAsync(names, cancellation: cancellation);
            foreach (var (name, topic) in described.Values)
            {
                partitions[name] = topic.Partitions.Count;
            }
        }
    }

    /// <summary>The partition counts of the internal topics that exist.</summary>
    private async Task<Dictionary<string, int>> CountInternalPartitionsAsync(CancellationToken cancellation)
    {
        var names = setup.RepartitionTopics.Concat(setup.ChangelogTopics).ToList();
        var described = await setup.Client.Admin.DescribeTopicsAsync(names, cancellation: cancellation);
        return described.Values.ToDictionary(topic => topic.Key, topic => topic.Value.Partitions.Count);
    }

    /// <summary>
    /// Adds the partition count of each repartition topic: the count of the topics that it is joined with, or else of
    /// its source topics. An existing repartition topic keeps its count even if those topics have grown.
    /// </summary>
    private void AddRepartitionCounts(Dictionary<string, int> partitions, Dictionary<string, int> existing)
    {
        var unresolved = setup.Topology.InternalTopics.Keys.ToHashSet();
        foreach (var topic in setup.Topology.InternalTopics.Keys)
        {
            var name = setup.Names.ResolveTopic(topic);
            var wanted = setup.Topology.InternalTopics[topic];
            var hasCount = existing.TryGetValue(name, out var count)
                || _knownPartitionCounts.TryGetValue(name, out count);
            if (hasCount && wanted is not null && count != wanted)
            {
                throw new StreamsException(
                    $"The topic {name} has {count} partitions, and the application {setup.ApplicationId} now asks for {wanted}. {ResetAdvice}");
            }

            var fixedCount = hasCount ? count : wanted;
            if (fixedCount is not null)
            {
                partitions[name] = fixedCount.Value;
                unresolved.Remove(topic);
            }
        }

        while (unresolved.Count > 0)
        {
            var ready = unresolved.Where(topic => !HasUnresolvedInput(topic, unresolved)).ToList();
            if (ready.Count == 0)
            {
                // The remaining topics depend on each other in a cycle.
                ready = [.. unresolved];
            }

            foreach (var topic in ready)
            {
                partitions[setup.Names.ResolveTopic(topic)] = DerivePartitionCount(topic, partitions);
                unresolved.Remove(topic);
            }
        }
    }

    private bool HasUnresolvedInput(string topic, HashSet<string> unresolved) => FindWriters(topic)
        .SelectMany(subtopology => subtopology.Sources)
        .SelectMany(source => source.Topics)
        .Any(input => input != topic && unresolved.Contains(input));

    private int DerivePartitionCount(string topic, Dictionary<string, int> partitions)
    {
        var joinedTopics = setup.Topology.Copartitioned
            .Where(group => FindSources(group).Any(source => source.Topics.Contains(topic)))
            .SelectMany(GetCopartitionedTopics)
            .Where(partitions.ContainsKey)
            .ToList();
        if (joinedTopics.Count > 0)
        {
            return joinedTopics.Max(name => partitions[name]);
        }

        var inputTopics = FindWriters(topic)
            .SelectMany(subtopology => setup.GetSourceTopics(subtopology, partitions.Keys));
        return inputTopics.Select(name => partitions[name]).DefaultIfEmpty(1).Max();
    }

    private IEnumerable<string> GetCopartitionedTopics(IReadOnlySet<string> sourceNames) =>
        FindSources(sourceNames).SelectMany(source => source.Topics).Select(setup.Names.ResolveTopic);

    private IEnumerable<Subtopology> FindWriters(string topic) =>
        setup.Subtopologies.Where(
            subtopology => subtopology.Nodes.Any(node => node is SinkDefinition sink && sink.Topic == topic));

    private IEnumerable<SourceDefinition> FindSources(IReadOnlySet<string> names) =>
        setup.Topology.Nodes.OfType<SourceDefinition>().Where(source => names.Contains(source.Name));

    private async Task CheckPartitionersAsync(Dictionary<string, int> partitions, CancellationToken cancellation)
    {
        var ownTopics = setup.Topology.InternalTopics.Keys.Select(setup.Names.ResolveTopic).ToHashSet();
        foreach (var group in setup.Topology.Copartitioned)
        {
            var topics = GetCopartitionedTopics(group).Where(topic => partitions.GetValueOrDefault(topic) > 1);
            await JoinedPartitioners.RequireSameAsync(setup.Client, topics, ownTopics, cancellation);
        }
    }

    private void CheckCopartitioned(Dictionary<string, int> partitions)
    {
        foreach (var group in setup.Topology.Copartitioned)
        {
            var topics = GetCopartitionedTopics(group).Distinct().Where(partitions.ContainsKey).ToList();
            if (topics.Select(topic => partitions[topic]).Distinct().Count() <= 1)
            {
                continue;
            }

            var counts = string.Join(", ", topics.Select(topic => $"{topic}: {partitions[topic]}"));
            var problem = $"Topics that are joined need equal numbers of partitions, and these have {counts}.";
            // A derived partition count matched the joined topics when the repartition topic was created. So a mismatch
            // means that one of the topics has changed since.
            var hasDerivedCount = setup.Topology.InternalTopics.Any(
                topic => topic.Value is null && topics.Contains(setup.Names.ResolveTopic(topic.Key)));
            if (hasDerivedCount)
            {
                throw new StreamsException($"{problem} One of them has changed its number. {ResetAdvice}");
            }

            throw new StreamsException($"{problem} Call Repartition on the stream before the join.");
        }
    }

    private NewTopic DefineRepartitionTopic(string topic, int partitions) => DefineTopic(
        setup.Names.ResolveTopic(topic),
        partitions,
        setup.Options.ReplicationFactor,
        new("cleanup.policy", "delete"),
        new("retention.ms", "-1"),
        new("segment.bytes", "52428800")); // 50 MiB

    private IEnumerable<NewTopic> DefineChangelogTopics(Subtopology subtopology, Dictionary<string, int> partitions)
    {
        var taskCount = setup.Topology.CountTasks(
            setup.GetSourceTopics(subtopology, partitions.Keys).Select(topic => partitions[topic]));
        if (taskCount == 0)
        {
            yield break;
        }

        var stores = subtopology.Stores.Select(name => setup.Topology.Stores[name]);
        foreach (var store in stores.Where(store => store is { IsLogged: true, IsGlobal: false }))
        {
            yield return DefineTopic(
                setup.Names.GetChangelogTopic(store.Name),
                taskCount,
                setup.Options.ReplicationFactor,
                ChangelogRetention.GetTopicSettings(store));
        }
    }

    /// <exception cref="StreamsException">
    /// A topic's partition count has changed, so the state of its keys would be looked up in the wrong partitions.
    /// </exception>
    private void CheckStatefulSourcesUnchanged(Dictionary<string, int> partitions)
    {
        if (setup.Topology.HasOneTask)
        {
            return;
        }

        foreach (var topic in setup.Subtopologies.Where(setup.HasState)
            .SelectMany(subtopology => setup.GetSourceTopics(subtopology, partitions.Keys)))
        {
            if (_knownPartitionCounts.TryGetValue(topic, out var previousCount) && previousCount != partitions[topic])
            {
                throw CreatePartitionCountError(topic, partitions[topic], previousCount);
            }
        }
    }

    /// <summary>
    /// A changelog may grow only for a topic that the application has not read yet, such as a new topic that matches a
    /// pattern.
    /// </summary>
    private async Task CheckChangelogMayGrowAsync(
        Subtopology subtopology,
        NewTopic changelog,
        int existingCount,
        Dictionary<string, int> partitions,
        CancellationToken cancellation)
    {
        if (changelog.Partitions < existingCount)
        {
            // The changelog has more partitions than needed. That is fine if a source topic with more partitions was
            // deleted. At the first start and without patterns, all source topics exist, so it is an error.
            if (_knownPartitionCounts.Count == 0 && subtopology.Sources.All(source => source.Pattern is null))
            {
                throw CreatePartitionCountError(
                    string.Join(" or ", setup.GetSourceTopics(subtopology, partitions.Keys)),
                    changelog.Partitions!.Value,
                    existingCount);
            }

            return;
        }

        var offsets = await setup.Client.Admin.ListGroupOffsetsAsync(setup.ApplicationId, cancellation);
        var committedTopics = offsets.Keys.Select(partition => partition.Topic).ToHashSet();
        foreach (var topic in setup.GetSourceTopics(subtopology, partitions.Keys))
        {
            var mayHaveBeenRead = committedTopics.Count == 0
                || committedTopics.Contains(topic)
                || _knownInternalTopics.Contains(topic);
            if (partitions[topic] > existingCount && mayHaveBeenRead)
            {
                throw CreatePartitionCountError(topic, partitions[topic], existingCount);
            }
        }
    }

    private StreamsException CreatePartitionCountError(string topic, int currentCount, int previousCount) => new(
        $"The topic {topic} has {currentCount} partitions, and the application {setup.ApplicationId} has state for {previousCount}. "
            + $"Records of a key may come in another partition now than its state is in. {ResetAdvice}");

    private async Task CreateMissingTopicsAsync(List<NewTopic> topics, CancellationToken cancellation)
    {
        // Check with a validate-only create whether a missing topic was deleted. The controller knows a new topic even
        // if a broker does not yet.
        var known = topics.Where(topic => _knownInternalTopics.Contains(topic.Name)).ToList();
        var validation = await setup.Client.Admin.CreateTopicsAsync(known, validateOnly: true, cancellation);
        if (validation.Succeeded.FirstOrDefault() is { } deletedTopic)
        {
            throw new StreamsException(
                $"The topic {deletedTopic} of the application {setup.ApplicationId} was deleted while it ran, "
                    + $"with the state or the records in it. {ResetAdvice}");
        }

        var created = await setup.Client.Admin.CreateTopicsAsync(topics.Except(known), cancellation: cancellation);
        // Another instance may start at the same time.
        if (created.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.TopicAlreadyExists) is { } error)
        {
            throw error;
        }
    }

    private async Task AddPartitionsAsync(List<NewTopic> topics, CancellationToken cancellation)
    {
        var grown = await setup.Client.Admin.CreatePartitionsAsync(
            topics.Select(topic => new NewPartitions(topic.Name, topic.Partitions!.Value)), cancellation: cancellation);
        // InvalidPartitions is expected if another instance has just added the same partitions.
        if (grown.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.InvalidPartitions) is { } error)
        {
            throw error;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} waits for topics that do not exist: {Topics}")]
    private static partial void Waiting(ILogger logger, string application, string topics);
}
