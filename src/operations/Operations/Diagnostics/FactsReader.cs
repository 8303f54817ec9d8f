using Milena.Client;
using Milena.Model;
using Milena.Operations.Clusters;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Diagnostics;

/// <summary>Reads from a cluster all facts that the checks need. Changes nothing.</summary>
/// <param name="security">
/// The client's security options, needed to ask each broker directly for its API versions. Null to read only the facts
/// that change while a cluster runs, as a node does periodically.
/// </param>
/// <param name="work">
/// The fallback for reading connectors and queries when no broker reports them; null for no fallback.
/// </param>
public sealed class FactsReader(MilenaClient client, SecurityOptions? security, WorkReader? work = null)
{
    private const string Listeners = "listeners";
    private const string NoQuorum = "the metadata quorum has no leader.";

    /// <summary>The topic settings that the periodic checks need.</summary>
    private static readonly string[] PeriodicTopicSettings =
        ["min.insync.replicas", "cleanup.policy", "remote.storage.enable"];

    /// <summary>How long a service, or the coordinators, may take to respond.</summary>
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(10);

    /// <summary>
    /// The maximum number of groups whose time lag is measured per check, which requires reading records.
    /// </summary>
    private const int MaxGroupsWithTimeLag = 200;

    private readonly AdminClient _admin = client.Admin;
    private readonly BrokerReader _brokers = new(client.Admin);
    private readonly TcpTransport? _transport = security is null ? null : new(security);

    internal HealthReader Health { get; init; } = new(client.Admin);

    /// <summary>Whether the worker and the SQL server are asked even if brokers report such work too.</summary>
    internal bool AlwaysAsksServices { get; init; }

    /// <exception cref="ClientException">The cluster does not respond, or refuses.</exception>
    public async Task<Facts> ReadAsync(MachineFacts? machine, CancellationToken cancellation = default)
    {
        var facts = await Health.ReadAsync(cancellation).ConfigureAwait(false);
        var responding = facts.Brokers.Where(broker => broker.Responds).ToList();
        // Without a quorum, skip the requests for mirrors and groups, which would only time out.
        var lacksQuorum = responding.Count > 0 && responding.TrueForAll(broker => broker.IsCutOff);
        var mirrors = lacksQuorum
            ? Task.FromResult(new Listing<MirrorStatus>([], NoQuorum))
            : _admin.SurveyMirrorsAsync(Timeout, cancellation);
        var connectors = ReadConnectorsAsync(responding, cancellation);
        var queries = ReadQueriesAsync(responding, cancellation);
        var limits = responding.Select(broker => broker.Report?.Limits)
            .OfType<LagLimits>()
            .FirstOrDefault(LagLimits.Default);

        var settings = await ReadSettingsAsync(facts.Topics, responding, cancellation).ConfigureAwait(false);
        var topics = facts.Topics
            .Select(topic => AddSettings(topic, settings.GetValueOrDefault(ConfigResource.Topic(topic.Topic.Name))))
            .ToList();

        var reachable = facts.ReachablePartitions();
        var tierRequest = FindTopicsWithoutTierAsync(topics, reachable, cancellation);
        var offsets = await Numbers.RequestAsync(_admin, facts, cancellation).ConfigureAwait(false);

        // Read the groups after the log start offsets. In the opposite order, a group could appear to have missed
        // records that it consumed, and retention deleted, in between.
        var groupsRequest = lacksQuorum
            ? Task.FromResult<(IReadOnlyList<GroupFacts>, string?)>(([], NoQuorum))
            : ReadGroupsAsync(limits, cancellation);
        var withoutTier = await tierRequest.ConfigureAwait(false);

        // Skip topics whose tiered storage is unavailable: a lookup of their old records by time would fail too.
        var growthShares = await MeasureGrowthSharesAsync(
            topics, [.. reachable.Where(partition => !withoutTier.Contains(partition.Topic))], offsets, cancellation)
            .ConfigureAwait(false);
        var (groups, problem) = await groupsRequest.ConfigureAwait(false);
        return facts with
        {
            Machine = machine,
            Connectors = await connectors.ConfigureAwait(false),
            Queries = await queries.ConfigureAwait(false),
            Mirrors = await mirrors.ConfigureAwait(false),
            Limits = limits,
            Starts = offsets.First?.ToDictionary(pair => pair.Key, pair => pair.Value.Offset ?? 0) ?? [],
            Topics = topics,
            Groups = groups,
            GroupsProblem = problem,
            WithoutTier = withoutTier,
            Brokers = await Task.WhenAll(
                facts.Brokers.Join(
                    facts.Cluster.Brokers, broker => broker.Id, broker => broker.Id, CompleteBrokerAsync))
                .ConfigureAwait(false),
        };

        async Task<BrokerFacts> CompleteBrokerAsync(BrokerFacts broker, BrokerDescription address) => broker with
        {
            Versions = broker.Responds && _transport is { } tcp
                ? await ReadApiVersionsAsync(tcp, address, cancellation).ConfigureAwait(false)
                : null,
            Settings = GetBrokerSettings(address, settings.GetValueOrDefault(ConfigResource.Broker(broker.Id))),
            Directories =
            [
                .. broker.Directories.Select(
                    directory => directory with { GrowthPerHour = EstimateHourlyGrowth(directory) }),
            ],
        };

        double? EstimateHourlyGrowth(DirectoryFacts directory) =>
            growthShares is null
                ? null
                : directory.Replicas.Sum(
                    replica => replica.SizeBytes * growthShares.GetValueOrDefault(replica.Partition));
    }

    /// <summary>Adds only the connectors and queries to what is known of the brokers.</summary>
    internal async Task<Facts> AddWorkAsync(Facts facts, CancellationToken cancellation = default)
    {
        var brokers = facts.Brokers.Where(broker => broker.Responds).ToList();
        var connectors = ReadConnectorsAsync(brokers, cancellation);
        var queries = ReadQueriesAsync(brokers, cancellation);
        return facts with
        {
            Connectors = await connectors.ConfigureAwait(false),
            Queries = await queries.ConfigureAwait(false),
        };
    }

    private async Task<IReadOnlyDictionary<ConfigResource, IReadOnlyDictionary<string, ConfigEntry>>> ReadSettingsAsync(
        IReadOnlyList<TopicFacts> topics, List<BrokerFacts> brokers, CancellationToken cancellation)
    {
        var isPeriodic = security is null;
        var resources = topics.Select(topic => ConfigResource.Topic(topic.Topic.Name));
        if (!isPeriodic)
        {
            resources = resources.Concat(brokers.Select(broker => ConfigResource.Broker(broker.Id)));
        }

        var names = isPeriodic ? PeriodicTopicSettings : null;
        var results =
            await _admin.DescribeConfigsAsync(resources, names, cancellation: cancellation).ConfigureAwait(false);
        return results.Values;
    }

    private Dictionary<string, string> GetBrokerSettings(
        BrokerDescription broker, IReadOnlyDictionary<string, ConfigEntry>? settings)
    {
        var values = GetSettingValues(settings);
        if (security is not null && settings?.GetValueOrDefault(Listeners) is { IsDefault: true })
        {
            // "listeners" is unset, so the broker's address comes from another setting. Rebuild it from the advertised
            // address and this client's protocol, which shows whether authentication is required.
            var protocol = security switch
            {
                { Sasl: not null } => "SASL_SSL",
                { Tls: not null } => "SSL",
                _ => "PLAINTEXT",
            };
            values[Listeners] = $"{protocol}://{broker.Host}:{broker.Port}";
        }

        return values;
    }

    private static TopicFacts AddSettings(TopicFacts topic, IReadOnlyDictionary<string, ConfigEntry>? settings) =>
        topic with { Settings = GetSettingValues(settings) };

    private static Dictionary<string, string> GetSettingValues(IReadOnlyDictionary<string, ConfigEntry>? settings) =>
        (settings?.Values ?? [])
            .Where(setting => setting.Value is not null)
            .ToDictionary(setting => setting.Name, setting => setting.Value!);

    /// <summary>The share of each partition that was written in the last hour.</summary>
    /// <returns>
    /// Omits partitions that already delete old records, because they do not grow. Null if the brokers did not report
    /// offsets.
    /// </returns>
    private async Task<Dictionary<TopicPartition, double>?> MeasureGrowthSharesAsync(
        List<TopicFacts> topics, List<TopicPartition> reachable, Numbers offsets, CancellationToken cancellation)
    {
        if (offsets is not { First: { } first, End: { } end })
        {
            return null;
        }

        var compacted = topics
            .Where(
                topic => topic.Settings.GetValueOrDefault("cleanup.policy")?.Contains(
                    "compact", StringComparison.Ordinal) is true)
            .Select(topic => topic.Topic.Name)
            .ToHashSet();
        var growing = reachable
            .Where(partition => !compacted.Contains(partition.Topic) && first.GetValueOrDefault(partition)?.Offset == 0
                && end.GetValueOrDefault(partition)?.Offset > 0)
            .ToList();
        var hourAgo = OffsetSpec.At(DateTimeOffset.UtcNow.AddHours(-1));
        var offsetsHourAgo = await _admin.ListOffsetsAsync(
            growing.ToDictionary(partition => partition, _ => hourAgo), cancellation: cancellation)
            .ConfigureAwait(false);
        return offsetsHourAgo.Values.Where(pair => pair.Value.Offset is not null)
            .ToDictionary(
                pair => pair.Key, pair => 1 - ((double)pair.Value.Offset!.Value / end[pair.Key].Offset!.Value));
    }

    private async Task<Listing<ConnectorFacts>> ReadConnectorsAsync(
        List<BrokerFacts> brokers, CancellationToken cancellation)
    {
        var hosts = brokers.Where(broker => broker.Report is { HasConnectors: true });
        var reported = await _brokers.ListAsync<ConnectorFacts>(hosts, ReportKind.Connectors, Timeout, cancellation)
            .ConfigureAwait(false);
        if (work is not null && (reported is null || AlwaysAsksServices))
        {
            var connectors = await work.ConnectorsAsync(cancellation).ConfigureAwait(false);
            return connectors.Select(ConnectorFacts.Of)
                .MergeWith(reported, connector => connector.Name, connector => connector.Condition);
        }

        return reported ?? new([]);
    }

    private async Task<Listing<QueryFacts>> ReadQueriesAsync(List<BrokerFacts> brokers, CancellationToken cancellation)
    {
        var hosts = brokers.Where(broker => broker.Report is { HasQueries: true });
        var reported = await _brokers.ListAsync<QueryFacts>(hosts, ReportKind.Queries, Timeout, cancellation)
            .ConfigureAwait(false);
        if (work is not null && (reported is null || AlwaysAsksServices))
        {
            var queries = await work.QueriesAsync(cancellation).ConfigureAwait(false);
            return queries.Select(QueryFacts.Of).MergeWith(reported, query => query.Id, query => query.Condition);
        }

        return reported ?? new([]);
    }

    /// <summary>
    /// Finds the topics whose tiered storage is unavailable. Brokers report the latest tiered offset only if they can
    /// use the storage.
    /// </summary>
    private async Task<IReadOnlyList<string>> FindTopicsWithoutTierAsync(
        List<TopicFacts> topics, List<TopicPartition> reachable, CancellationToken cancellation)
    {
        var tiered = topics.Where(topic => topic.Settings.GetValueOrDefault("remote.storage.enable") == "true")
            .Select(topic => topic.Topic.Name)
            .ToHashSet();
        var offsetSpecs = reachable.Where(partition => tiered.Contains(partition.Topic))
            .ToDictionary(partition => partition, _ => OffsetSpec.LatestTiered);
        if (offsetSpecs.Count == 0)
        {
            return [];
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(Timeout);
        try
        {
            var results =
                await _admin.ListOffsetsAsync(offsetSpecs, cancellation: deadline.Token).ConfigureAwait(false);
            var failed = results.Errors.Where(error => error.Value.Code == ErrorCode.OffsetNotAvailable)
                .Select(error => error.Key.Topic);
            return [.. failed.Distinct().Order(StringComparer.Ordinal)];
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return [.. tiered.Order(StringComparer.Ordinal)];
        }
    }

    /// <summary>
    /// Reads the groups. A failure is returned and not thrown: the coordinators may be the problem, and the other facts
    /// are still needed.
    /// </summary>
    private async Task<(IReadOnlyList<GroupFacts> Groups, string? Problem)> ReadGroupsAsync(
        LagLimits limits, CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(Timeout);
        try
        {
            var groups = (await _admin.ListGroupsAsync(cancellation: deadline.Token).ConfigureAwait(false))
                .Select(group => group.Id)
                .ToList();
            var lags = (await client.LagOfGroupsAsync(groups, cancellation: deadline.Token).ConfigureAwait(false))
                .Values.ToList();
            var behind = lags.FindAll(lag => lag.Records > 0);
            var described = (await _admin.DescribeGroupsAsync(
                behind.ConvertAll(lag => lag.Group), cancellation: deadline.Token).ConfigureAwait(false))
                .Values;
            var lagsWithTimes = limits.Age is { } age
                ? await FindLagsOlderThanAsync(behind, DateTimeOffset.UtcNow - age, cancellation).ConfigureAwait(false)
                : [];
            var all = lagsWithTimes.UnionBy(lags, lag => lag.Group).OrderBy(lag => lag.Group, StringComparer.Ordinal);
            return ([.. all.Select(lag => new GroupFacts(described.GetValueOrDefault(lag.Group)?.Members.Count, lag))],
                null);
        }
        catch (Exception e)
            when (e is ClientException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return ([],
                e is ClientException
                    ? e.Message
                    : $"their coordinators have not responded within {Timeout.TotalSeconds} s.");
        }
    }

    /// <summary>
    /// Finds the groups that may have unread records from before a time, with the times of their first unread records.
    /// </summary>
    /// <remarks>
    /// A single offset lookup by timestamp rules out the groups that keep up. For the other groups the records must be
    /// read, because an apparent lag may consist only of a transaction marker.
    /// </remarks>
    private async Task<IReadOnlyList<GroupLag>> FindLagsOlderThanAsync(
        List<GroupLag> lags, DateTimeOffset time, CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(Timeout);
        try
        {
            var unread = lags.SelectMany(lag => lag.Partitions)
                .Where(lag => lag.Records > 0)
                .Select(lag => lag.Partition)
                .ToHashSet();
            var offsetsAtTime = await PartitionOffsets.FindAsync(client, unread, OffsetSpec.At(time), deadline.Token)
                .ConfigureAwait(false);
            bool IsOld(PartitionLag lag) =>
                lag.Records > 0 && lag.Committed < offsetsAtTime.GetValueOrDefault(lag.Partition, long.MaxValue);

            var oldLags = lags.Where(lag => lag.Partitions.Any(IsOld))
                .OrderByDescending(lag => lag.Records)
                .Take(MaxGroupsWithTimeLag)
                .ToList();
            var lagsToRead = oldLags.ConvertAll(lag => new GroupLag(lag.Group, [.. lag.Partitions.Where(IsOld)]));
            var timedLags =
                await UnreadRecords.FindTimesAsync(client, lagsToRead, deadline.Token).ConfigureAwait(false);
            return [.. oldLags.Zip(timedLags, MergeTimes)];
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            // Leave the time lags unknown. Whatever slows the brokers down is reported by another check.
            return [];
        }

        static GroupLag MergeTimes(GroupLag lag, GroupLag timed) =>
            new(lag.Group, [.. timed.Partitions.UnionBy(lag.Partitions, partitionLag => partitionLag.Partition)]);
    }

    /// <summary>
    /// The version ranges of all APIs that a broker supports. They distinguish brokers of different releases.
    /// </summary>
    /// <returns>Null where the broker cannot be reached from here.</returns>
    private static async Task<string?> ReadApiVersionsAsync(
        TcpTransport transport, BrokerDescription broker, CancellationToken cancellation)
    {
        try
        {
            await using var connection = await transport.ConnectAsync(
                broker.Host, broker.Port, "milena-doctor", Timeout, cancellation)
                .ConfigureAwait(false);
            using var response = await connection.AskAsync<ApiVersionsResponse>(
                ApiKey.ApiVersions, BrokerVersions.Request(), Timeout, cancellation)
                .ConfigureAwait(false);
            return string.Join(
                ' ',
                response.Message.ApiKeys.OrderBy(api => api.ApiKey)
                    .Select(api => $"{api.ApiKey}:{api.MinVersion}-{api.MaxVersion}"));
        }
        catch (Exception e) when (e is IOException or TimeoutException or InvalidDataException)
        {
            return null;
        }
    }
}
