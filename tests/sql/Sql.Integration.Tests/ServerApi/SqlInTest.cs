using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.SchemaRegistry;
using Milena.Schemas;
using Milena.Sql.Server;
using Milena.Sql.Server.Postgres;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>A SQL server on a test's broker, and a client that speaks plain HTTP with it.</summary>
internal sealed class SqlInTest : IAsyncDisposable
{
    private readonly LocalRegistry _schemas = new();
    private readonly SqlServer _server;

    private SqlInTest(MilenaClient client, SqlServer server)
    {
        (Client, _server) = (client, server);
        Http = new HttpClient { BaseAddress = server.Address, Timeout = Wait.Timeout };
    }

    /// <summary>For a machine that has much else to do.</summary>
    public static SqlOptions Patient { get; } = new() { ResponseTimeout = Wait.Timeout };

    /// <summary>The way around the server: the test looks there what SQL has done, and prepares what it is to find.</summary>
    public MilenaClient Client { get; }

    public HttpClient Http { get; }

    public ISchemaRegistry Schemas => _schemas;

    public Uri Address => _server.Address;

    /// <param name="service">Servers of one id run the same statements.</param>
    /// <param name="carrier">The server's way to the broker; null for one without sockets.</param>
    /// <param name="onLookUp">Called before the server reads a schema.</param>
    public static async Task<SqlInTest> StartAsync(
        MilenaTestBroker broker,
        string service,
        SqlOptions? options = null,
        ICarrier? carrier = null,
        Action? onLookUp = null,
        ILoggerFactory? logs = null)
    {
        var server = await SqlServer.BindAsync(new IPEndPoint(IPAddress.Loopback, 0), (options ?? Patient) with { ServiceId = service }, logs);
        var sql = new SqlInTest(carrier is null ? broker.CreateClient() : MilenaClient.Connect(carrier, broker.BootstrapServers), server);
        sql._schemas.Open(sql.Client);
        server.Open(sql.Client, onLookUp is null ? sql._schemas : new WatchedRegistry(sql._schemas, onLookUp));
        return sql;
    }

    /// <returns>The port.</returns>
    public int ListenForPostgres() => _server.ListenForPostgres(new IPEndPoint(IPAddress.Loopback, 0)).Port;

    /// <summary>Runs statements, and asserts that they succeed.</summary>
    /// <returns>An entity for each that has one.</returns>
    public async Task<JsonArray> RunAsync(string statements, JsonObject? properties = null)
    {
        var answer = await PostAsync("/ksql", new JsonObject { ["ksql"] = statements, ["streamsProperties"] = properties });
        Assert.True(answer.Status == 200, answer.Text);
        return answer.Json.AsArray();
    }

    /// <summary>Runs statements, and asserts that they are refused.</summary>
    /// <returns>The body of the error.</returns>
    public async Task<JsonNode> RefuseAsync(string statements, int code)
    {
        var answer = await PostAsync("/ksql", new JsonObject { ["ksql"] = statements });
        Assert.Equal((code, code / 100), ((int?)answer.Json["error_code"], answer.Status));
        return answer.Json;
    }

    /// <summary>Asks a query that ends.</summary>
    /// <returns>The columns of each row, as JSON.</returns>
    public async Task<IReadOnlyList<string>> AskAsync(string query)
    {
        var answer = await PostAsync("/query", new JsonObject { ["ksql"] = query });
        Assert.True(answer.Status == 200, answer.Text);
        return [.. answer.Json.AsArray().Select(part => part!["row"]?["columns"]?.ToJsonString()).OfType<string>()];
    }

    /// <summary>Asks until the answer is the expected one: queries that go on take their time.</summary>
    public Task AssertRowsAsync(string query, params string[] rows) => Wait.UntilAsync(
        () => AskAsync(query), found => found.SequenceEqual(rows), found => string.Join(' ', found), $"{query} gives {string.Join(' ', rows)}");

    /// <summary>Asks until the answer has a row, which shows that all records before that row's are processed.</summary>
    public async Task<IReadOnlyList<string>> AskUntilAsync(string query, string row)
    {
        await Wait.UntilAsync(async () => (await AskAsync(query)).Contains(row), expected: $"{query} has {row}");
        return await AskAsync(query);
    }

    public Task<Answer> GetAsync(string path) => SendAsync(HttpMethod.Get, path, null);

    public Task<Answer> PostAsync(string path, JsonNode body, string? accept = null) => SendAsync(HttpMethod.Post, path, body.ToJsonString(), accept);

    public async Task<Answer> SendAsync(HttpMethod method, string path, string? body, string? accept = null)
    {
        using var request = new HttpRequestMessage(method, path);
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/vnd.ksql.v1+json");
        if (accept is not null)
        {
            request.Headers.TryAddWithoutValidation("Accept", accept);
        }

        using var response = await Http.SendAsync(request);
        return new Answer((int)response.StatusCode, await response.Content.ReadAsStringAsync(), response.Content.Headers.ContentType?.MediaType);
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await _server.DisposeAsync();
        await _schemas.DisposeAsync();
        await Client.DisposeAsync();
    }
}

internal sealed record Answer(int Status, string Text, string? MediaType)
{
    public JsonNode Json => JsonNode.Parse(Text)!;
}
