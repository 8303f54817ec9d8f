using Milena.Client;
using Milena.Client.Sql;
using Milena.Operations.Clusters;
using Milena.Operations.Connectors;
using Milena.Operations.Diagnostics;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors;
using Milena.Operations.Sql;
using Milena.Wire;

namespace Milena.Operations.Flow;

/// <summary>The cluster state from which the data flow diagram is built.</summary>
/// <param name="Lags">The lags of the groups that have committed offsets.</param>
public sealed record FlowSnapshot(
    IReadOnlyList<TopicState> Topics,
    IReadOnlyDictionary<string, GroupLag> Lags,
    IReadOnlyList<GroupListing> Groups,
    IReadOnlyList<FlowConnector> Connectors,
    SqlCatalog Sql)
{
    /// <summary>
    /// The application producers. Covers only topics that no connector, query or mirror writes to, because their
    /// producers cannot be distinguished from applications.
    /// </summary>
    public IReadOnlyList<FlowProducer> Producers { get; init; } = [];

    public IReadOnlyList<MirrorStatus> Mirrors { get; init; } = [];

    /// <summary>The default names of the Connect workers' internal topics. No application writes to them.</summary>
    public static IReadOnlyList<string> TopicsOfWorkers { get; } =
        ["connect-configs", "connect-offsets", "connect-status"];

    /// <summary>
    /// Consumers commit every few seconds and sinks once a minute, so even readers that keep up show a lag of this many
    /// seconds.
    /// </summary>
    private const double NormalConsumerLagSeconds = 10;
    private const double NormalSinkLagSeconds = 75;

    private static readonly TimeSpan MirrorTimeout = TimeSpan.FromSeconds(10);

    /// <param name="connect">The address of a Kafka Connect interface; null for no connectors.</param>
    /// <param name="sql">Null for no queries.</param>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public static async Task<FlowSnapshot> TakeAsync(
        MilenaClient client,
        ClusterHistory history,
        HttpClient http,
        Uri? connect,
        SqlClient? sql,
        CancellationToken cancellation = default)
    {
        await new HealthReader(client.Admin).RequireQuorumAsync("the flow", cancellation).ConfigureAwait(false);
        var topics = history.SurveyAsync(cancellation);
        var connectors = connect is null
            ? Task.FromResult<IReadOnlyList<FlowConnector>>([])
            : FlowConnector.ListAsync(http, connect, cancellation);
        var catalog = sql is null ? Task.FromResult(SqlCatalog.Empty) : SqlCatalog.LoadAsync(sql, cancellation);
        var mirrors = client.Admin.SurveyMirrorsAsync(MirrorTimeout, cancellation);
        var groups = await client.Admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false);
        var lags = await client.LagOfGroupsAsync([.. groups.Select(group => group.Id)], cancellation: cancellation)
            .ConfigureAwait(false);
        await Task.WhenAll(topics, connectors, catalog).ConfigureAwait(false);
        var snapshot = new FlowSnapshot(
            (await topics.ConfigureAwait(false)).Topics,
            lags,
            groups,
            await connectors.ConfigureAwait(false),
            await catalog.ConfigureAwait(false))
        {
            Mirrors = (await mirrors.ConfigureAwait(false)).Items,
        };
        var serviceTopics = snapshot.Connectors.Where(connector => !connector.IsSink)
            .SelectMany(connector => connector.Topics)
            .Concat(snapshot.Sql.Queries.SelectMany(query => snapshot.ResolveTopics(query.Writes)))
            .Concat(
                snapshot.Mirrors.SelectMany(mirror => mirror.Topics)
                    .Where(topic => !topic.IsWritable())
                    .Select(topic => topic.Name))
            .Concat(TopicsOfWorkers)
            .ToHashSet();
        var applicationTopics = snapshot.Topics.Where(
            topic => !topic.IsInternal && !serviceTopics.Contains(topic.Name));
        var producers =
            await FlowProducer.ListAsync(client.Admin, applicationTopics, cancellation).ConfigureAwait(false);
        return snapshot with { Producers = producers };
    }

    /// <summary>Builds the diagram. Topics without a known reader or writer are omitted.</summary>
    public FlowMap ToMap()
    {
        var boxes = new Dictionary<string, FlowBox>();
        var lines = new HashSet<FlowLine>();
        var groupsWithBox = new HashSet<string>();
        var rates = Topics.ToDictionary(topic => topic.Name, topic => topic.RecordsPerSecond);
        foreach (var mirror in Mirrors)
        {
            var box = CreateMirrorBox(mirror);
            boxes.Add(box.Id, box);
            AddOutputLines(box, mirror.Topics.Where(topic => topic.IsFromSource()).Select(topic => topic.Name));
            lines.UnionWith(
                mirror.Topics.Where(topic => topic.State is MirrorState.Returning or MirrorState.HandingBack)
                    .Select(topic => new FlowLine(AddTopicBox(topic.Name), box.Id)));
        }

        foreach (var connector in Connectors)
        {
            var status = connector.Status;
            var box = new FlowBox(FlowKind.Connector, status.Name)
            {
                Condition = status.Condition,
                Reason = status.Reason,
            };
            if (connector.IsSink)
            {
                AddReader(box, status.Group, connector.Topics);
            }
            else
            {
                boxes.Add(box.Id, box);
                AddOutputLines(box, connector.Topics);
            }
        }

        foreach (var producer in Producers.Where(producer => producer.TransactionalId is not null))
        {
            var box = new FlowBox(FlowKind.Producer, producer.TransactionalId!);
            boxes.TryAdd(box.Id, box);
            AddOutputLines(box, producer.Topics);
        }

        // An application may have hundreds of producers, so producers of the same topics share one box.
        foreach (var producerGroup in Producers.Where(producer => producer.TransactionalId is null)
            .GroupBy(producer => string.Join(", ", producer.Topics)))
        {
            var box = new FlowBox(FlowKind.Producer, producerGroup.Key)
            {
                Nameless = producerGroup.Count(producer => producer.Id is not null),
            };
            boxes.TryAdd(box.Id, box);
            AddOutputLines(box, producerGroup.First().Topics);
        }

        foreach (var query in Sql.Queries)
        {
            var box = new FlowBox(FlowKind.Query, query.Id)
            {
                Condition = QueryFacts.Of(query).Condition,
                Reason = query.HasFailed ? query.Failure?.Message : query.Reason,
            };
            AddReader(box, query.Group, ResolveTopics(query.Reads));
            AddOutputLines(box, ResolveTopics(query.Writes));
        }

        foreach (var group in Groups.Where(
            group =>
                !groupsWithBox.Contains(group.Id) && Lags.GetValueOrDefault(group.Id) is { Partitions.Count: > 0 }))
        {
            AddReader(
                new FlowBox(FlowKind.Group, group.Id, group.State),
                group.Id,
                Lags[group.Id].Partitions.Select(partition => partition.Partition.Topic).Distinct());
        }

        return new FlowMap([.. boxes.Values], [.. lines]);

        string AddTopicBox(string topic)
        {
            var box = new FlowBox(FlowKind.Topic, topic, RecordsPerSecond: rates.GetValueOrDefault(topic));
            boxes.TryAdd(box.Id, box);
            return box.Id;
        }

        void AddReader(FlowBox reader, string? group, IEnumerable<string> topics)
        {
            var lag = Lags.GetValueOrDefault(group ?? "")?.Records;
            var inputTopics = topics.ToList();
            // Null while a rate is unknown. The reader then does not count as behind.
            var perSecond = inputTopics.Select(topic => rates.GetValueOrDefault(topic))
                .Aggregate((double?)0, (sum, rate) => sum + rate);
            var normalLagSeconds = reader.Kind == FlowKind.Connector ? NormalSinkLagSeconds : NormalConsumerLagSeconds;
            boxes.Add(reader.Id, reader with { Lag = lag, IsBehind = lag > perSecond * normalLagSeconds });
            groupsWithBox.Add(group ?? "");
            lines.UnionWith(inputTopics.Select(topic => new FlowLine(AddTopicBox(topic), reader.Id)));
        }

        void AddOutputLines(FlowBox writer, IEnumerable<string> topics) =>
            lines.UnionWith(topics.Select(topic => new FlowLine(writer.Id, AddTopicBox(topic))));
    }

    private static FlowBox CreateMirrorBox(MirrorStatus mirror)
    {
        var showsHealth = mirror.Health
            is MirrorHealth.Switched or MirrorHealth.Returning or MirrorHealth.Switching or MirrorHealth.Unknown;
        var state = showsHealth ? mirror.Health.ToString() : null;
        var isLagKnown = mirror.Topics.Any(topic => topic.RecordsBehind is not null);
        var lag = isLagKnown ? mirror.Topics.Sum(topic => topic.RecordsBehind) : null;
        var isBehind = mirror.Topics.Any(topic => topic.Health == MirrorHealth.Behind);
        return new(FlowKind.Mirror, mirror.Name, state, lag, isBehind)
        {
            Source = mirror.Source,
            Condition = mirror.Health switch
            {
                MirrorHealth.Failing => Condition.Failed,
                MirrorHealth.Paused => Condition.Paused,
                _ => Condition.Running,
            },
            Reason = mirror.Summary,
        };
    }

    /// <param name="sources">Streams and tables.</param>
    private IEnumerable<string> ResolveTopics(IEnumerable<string> sources)
    {
        var topics = Sql.Sources.ToDictionary(source => source.Name, source => source.Topic);
        return sources.Select(source => topics.GetValueOrDefault(source, source));
    }
}
