using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Milena.Http;
using Milena.Sql.Server.Entities;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Entities;

/// <summary>Tests connector statements against a fake Kafka Connect worker.</summary>
public sealed class ConnectorResponseTests : IAsyncLifetime
{
    private readonly Dictionary<string, JsonObject> _connectors = [];
    private HttpHost _worker = null!;
    private ConnectWorker _client = null!;
    private StatementHarness _harness = null!;

    public async Task InitializeAsync()
    {
        _worker = await HttpHost.StartAsync(
            new IPEndPoint(IPAddress.Loopback, 0),
            new HttpApi("connect", [], MapRoutes),
            Microsoft.Extensions.Logging.Abstractions.NullLoggerFactory.Instance);
        _client = new ConnectWorker(_worker.Address, Wait.Timeout);
        _harness = new StatementHarness(_client);
    }

    public async Task DisposeAsync()
    {
        _client.Dispose();
        await _worker.DisposeAsync();
    }

    [Fact]
    public async Task CREATE_CONNECTOR_masks_settings_in_the_statement_text_and_rejects_duplicates()
    {
        Assert.Equal(
            """{"@type":"connector_info","statementText":"CREATE SINK CONNECTOR `DW` WITH ('connector.class'='S3Connector', 'topics'='[string]', 'tasks.max'='[string]');","info":{"name":"DW","""
            + """ "config":{"connector.class":"S3Connector","topics":"widgets","tasks.max":"2","name":"DW"},"tasks":[{"connector":"DW","task":0}],"type":"sink"}}""".TrimStart(),
            await _harness.GetJsonAsync(
                "CREATE SINK CONNECTOR dw WITH ('connector.class' = 'S3Connector', 'topics' = 'widgets', 'tasks.max' = 2);"));

        const string duplicateTemplate = "CREATE SINK CONNECTOR {0}dw WITH ('connector.class' = 'S3Connector')";
        Assert.Equal(
            "Connector DW already exists",
            (await _harness.QueryAsync<WarningEntity>(
                duplicateTemplate.Replace("{0}", "IF NOT EXISTS ", StringComparison.Ordinal)))
                .Message);
        await AssertRejectedAsync(
            duplicateTemplate.Replace("{0}", "", StringComparison.Ordinal), 40900, "Connector DW already exists");
    }

    [Fact]
    public async Task Worker_errors_are_reported()
    {
        await AssertRejectedAsync(
            "CREATE SINK CONNECTOR dw WITH ('connector.class' = 'Nope')",
            40000,
            "Failed to create connector: There is no connector Nope.");
        await AssertRejectedAsync("DROP CONNECTOR dw", 40400, "Failed to drop connector: Connector DW not found");
        await AssertRejectedAsync(
            "DESCRIBE CONNECTOR dw", 40400, "Failed to query connector status: Connector DW not found");
        Assert.Equal(
            "The connector DW needs the property 'connector.class'. SHOW CONNECTOR PLUGINS lists what there is.",
            (await Assert.ThrowsAsync<SqlException>(
                () => _harness.GetEntityAsync("CREATE SINK CONNECTOR dw WITH ('topics' = 'a')"))).Message);
        Assert.Equal(
            "Connector 'DW' does not exist.",
            (await _harness.QueryAsync<WarningEntity>("DROP CONNECTOR IF EXISTS dw")).Message);
    }

    [Fact]
    public async Task List_describe_and_drop_connectors()
    {
        _harness.Run("CREATE STREAM widgets (a INT) WITH (KAFKA_TOPIC='widgets', VALUE_FORMAT='JSON', PARTITIONS=1);");
        await _harness.GetEntityAsync("CREATE SINK CONNECTOR `my sink/1` WITH ('connector.class' = 'S3Connector')");
        Assert.Equal(
            """{"@type":"connector_list","statementText":"SHOW CONNECTORS;","warnings":[],"connectors":[{"name":"my sink/1","type":"sink","className":"S3Connector","state":"RUNNING (1/1 tasks RUNNING)"}]}""",
            await _harness.GetJsonAsync("SHOW CONNECTORS"));
        Assert.Empty((await _harness.QueryAsync<ConnectorList>("SHOW SOURCE CONNECTORS")).Connectors);
        Assert.Single((await _harness.QueryAsync<ConnectorList>("SHOW SINK CONNECTORS")).Connectors);
        Assert.Equal(
            """{"@type":"connector_plugins_list","statementText":"SHOW CONNECTOR PLUGINS;","warnings":[],"connectorsPlugins":[{"className":"S3Connector","type":"sink","version":"1.0"}]}""",
            await _harness.GetJsonAsync("SHOW CONNECTOR PLUGINS"));

        var described = await _harness.QueryAsync<ConnectorDescription>("DESCRIBE CONNECTOR `my sink/1`");
        Assert.Equal(
            ("S3Connector", "RUNNING", "worker:8083"),
            (described.ConnectorClass, described.Status.Connector.State, described.Status.Tasks[0].WorkerId));
        Assert.Equal(["widgets"], described.Topics);
        Assert.Equal("WIDGETS", Assert.Single(described.Sources).Name);

        Assert.Equal(
            """{"@type":"drop_connector","statementText":"DROP CONNECTOR `my sink/1`;","connectorName":"my sink/1"}""",
            await _harness.GetJsonAsync("DROP CONNECTOR `my sink/1`"));
        Assert.Empty(_connectors);
    }

    [Fact]
    public async Task An_unreachable_worker_is_reported()
    {
        var address = new Uri($"http://127.0.0.1:{FreePorts.One()}");
        using var absent = new ConnectWorker(address, Wait.Timeout);
        var error = await Assert.ThrowsAsync<RejectedException>(
            () => new StatementHarness(absent).GetEntityAsync("SHOW CONNECTORS"));
        Assert.Equal(50300, error.ErrorCode);
        Assert.StartsWith(
            $"Failed to list connectors: Kafka Connect does not respond at {address}",
            error.Message,
            StringComparison.Ordinal);
    }

    private void MapRoutes(IEndpointRouteBuilder routes)
    {
        JsonObject Find(HttpContext context) =>
            _connectors.GetValueOrDefault(context.PathValue("name")!)
                ?? throw new RejectedException(404, $"Connector {context.PathValue("name")} not found");
        routes.MapGet(
            "/connectors",
            context =>
                RespondAsync(context, new JsonArray([.. _connectors.Keys.Select(name => JsonValue.Create(name))])));
        routes.MapPost("/connectors", async context =>
        {
            var request = (JsonObject)(await JsonNode.ParseAsync(context.Request.Body))!;
            var name = (string)request["name"]!;
            if ((string?)request["config"]!["connector.class"] == "Nope")
            {
                throw new RejectedException(400, "There is no connector Nope.");
            }

            request["tasks"] = new JsonArray(new JsonObject { ["connector"] = name, ["task"] = 0 });
            request["type"] = "sink";
            _connectors[name] = request;
            await RespondAsync(context, request, 201);
        });
        routes.MapGet("/connectors/{name}", context => RespondAsync(context, Find(context)));
        routes.MapDelete("/connectors/{name}", context =>
        {
            _connectors.Remove((string)Find(context)["name"]!);
            context.Response.StatusCode = 204;
            return Task.CompletedTask;
        });
        routes.MapGet("/connectors/{name}/status", context => RespondAsync(context, new JsonObject
        {
            ["name"] = (string)Find(context)["name"]!,
            ["connector"] = new JsonObject { ["state"] = "RUNNING", ["worker_id"] = "worker:8083" },
            ["tasks"] = new JsonArray(
                new JsonObject { ["id"] = 0, ["state"] = "RUNNING", ["worker_id"] = "worker:8083" }),
            ["type"] = "sink",
        }));
        routes.MapGet(
            "/connectors/{name}/topics",
            context =>
                RespondAsync(context,
                    new JsonObject
                    {
                        [(string)Find(context)["name"]!] = new JsonObject { ["topics"] = new JsonArray("widgets") },
                    }));
        routes.MapGet(
            "/connector-plugins",
            context => RespondAsync(
                context,
                new JsonArray(new JsonObject { ["class"] = "S3Connector", ["type"] = "sink", ["version"] = "1.0" })));
    }

    private static Task RespondAsync(HttpContext context, JsonNode json, int status = 200) =>
        context.WriteAsync(System.Text.Encoding.UTF8.GetBytes(json.ToJsonString()), status);

    private async Task AssertRejectedAsync(string statement, int code, string message)
    {
        var error = await Assert.ThrowsAsync<RejectedException>(() => _harness.GetEntityAsync(statement));
        Assert.Equal((code, message), (error.ErrorCode, error.Message));
    }
}
