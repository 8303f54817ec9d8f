using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Clusters;
using Milena.Operations.Groups;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Diagnostics;

/// <summary>Asks a cluster for everything that checks judge by. Nothing is changed.</summary>
/// <param name="security">That of the client: brokers are also reached one by one, since each speaks for its own program. Null for what changes while a cluster runs, and nothing else: a node asks for that again and again.</param>
public sealed class FactsReader(MilenaClient client, SecurityOptions? security)
{
    private const string Listeners = "listeners";

    /// <summary>Those settings of topics by which changes are judged.</summary>
    private static readonly string[] Needed = ["min.insync.replicas", "cleanup.policy", "remote.storage.enable"];

    /// <summary>How long one broker, or the quorum, may take before it counts as silent.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly AdminClient _admin = client.Admin;
    private readonly TcpCarrier? _carrier = security is null ? null : new(security);

    /// <exception cref="ClientException">The cluster does not answer, or refuses.</exception>
    public async Task<Facts> ReadAsync(MachineFacts? machine, CancellationToken cancellation = default)
    {
        var quorum = QuorumLeaderAsync(cancellation);
        var cluster = await _admin.DescribeClusterAsync(includeFenced: true, cancellation: cancellation).ConfigureAwait(false);
        var names = (await _admin.ListTopicsAsync(includeInternal: true, cancellation).ConfigureAwait(false)).Select(topic => topic.Name).ToList();
        // A topic that is deleted meanwhile is missing in the answers.
        var described = (await _admin.DescribeTopicsAsync(names, cancellation: cancellation).ConfigureAwait(false)).Values;
        var living = cluster.Brokers.Where(broker => !broker.IsFenced).Select(broker => broker.Id).ToList();
        var resources = described.Keys.Select(ConfigResource.Topic).Concat(security is null ? [] : living.Select(ConfigResource.Broker));
        var settings = (await _admin.DescribeConfigsAsync(resources, security is null ? Needed : null, cancellation: cancellation).ConfigureAwait(false)).Values;
        var told = SpecialAsync(living, cancellation);
        var topics = described.Values.Select(topic => new TopicFacts(topic, ValuesOf(settings.GetValueOrDefault(ConfigResource.Topic(topic.Name))))).ToList();
        var led = topics.SelectMany(topic => topic.Topic.Partitions.Where(partition => partition.Leader is not null).Select(partition => new TopicPartition(topic.Topic.Name, partition.Partition))).ToList();
        var tier = WithoutTierAsync(topics, led, cancellation);
        var numbers = await Numbers.AskAsync(_admin, led, living, null, cancellation).ConfigureAwait(false);
        var (withoutTier, special) = (await tier.ConfigureAwait(false), await told.ConfigureAwait(false));
        // Their old records cannot be looked up either.
        var growing = await GrowingAsync(topics, [.. led.Where(one => !withoutTier.Contains(one.Topic))], numbers, cancellation).ConfigureAwait(false);
        var (groups, problem) = await GroupsAsync(cancellation).ConfigureAwait(false);
        var versions = await Task.WhenAll(cluster.Brokers.Select(broker => broker.IsFenced || _carrier is null ? Task.FromResult<string?>(null) : VersionsAsync(_carrier, broker, cancellation))).ConfigureAwait(false);
        return new Facts
        {
            Machine = machine,
            QuorumLeader = await quorum.ConfigureAwait(false),
            Topics = topics,
            Groups = groups,
            GroupsProblem = problem,
            WithoutTier = withoutTier,
            Brokers =
            [
                .. cluster.Brokers.Zip(versions, (broker, spoken) => new BrokerFacts(broker.Id, broker.IsFenced, spoken)
                {
                    LeftTierStore = special.GetValueOrDefault(ConfigResource.Broker(broker.Id))?.GetValueOrDefault(LeftTierStore.Setting)?.Value,
                    Settings = SettingsOf(broker, settings.GetValueOrDefault(ConfigResource.Broker(broker.Id))),
                    Directories = [.. (numbers.Directories?.GetValueOrDefault(broker.Id) ?? []).Select(directory => new DirectoryFacts(
                        directory.Path,
                        directory.Error is not null,
                        directory.TotalBytes,
                        directory.UsableBytes,
                        growing is null ? null : directory.Replicas.Sum(replica => replica.SizeBytes * growing.GetValueOrDefault(replica.Partition)),
                        ReservedOf(special.GetValueOrDefault(ConfigResource.Broker(broker.Id)), directory.TotalBytes)))],
                }),
            ],
        };
    }

    private Dictionary<string, string> SettingsOf(BrokerDescription broker, IReadOnlyDictionary<string, ConfigEntry>? settings)
    {
        var values = ValuesOf(settings);
        if (security is not null && settings?.GetValueOrDefault(Listeners) is { IsDefault: true })
        {
            // The broker was told its address in another way. Clients get the one that counts, and this client knows whether it had to log in there.
            values[Listeners] = $"{(security.Sasl is not null ? "SASL_SSL" : security.Tls is not null ? "SSL" : "PLAINTEXT")}://{broker.Host}:{broker.Port}";
        }

        return values;
    }

    private static long? ReservedOf(IReadOnlyDictionary<string, ConfigEntry>? settings, long? totalBytes) =>
        totalBytes is { } total && long.TryParse(settings?.GetValueOrDefault(DiskReserve.Setting)?.Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var reserve)
            ? DiskReserve.Of(reserve, total)
            : null;

    private static Dictionary<string, string> ValuesOf(IReadOnlyDictionary<string, ConfigEntry>? settings) =>
        (settings?.Values ?? []).Where(setting => setting.Value is not null).ToDictionary(setting => setting.Name, setting => setting.Value!);

    /// <summary>The share of each partition that was written in the last hour.</summary>
    /// <returns>Without partitions that lose old records already: these stay as large as they are. Null where brokers did not tell.</returns>
    private async Task<Dictionary<TopicPartition, double>?> GrowingAsync(List<TopicFacts> topics, List<TopicPartition> led, Numbers numbers, CancellationToken cancellation)
    {
        if (numbers is not { First: { } first, End: { } end })
        {
            return null;
        }

        var compacted = topics.Where(topic => topic.Settings.GetValueOrDefault("cleanup.policy")?.Contains("compact", StringComparison.Ordinal) is true).Select(topic => topic.Topic.Name).ToHashSet();
        var growing = led.Where(one => !compacted.Contains(one.Topic) && first.GetValueOrDefault(one)?.Offset == 0 && end.GetValueOrDefault(one)?.Offset > 0).ToList();
        var hourAgo = OffsetSpec.At(DateTimeOffset.UtcNow.AddHours(-1));
        var then = await _admin.ListOffsetsAsync(growing.ToDictionary(one => one, _ => hourAgo), cancellation: cancellation).ConfigureAwait(false);
        return then.Values.Where(one => one.Value.Offset is not null).ToDictionary(one => one.Key, one => 1 - ((double)one.Value.Offset!.Value / end[one.Key].Offset!.Value));
    }

    /// <summary>Only brokers that have these settings tell them, and only by their names.</summary>
    /// <returns>Nothing where a broker does not answer: all else is told without them.</returns>
    private async Task<IReadOnlyDictionary<ConfigResource, IReadOnlyDictionary<string, ConfigEntry>>> SpecialAsync(List<int> living, CancellationToken cancellation)
    {
        using var within = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        within.CancelAfter(Patience);
        try
        {
            return (await _admin.DescribeConfigsAsync(living.Select(ConfigResource.Broker), [DiskReserve.Setting, LeftTierStore.Setting], cancellation: within.Token).ConfigureAwait(false)).Values;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return new Dictionary<ConfigResource, IReadOnlyDictionary<string, ConfigEntry>>();
        }
    }

    /// <summary>Brokers answer what their tiered storage has when they can use it.</summary>
    private async Task<IReadOnlyList<string>> WithoutTierAsync(List<TopicFacts> topics, List<TopicPartition> led, CancellationToken cancellation)
    {
        var tiered = topics.Where(topic => topic.Settings.GetValueOrDefault("remote.storage.enable") == "true").Select(topic => topic.Topic.Name).ToHashSet();
        var asked = led.Where(one => tiered.Contains(one.Topic)).ToDictionary(one => one, _ => OffsetSpec.LatestTiered);
        if (asked.Count == 0)
        {
            return [];
        }

        using var within = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        within.CancelAfter(Patience);
        try
        {
            var answers = await _admin.ListOffsetsAsync(asked, cancellation: within.Token).ConfigureAwait(false);
            return [.. answers.Errors.Where(one => one.Value.Code == ErrorCode.OffsetNotAvailable).Select(one => one.Key.Topic).Distinct()];
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return [.. tiered];
        }
    }

    /// <summary>Their coordinators may be what is wrong with a cluster: all else is told without them.</summary>
    private async Task<(IReadOnlyList<GroupFacts> Groups, string? Problem)> GroupsAsync(CancellationToken cancellation)
    {
        using var within = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        within.CancelAfter(Patience);
        try
        {
            var groups = (await _admin.ListGroupsAsync(cancellation: within.Token).ConfigureAwait(false)).Select(group => group.Id).ToList();
            var described = security is null ? null : (await _admin.DescribeGroupsAsync(groups, cancellation: within.Token).ConfigureAwait(false)).Values;
            var lags = await client.LagOfGroupsAsync(groups, cancellation: within.Token).ConfigureAwait(false);
            return ([.. lags.Values.Select(lag => new GroupFacts(described?.GetValueOrDefault(lag.Group)?.Members.Count, lag))], null);
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return ([], e is ClientException ? e.Message : $"their coordinators have not answered within {Patience.TotalSeconds} s.");
        }
    }

    /// <returns>-1 where there is none within <see cref="Patience"/>; null where the cluster does not tell this client.</returns>
    private async Task<int?> QuorumLeaderAsync(CancellationToken cancellation)
    {
        using var within = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        within.CancelAfter(Patience);
        try
        {
            return (await _admin.DescribeQuorumAsync(within.Token).ConfigureAwait(false)).Leader;
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnsupportedVersion or ErrorCode.ClusterAuthorizationFailed)
        {
            return null;
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return -1;
        }
    }

    /// <summary>All versions of all requests that a broker knows: programs of different versions differ in them.</summary>
    /// <returns>Null where the broker cannot be reached from here.</returns>
    private static async Task<string?> VersionsAsync(TcpCarrier carrier, BrokerDescription broker, CancellationToken cancellation)
    {
        try
        {
            await using var connection = await carrier.ConnectAsync(broker.Host, broker.Port, "milena-doctor", Patience, cancellation).ConfigureAwait(false);
            using var answer = await connection.AskAsync<ApiVersionsResponse>(ApiKey.ApiVersions, BrokerVersions.Question(), Patience, cancellation).ConfigureAwait(false);
            return string.Join(' ', answer.Message.ApiKeys.OrderBy(api => api.ApiKey).Select(api => $"{api.ApiKey}:{api.MinVersion}-{api.MaxVersion}"));
        }
        catch (Exception e) when (e is IOException or TimeoutException or InvalidDataException)
        {
            return null;
        }
    }
}
