using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.SchemaRegistry;
using Milena.Schemas;
using Milena.Sql.Server;
using Milena.Sql.Server.Postgres;
using Milena.Sql.Server.Running;
using Milena.Support;
using Milena.Wire;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>A SQL server on a test's broker, and a client that speaks plain HTTP with it.</summary>
internal sealed partial class SqlInTest : IAsyncDisposable
{
    private readonly LocalRegistry _schemas = new();
    private readonly SqlServer _server;
    private readonly BrokerFixture _broker;

    private SqlInTest(BrokerFixture broker, MilenaClient client, SqlServer server)
    {
        _broker = broker;
        Client = client;
        _server = server;
        Http = new HttpClient { BaseAddress = server.Address, Timeout = Wait.Timeout };
    }

    /// <summary>Timeouts that tolerate a stalled test machine, and a short heartbeat for fast rebalances.</summary>
    public static SqlOptions Defaults { get; } = new()
    {
        ResponseTimeout = Wait.Timeout,
        NodeRequestTimeout = Wait.Timeout,
        Settings = new Dictionary<string, string> { ["ksql.streams.heartbeat.interval.ms"] = "300" },
    };

    /// <summary>Bypasses the SQL server, so that a test can prepare its input and check its output.</summary>
    public MilenaClient Client { get; }

    public HttpClient Http { get; }

    public ISchemaRegistry Schemas => _schemas;

    public Uri Address => _server.Address;

    /// <param name="service">The service ID. Servers with the same ID share their statements.</param>
    /// <param name="transport">The transport to the broker, or null for an in-process connection.</param>
    /// <param name="onLookUp">Called before the server reads a schema.</param>
    /// <param name="clientOptions">The options of the client that uses <paramref name="transport"/>.</param>
    public static async Task<SqlInTest> StartAsync(
        BrokerFixture broker,
        string service,
        SqlOptions? options = null,
        ITransport? transport = null,
        Action? onLookUp = null,
        ILoggerFactory? logs = null,
        ClientOptions? clientOptions = null)
    {
        var server = await SqlServer.BindAsync(
            new IPEndPoint(IPAddress.Loopback, 0), (options ?? Defaults) with { ServiceId = service }, logs);
        var client = transport is null
            ? broker.CreateClient()
            : MilenaClient.Connect(transport, broker.BootstrapServers, clientOptions);
        var sql = new SqlInTest(broker, client, server);
        sql._schemas.Open(sql.Client);
        server.AcceptPostgresOverHttp();
        server.Open(sql.Client, onLookUp is null ? sql._schemas : new WatchedRegistry(sql._schemas, onLookUp));
        return sql;
    }

    public Task<SqlNode> NodeAsync() => _server.WaitForNodeAsync(CancellationToken.None);

    /// <returns>The port.</returns>
    public int ListenForPostgres() => _server.ListenForPostgres(new IPEndPoint(IPAddress.Loopback, 0)).Port;

    /// <summary>Runs statements, and asserts that they succeed.</summary>
    /// <returns>The response entities. Some statements do not produce one.</returns>
    public async Task<JsonArray> RunAsync(string statements, JsonObject? properties = null)
    {
        var response =
            await PostAsync("/ksql", new JsonObject { ["ksql"] = statements, ["streamsProperties"] = properties });
        Assert.True(response.Status == 200, response.Text);
        return response.Json.AsArray();
    }

    /// <summary>Runs statements, and asserts that they are refused.</summary>
    /// <returns>The body of the error.</returns>
    public async Task<JsonNode> AssertRejectedAsync(string statements, int code)
    {
        var response = await PostAsync("/ksql", new JsonObject { ["ksql"] = statements });
        Assert.Equal((code, code / 100), ((int?)response.Json["error_code"], response.Status));
        return response.Json;
    }

    /// <summary>Runs a query to completion, and asserts that it succeeds.</summary>
    /// <returns>The columns of each row, as JSON.</returns>
    public async Task<IReadOnlyList<string>> QueryAsync(string query)
    {
        var response = await PostAsync("/query", new JsonObject { ["ksql"] = query });
        Assert.True(response.Status == 200, response.Text);
        return [.. response.Json.AsArray().Select(part => part!["row"]?["columns"]?.ToJsonString()).OfType<string>()];
    }

    /// <summary>Completes when a query of one stream or table gives these rows.</summary>
    public Task WhenRowsAsync(string query, params string[] rows) =>
        WhenResultAsync(query, found => found.SequenceEqual(rows), string.Join(' ', rows));

    /// <summary>
    /// Waits until the query's result contains <paramref name="row"/>, and returns all rows. The row serves as a
    /// marker that all earlier records have been processed.
    /// </summary>
    public async Task<IReadOnlyList<string>> WhenHasRowAsync(string query, string row)
    {
        await WhenResultAsync(query, found => found.Contains(row), row);
        return await QueryAsync(query);
    }

    /// <summary>
    /// Rereads a value whenever this server, <paramref name="others"/> or the broker changes, until it is as expected.
    /// </summary>
    /// <remarks>
    /// Changes to statements, query states, groups, commits and topics trigger a read. New records do not.
    /// </remarks>
    public async Task<T> WhenAsync<T>(Func<Task<T>> read, Func<T, bool> isExpected, params SqlInTest[] others)
    {
        var nodes = await Task.WhenAll(others.Append(this).Select(sql => sql.NodeAsync()));
        return await Wait.WhenAsync(
            () => Task.WhenAny([_broker.NextChange(), .. nodes.Select(node => node.NextChange())]), read, isExpected);
    }

    /// <summary>Completes when all queries have processed and committed their input.</summary>
    /// <remarks>
    /// A server that stops during a rebalance may fail to commit, and its successor then counts records again.
    /// </remarks>
    public async Task WhenCommittedAsync()
    {
        var node = await NodeAsync();
        foreach (var plan in node.Engine.Queries)
        {
            var group = node.Options.GroupOf(plan);
            await WhenCommittedAsync(group, plan.Sources.Select(source => source.Topic));
            var repartitionTopics = (await Client.Admin.ListTopicsAsync()).Select(topic => topic.Name)
                .Where(
                    name => name.StartsWith($"{group}-", StringComparison.Ordinal)
                        && name.EndsWith("-repartition", StringComparison.Ordinal));
            await WhenCommittedAsync(group, repartitionTopics);
        }
    }

    /// <summary>Completes when a query's group has committed all records that the topics have now.</summary>
    public async Task WhenCommittedAsync(string group, params IEnumerable<string> topics)
    {
        foreach (var topic in topics)
        {
            var ends = (await Client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest))
                .Where(end => end.Value.Offset > 0)
                .ToList();
            await Wait.WhenAsync(
                _broker.NextChange,
                () => Client.Admin.ListGroupOffsetsAsync(group),
                committed => ends.TrueForAll(
                    end => committed.TryGetValue(new TopicPartition(topic, end.Key), out var position)
                        && position.Offset >= end.Value.Offset),
                expected: $"{group} has committed all of {topic}");
        }
    }

    /// <inheritdoc cref="SqlServer.AbortAsync"/>
    public Task AbortAsync() => _server.AbortAsync();

    public Task<Response> GetAsync(string path) => SendAsync(HttpMethod.Get, path, null);

    public Task<Response> PostAsync(string path, JsonNode body, string? accept = null) =>
        SendAsync(HttpMethod.Post, path, body.ToJsonString(), accept);

    public async Task<Response> SendAsync(HttpMethod method, string path, string? body, string? accept = null)
    {
        using var request = new HttpRequestMessage(method, path);
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/vnd.ksql.v1+json");
        if (accept is not null)
        {
            request.Headers.TryAddWithoutValidation("Accept", accept);
        }

        using var response = await Http.SendAsync(request);
        return new Response(
            (int)response.StatusCode,
            await response.Content.ReadAsStringAsync(),
            response.Content.Headers.ContentType?.MediaType);
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await _server.DisposeAsync();
        await _schemas.DisposeAsync();
        await Client.DisposeAsync();
    }

    [GeneratedRegex(@"FROM (\w+)")]
    private static partial Regex Source();

    /// <summary>Runs the query again whenever the topic that it reads has further records.</summary>
    private async Task WhenResultAsync(string query, Func<IReadOnlyList<string>, bool> isExpected, string expected)
    {
        var topic = (await NodeAsync()).Engine.Find(Source().Match(query).Groups[1].Value.ToUpperInvariant()).Topic;
        var options = new ConsumerOptions { ReadCommitted = true, MaxBatchRecords = 100_000 };
        await using var records = Client.CreateConsumer<byte[], byte[]>([topic], group: null, options);
        var timeout = Wait.Token();
        for (var rows = await QueryAsync(query); !isExpected(rows); rows = await QueryAsync(query))
        {
            try
            {
                await records.NextBatchAsync(timeout);
            }
            catch (OperationCanceledException)
            {
                throw new TimeoutException(
                    $"Not within {Wait.Timeout}: {query} gives {expected}\n{string.Join(' ', rows)}");
            }
        }
    }
}

internal sealed record Response(int Status, string Text, string? MediaType)
{
    public JsonNode Json => JsonNode.Parse(Text)!;
}
