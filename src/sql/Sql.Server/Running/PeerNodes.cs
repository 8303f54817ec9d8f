using System.Collections.Concurrent;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Entities;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Discovers the other nodes through the queries' consumer groups. Each node is a member of the group of every query
/// that it runs, and publishes its address there.
/// </summary>
/// <param name="self">The address of this node.</param>
internal sealed class PeerNodes(MilenaClient client, string self, SqlOptions options) : IDisposable
{
    /// <summary>The path that serves the errors of this node's failed queries to other nodes.</summary>
    public const string ErrorsPath = "/queryErrors";

    /// <summary>The path that serves this node's per-topic record counts to other nodes.</summary>
    public const string StatisticsPath = "/topicStatistics";

    /// <summary>The path that serves this node's dropped-record counts to other nodes.</summary>
    public const string DroppedPath = "/droppedRecords";

    public const string HeartbeatPath = "/heartbeat";
    public const string LagPath = "/lag";

    /// <summary>
    /// The Authorization scheme for requests between nodes. The caller sends the target node's secret, which the target
    /// publishes in the queries' consumer groups.
    /// </summary>
    public const string Scheme = "Node";

    private const int MaxResponseBytes = 1 << 20;

    private readonly HttpClient _http = HttpClientFactory.CreateClient(
        options.NodesHandler?.Invoke()
            ?? HttpClientFactory.CreateHandler(
                new HttpHandlerOptions { ConnectionLifetime = Timeout.InfiniteTimeSpan }),
        new HttpClientOptions { Timeout = options.NodeRequestTimeout, MaxResponseBytes = MaxResponseBytes });

    /// <summary>The secret of each node that requires one, by address.</summary>
    private readonly ConcurrentDictionary<string, string> _secrets = new();

    /// <summary>
    /// The nodes that ran a query earlier and still respond. They must be remembered because a node whose queries are
    /// all failed or paused belongs to no consumer group. The set is replaced as a whole and never modified.
    /// </summary>
    private IReadOnlySet<string> _rememberedNodes = new HashSet<string>();

    /// <summary>The partitions assigned to the other nodes, by node address and then by query ID.</summary>
    public IReadOnlyDictionary<string, IReadOnlyDictionary<string, IReadOnlyList<TopicPartition>>> PeerAssignments { get; private set; } =
        new Dictionary<string, IReadOnlyDictionary<string, IReadOnlyList<TopicPartition>>>();

    /// <summary>The partitions assigned to this node, by query ID.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<TopicPartition>> LocalAssignments { get; private set; } =
        new Dictionary<string, IReadOnlyList<TopicPartition>>();

    /// <summary>The errors of failed queries on other nodes, by node address and then by query ID.</summary>
    public IReadOnlyDictionary<string, IReadOnlyDictionary<string, QueryError>> Failures { get; private set; } =
        new Dictionary<string, IReadOnlyDictionary<string, QueryError>>();

    /// <summary>The dropped-record reports by query ID, with one dictionary for each node that responded.</summary>
    public IReadOnlyList<IReadOnlyDictionary<string, DropReport>> Dropped { get; private set; } = [];

    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task RefreshAsync(IReadOnlyList<Plan> queries, CancellationToken cancellation)
    {
        var groups = (await client.Admin.DescribeGroupsAsync(
            queries.Select(options.GroupOf), cancellation: cancellation)).Values;
        var memberships = from query in queries
                          where groups.ContainsKey(options.GroupOf(query))
                          from member in groups[options.GroupOf(query)].Members
                          let address = StoreSecretAndGetAddress(TaskAssignor.ReadSubscriptionInfo(member.UserData)?.Address)
                          where address is not null
                          select (address, query.Id, member.Partitions);
        // Each thread of a node is a separate group member, so merge the members by node address.
        var nodes = memberships.GroupBy(part => part.address).ToDictionary(
            node => node.Key,
            node => (IReadOnlyDictionary<string, IReadOnlyList<TopicPartition>>)node.GroupBy(part => part.Id)
                .ToDictionary(
                    query => query.Key,
                    query => (IReadOnlyList<TopicPartition>)[.. query.SelectMany(part => part.Partitions)]));
        LocalAssignments = nodes.Remove(self, out var own)
            ? own
            : new Dictionary<string, IReadOnlyList<TopicPartition>>();
        PeerAssignments = nodes;

        // A node that is missing from the group of a running query may have an error to report.
        var runningQueries = queries.Where(query => !query.IsPaused).Select(query => query.Id).ToList();
        bool RunsAllQueries(string node) =>
            nodes.TryGetValue(node, out var assignments) && runningQueries.TrueForAll(assignments.ContainsKey);

        var peers = nodes.Keys.Union(_rememberedNodes).ToList();
        var suspectPeers = peers.FindAll(node => !RunsAllQueries(node));
        var dropped = Task.WhenAll(
            peers.Select(node => GetAsync(node, DroppedPath, ErrorsJson.Default.Dropped, cancellation)));
        var responses = await Task.WhenAll(suspectPeers.Select(async node =>
            (Node: node,
                Errors: await GetAsync(
                    node, ErrorsPath, ErrorsJson.Default.IReadOnlyDictionaryStringQueryError, cancellation))));
        Failures = responses.Where(response => response.Errors is not null)
            .ToDictionary(response => response.Node, response => response.Errors!);
        _rememberedNodes = nodes.Keys.Union(Failures.Keys).ToHashSet();
        Dropped = [.. (await dropped).OfType<IReadOnlyDictionary<string, DropReport>>()];
    }

    /// <summary>Whether a node runs queries, or did so earlier and responded to the last request.</summary>
    public bool IsKnown(string node) => PeerAssignments.ContainsKey(node) || _rememberedNodes.Contains(node);

    /// <summary>
    /// Sends a heartbeat to all known nodes. Group membership is not enough, because a killed node stays a member for a
    /// while.
    /// </summary>
    /// <returns>The addresses of the nodes that respond.</returns>
    public async Task<IReadOnlySet<string>> HeartbeatAsync(CancellationToken cancellation)
    {
        var beat = new Heartbeat(self, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        var responses = await Task.WhenAll(
            PeerAssignments.Keys.Select(async node =>
                (Node: node,
                    IsAlive: await PostAsync(node, HeartbeatPath, beat, ReportJson.Default.Heartbeat, cancellation))));
        return responses.Where(response => response.IsAlive).Select(response => response.Node).ToHashSet();
    }

    /// <summary>Lists the other members of the queries' groups. A group in a rebalance shows none.</summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<IReadOnlyList<string>> ListMembersAsync(
        IReadOnlyList<Plan> queries, CancellationToken cancellation)
    {
        var groups =
            await client.Admin.DescribeGroupsAsync(queries.Select(options.GroupOf), cancellation: cancellation);
        var addresses = groups.Values.Values.SelectMany(group => group.Members)
            .Select(member => StoreSecretAndGetAddress(TaskAssignor.ReadSubscriptionInfo(member.UserData)?.Address));
        return [.. addresses.OfType<string>().Except([self])];
    }

    /// <summary>Sends this node's lag report to all known nodes.</summary>
    public Task ReportAsync(LagReport report, CancellationToken cancellation) =>
        ReportAsync(PeerAssignments.Keys, report, cancellation);

    public Task ReportAsync(IEnumerable<string> nodes, LagReport report, CancellationToken cancellation) =>
        Task.WhenAll(
            nodes.Select(node => PostAsync(node, LagPath, report, ReportJson.Default.LagReport, cancellation)));

    /// <summary>The <see cref="TopicStatistics"/> of the nodes that respond.</summary>
    public async Task<IEnumerable<IReadOnlyDictionary<string, IReadOnlyList<HostStatistic>>>> StatisticsAsync(
        CancellationToken cancellation) =>
        (await Task.WhenAll(
            _rememberedNodes.Select(
                node => GetAsync(node, StatisticsPath, ErrorsJson.Default.Statistics, cancellation))))
            .OfType<IReadOnlyDictionary<string, IReadOnlyList<HostStatistic>>>();

    public void Dispose() => _http.Dispose();

    private async Task<bool> PostAsync<T>(
        string node, string path, T body, JsonTypeInfo<T> type, CancellationToken cancellation)
    {
        try
        {
            using var request = CreateRequest(node, HttpMethod.Post, path);
            request.Content = JsonContent.Create(body, type);
            using var response = await _http.SendAsync(request, cancellation);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (IsUnreachable(e, cancellation))
        {
            return false;
        }
    }

    /// <returns>Null where the node does not respond.</returns>
    private async Task<T?> GetAsync<T>(string node, string path, JsonTypeInfo<T> type, CancellationToken cancellation)
        where T : class
    {
        try
        {
            using var request = CreateRequest(node, HttpMethod.Get, path);
            using var response = await _http.SendAsync(request, cancellation);
            return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync(type, cancellation);
        }
        catch (Exception e) when (IsUnreachable(e, cancellation))
        {
            return null;
        }
    }

    /// <param name="reported">
    /// What a node publishes in a group: its address, preceded by <c>secret@</c> if it requires a secret.
    /// </param>
    /// <returns>The address alone.</returns>
    private string? StoreSecretAndGetAddress(string? reported)
    {
        if (reported?.Split('@', 2) is not [var secret, var address])
        {
            return reported;
        }

        _secrets[address] = secret;
        return address;
    }

    /// <exception cref="UriFormatException">The address that the group member published is invalid.</exception>
    private HttpRequestMessage CreateRequest(string node, HttpMethod method, string path)
    {
        var request = new HttpRequestMessage(method, BuildNodeUri(node, path));
        if (_secrets.TryGetValue(node, out var secret))
        {
            request.Headers.TryAddWithoutValidation("Authorization", $"{Scheme} {secret}");
        }

        return request;
    }

    private Uri BuildNodeUri(string node, string path)
    {
        var scheme = options.HasTls ? "https" : "http";
        var address = new Uri($"{scheme}://{node}");
        if (address is not { UserInfo: "", PathAndQuery: "/", Fragment: "" })
        {
            throw new UriFormatException($"'{node}' is no host with a port.");
        }

        return new Uri(address, path);
    }

    /// <summary>Whether an error only means that the address does not respond, or does not belong to a node.</summary>
    private static bool IsUnreachable(Exception error, CancellationToken cancellation) =>
        error is HttpRequestException or JsonException or UriFormatException or InvalidOperationException
            || (error is OperationCanceledException && !cancellation.IsCancellationRequested);
}

/// <summary>
/// JSON serialization for the errors, dropped-record reports and topic statistics that nodes exchange.
/// </summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(IReadOnlyDictionary<string, QueryError>))]
[JsonSerializable(
    typeof(IReadOnlyDictionary<string, IReadOnlyList<HostStatistic>>), TypeInfoPropertyName = "Statistics")]
[JsonSerializable(typeof(IReadOnlyDictionary<string, DropReport>), TypeInfoPropertyName = "Dropped")]
internal sealed partial class ErrorsJson : JsonSerializerContext;
