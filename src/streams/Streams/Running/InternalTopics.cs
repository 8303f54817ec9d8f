using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Waits for an application's source topics, and creates its internal topics with matching partition counts.</summary>
/// <remarks>
/// The partition count of an internal topic determines where a key's state and pending records are. So partitions are added only if no key can move.
/// </remarks>
internal sealed partial class InternalTopics(ApplicationSetup setup) : IDisposable
{
    private const string ResetAdvice = "Stop all instances of the application, delete its topics and offsets, and start it again.";

    private static readonly TimeSpan CheckAgain = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _mutex = new(1, 1);

    /// <summary>The last seen partition counts of the source and repartition topics. Replaced, never changed.</summary>
    private volatile IReadOnlyDictionary<string, int> _read = new Dictionary<string, int>();

    /// <summary>The internal topics that are known to have existed.</summary>
    private readonly HashSet<string> _own = [];

    /// <summary>
    /// Called before a thread starts. The first call waits until all source topics exist; later calls continue with those that remain.
    /// </summary>
    /// <exception cref="StreamsException">
    /// Joined topics have different partition counts, the source of a stateful subtopology has changed its partition count, an internal topic was
    /// deleted, or two sources read the same topic.
    /// </exception>
    public async Task PrepareAsync(CancellationToken cancellation)
    {
        var partitions = await FindSourcesAsync(waits: _read.Count == 0, cancellation);
        setup.CheckSources(partitions.Keys);
        await AdaptAsync(partitions, cancellation);
    }

    /// <summary>Called before tasks are assigned, so that each task's changelog partitions exist.</summary>
    /// <param name="topics">The partition counts of the existing topics.</param>
    /// <exception cref="StreamsException">As <see cref="PrepareAsync"/>.</exception>
    public Task FollowAsync(IReadOnlyDictionary<string, int> topics, CancellationToken cancellation) =>
        topics.All(topic => _read.GetValueOrDefault(topic.Key) == topic.Value) ? Task.CompletedTask : AdaptAsync(topics, cancellation);

    public void Dispose() => _mutex.Dispose();

    private static NewTopic Topic(string name, int partitions, int? replicas, params IEnumerable<KeyValuePair<string, string>> settings) =>
        new(name, partitions, replicas) { Configs = settings.Reverse().DistinctBy(setting => setting.Key).ToDictionary() };

    private async Task AdaptAsync(IReadOnlyDictionary<string, int> read, CancellationToken cancellation)
    {
        await _mutex.WaitAsync(cancellation);
        try
        {
            var partitions = read.ToDictionary();
            var there = await CountOwnAsync(cancellation);
            CountRepartitioned(partitions, there);
            CheckUnchanged(partitions);
            CheckCopartitioned(partitions);
            var changelogs = setup.Subtopologies
                .SelectMany(subtopology => ChangelogsOf(subtopology, partitions).Select(topic => (Subtopology: subtopology, Topic: topic))).ToList();
            var growing =
                changelogs.Where(changelog => there.TryGetValue(changelog.Topic.Name, out var count) && count != changelog.Topic.Partitions).ToList();
            foreach (var (subtopology, topic) in growing)
            {
                await CheckMayGrowAsync(subtopology, topic, there[topic.Name], partitions, cancellation);
            }

            var topics = setup.Topology.InternalTopics.Keys.Select(topic => Repartition(topic, partitions[setup.Names.Of(topic)]))
                .Concat(changelogs.Select(changelog => changelog.Topic)).ToList();
            await CreateAsync([.. topics.Where(topic => !there.ContainsKey(topic.Name))], cancellation);
            await GrowAsync([.. growing.Where(entry => there[entry.Topic.Name] < entry.Topic.Partitions).Select(entry => entry.Topic)], cancellation);
            await ChangelogRetention.LiftAsync(setup, [.. there.Keys.Except(_own)], cancellation);
            _own.UnionWith(topics.Select(topic => topic.Name));
            // Remember the counts of deleted topics too, because a topic may be created again with another count.
            _read = partitions.Concat(_read.Where(topic => !partitions.ContainsKey(topic.Key))).ToDictionary();
        }
        finally
        {
            _mutex.Release();
        }
    }

    private async Task<Dictionary<string, int>> FindSourcesAsync(bool waits, CancellationToken cancellation)
    {
        var needed = setup.Topology.Nodes.OfType<SourceDefinition>().SelectMany(source => source.Topics)
            .Where(topic => !setup.Topology.InternalTopics.ContainsKey(topic)).Distinct().ToList();
        for (var isFirst = true; ; isFirst = false)
        {
            var found = await setup.Client.Admin.DescribeTopicsAsync(needed, cancellation: cancellation);
            if (found.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition) is { } error)
            {
                throw error;
            }

            if (found.Errors.Count == 0 || !waits)
            {
                var partitions = found.Values.ToDictionary(topic => topic.Key, topic => topic.Value.Partitions.Count);
                foreach (var pattern in setup.Topology.Nodes.OfType<SourceDefinition>().Select(source => source.Pattern)
                    .OfType<System.Text.RegularExpressions.Regex>())
                {
                    var names = (await setup.Client.Admin.ListTopicsAsync(cancellation: cancellation)).Select(topic => topic.Name)
                        .Where(name => setup.Names.Matches(pattern, name)).ToList();
                    foreach (var (name, topic) in (await setup.Client.Admin.DescribeTopicsAsync(names, cancellation: cancellation)).Values)
                    {
                        partitions[name] = topic.Partitions.Count;
                    }
                }

                return partitions;
            }

            if (isFirst)
            {
                Waiting(setup.Logger, setup.ApplicationId, string.Join(", ", found.Errors.Keys));
            }

            await Task.Delay(CheckAgain, setup.Options.Time, cancellation);
        }
    }

    /// <summary>The partition counts of the internal topics that exist.</summary>
    private async Task<Dictionary<string, int>> CountOwnAsync(CancellationToken cancellation)
    {
        var names = setup.Topology.InternalTopics.Keys.Select(setup.Names.Of)
            .Concat(setup.Topology.Stores.Values.Where(store => store is { IsLogged: true, IsGlobal: false })
                .Select(store => setup.Names.ChangelogOf(store.Name))).ToList();
        return (await setup.Client.Admin.DescribeTopicsAsync(names, cancellation: cancellation)).Values.ToDictionary(
            topic => topic.Key, topic => topic.Value.Partitions.Count);
    }

    /// <summary>
    /// Gives a repartition topic the partition count of the topics that it is joined with, or else of its source topics. It keeps
    /// that count when they grow.
    /// </summary>
    private void CountRepartitioned(Dictionary<string, int> partitions, Dictionary<string, int> there)
    {
        var open = setup.Topology.InternalTopics.Keys.ToHashSet();
        foreach (var topic in setup.Topology.InternalTopics.Keys)
        {
            var name = setup.Names.Of(topic);
            var wanted = setup.Topology.InternalTopics[topic];
            var has = there.TryGetValue(name, out var count) || _read.TryGetValue(name, out count) ? count : (int?)null;
            if (has is not null && wanted is not null && has != wanted)
            {
                throw new StreamsException(
                    $"The topic {name} has {has} partitions, and the application {setup.ApplicationId} now asks for {wanted}. {ResetAdvice}");
            }

            if ((has ?? wanted) is { } known)
            {
                partitions[name] = known;
                open.Remove(topic);
            }
        }

        while (open.Count > 0)
        {
            var counted = open.Where(topic => WritersOf(topic).SelectMany(subtopology => subtopology.Sources.SelectMany(source => source.Topics))
                .All(source => !open.Contains(source) || source == topic)).ToList();
            foreach (var topic in counted.Count > 0 ? counted : [.. open])
            {
                var joined = setup.Topology.Copartitioned.Where(group => SourcesOf(group).Any(source => source.Topics.Contains(topic)))
                    .SelectMany(SourcesOf)
                    .SelectMany(source => source.Topics).Select(setup.Names.Of).Where(partitions.ContainsKey).ToList();
                var writers = WritersOf(topic).SelectMany(subtopology => setup.TopicsOf(subtopology, partitions.Keys)).ToList();
                partitions[setup.Names.Of(topic)] = (joined.Count > 0 ? joined : writers).Select(name => partitions[name]).DefaultIfEmpty(1).Max();
                open.Remove(topic);
            }
        }
    }

    private IEnumerable<Subtopology> WritersOf(string topic) =>
        setup.Subtopologies.Where(subtopology => subtopology.Nodes.Any(node => node is SinkDefinition sink && sink.Topic == topic));

    private IEnumerable<SourceDefinition> SourcesOf(IReadOnlySet<string> names) =>
        setup.Topology.Nodes.OfType<SourceDefinition>().Where(source => names.Contains(source.Name));

    private void CheckCopartitioned(Dictionary<string, int> partitions)
    {
        foreach (var group in setup.Topology.Copartitioned)
        {
            var topics = SourcesOf(group).SelectMany(source => source.Topics).Select(setup.Names.Of).Distinct()
                .Where(partitions.ContainsKey).ToList();
            if (topics.Select(topic => partitions[topic]).Distinct().Count() > 1)
            {
                var isOld = setup.Topology.InternalTopics.Any(topic => topic.Value is null && topics.Contains(setup.Names.Of(topic.Key)));
                throw new StreamsException(
                    "Topics that are joined need equal numbers of partitions, "
                        + $"and these have {string.Join(", ", topics.Select(topic => $"{topic}: {partitions[topic]}"))}. "
                    + (isOld ? $"One of them has changed its number. {ResetAdvice}" : "Call Repartition on the stream before the join."));
            }
        }
    }

    private NewTopic Repartition(string topic, int partitions) => Topic(
        setup.Names.Of(topic), partitions, setup.Options.ReplicationFactor, new("cleanup.policy", "delete"), new("retention.ms", "-1"),
        new("segment.bytes", "52428800"));

    private IEnumerable<NewTopic> ChangelogsOf(Subtopology subtopology, Dictionary<string, int> partitions)
    {
        var tasks = setup.TopicsOf(subtopology, partitions.Keys).Select(topic => partitions[topic]).DefaultIfEmpty(0).Max();
        foreach (var store in subtopology.Stores.Select(name => setup.Topology.Stores[name])
            .Where(store => store is { IsLogged: true, IsGlobal: false } && tasks > 0))
        {
            yield return Topic(setup.Names.ChangelogOf(store.Name), tasks, setup.Options.ReplicationFactor, ChangelogRetention.SettingsOf(store));
        }
    }

    /// <exception cref="StreamsException">
    /// A topic's partition count has changed, so the state of its keys would be looked up in the wrong partitions.
    /// </exception>
    private void CheckUnchanged(Dictionary<string, int> partitions)
    {
        foreach (var topic in setup.Subtopologies.Where(setup.HasState).SelectMany(subtopology => setup.TopicsOf(subtopology, partitions.Keys)))
        {
            if (_read.TryGetValue(topic, out var before) && before != partitions[topic])
            {
                throw HasChanged(topic, partitions[topic], before);
            }
        }
    }

    /// <summary>A changelog may grow only for a topic that the application has not read yet, such as a new topic that matches a pattern.</summary>
    private async Task CheckMayGrowAsync(
        Subtopology subtopology, NewTopic changelog, int count, Dictionary<string, int> partitions, CancellationToken cancellation)
    {
        if (changelog.Partitions < count)
        {
            // A source topic with more partitions may have been deleted. That is ruled out only at the start and without patterns,
            // when all sources exist.
            if (_read.Count == 0 && subtopology.Sources.All(source => source.Pattern is null))
            {
                throw HasChanged(string.Join(" or ", setup.TopicsOf(subtopology, partitions.Keys)), changelog.Partitions!.Value, count);
            }

            return;
        }

        var committed = (await setup.Client.Admin.ListGroupOffsetsAsync(setup.ApplicationId, cancellation)).Keys.Select(partition => partition.Topic)
            .ToHashSet();
        if (setup.TopicsOf(subtopology, partitions.Keys).FirstOrDefault(topic => partitions[topic] > count
            && (committed.Count == 0 || committed.Contains(topic) || _own.Contains(topic))) is { } grown)
        {
            throw HasChanged(grown, partitions[grown], count);
        }
    }

    private StreamsException HasChanged(string topic, int now, int before) => new(
        $"The topic {topic} has {now} partitions, and the application {setup.ApplicationId} has state for {before}. "
            + $"Records of a key may come in another partition now than its state is in. {ResetAdvice}");

    private async Task CreateAsync(List<NewTopic> topics, CancellationToken cancellation)
    {
        // Check with a validate-only create whether a missing topic was deleted. The controller knows a new topic even if a broker does not yet.
        var known = topics.Where(topic => _own.Contains(topic.Name)).ToList();
        if ((await setup.Client.Admin.CreateTopicsAsync(known, validateOnly: true, cancellation)).Succeeded.FirstOrDefault() is { } gone)
        {
            throw new StreamsException(
                $"The topic {gone} of the application {setup.ApplicationId} was deleted while it ran, "
                    + $"with the state or the records in it. {ResetAdvice}");
        }

        var created = await setup.Client.Admin.CreateTopicsAsync(topics.Except(known), cancellation: cancellation);
        // Another instance may start at the same time.
        if (created.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.TopicAlreadyExists) is { } error)
        {
            throw error;
        }
    }

    private async Task GrowAsync(List<NewTopic> topics, CancellationToken cancellation)
    {
        var grown = await setup.Client.Admin.CreatePartitionsAsync(
            topics.Select(topic => new NewPartitions(topic.Name, topic.Partitions!.Value)), cancellation: cancellation);
        // Another instance may have done it just now.
        if (grown.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.InvalidPartitions) is { } error)
        {
            throw error;
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The application {Application} waits for topics that do not exist: {Topics}")]
    private static partial void Waiting(ILogger logger, string application, string topics);
}
