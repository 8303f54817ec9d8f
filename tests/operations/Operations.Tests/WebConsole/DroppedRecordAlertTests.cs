using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Commands;
using Milena.Connect.Modules;
using Milena.Node;
using Milena.Operations.Modules;
using Milena.Operations.Modules.Consoles;
using Milena.Operations.Tests.Cli;
using Milena.Sql.Modules;
using Milena.Support;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>A producer writes <c>"130 g"</c> where a query and a connector need a number.</summary>
[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class DroppedRecordAlertTests(ConsoleFixture browser) : IDisposable
{
    private const string QueryDropMessage = "has dropped 200 of 202 records within 15 min. "
        + "The last: topic parcels, partition 0, offset 201, field WEIGHT_G: its value cannot be read as INTEGER.";

    private readonly string _file = Path.GetTempFileName();
    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private readonly Recorded<string> _alerts = [];

    [SkippableFact]
    public async Task All_views_report_dropped_records_and_the_alert_resolves_when_the_drop_ratio_falls()
    {
        await using var webhook = await MockHttpServer.StartAsync(async context =>
        {
            var alert = (await JsonNode.ParseAsync(context.Request.Body))!;
            _alerts.Add($"{alert["status"]} {alert["id"]}");
        });
        await using var node = await ServiceNode.StartAsync(
            [ConnectModule.Port, SqlModule.Port, ConsoleModule.Port],
            $"milena.alerts.webhook.url={webhook.Address}",
            "milena.alerts.interval-ms=500",
            "milena.alerts.hold-ms=0");
        var page = await browser.OpenAsync($"{node.Health}health/live");
        await SendAsync(node, "1", 2);
        await SendAsync(node, "\"130 g\"", 200);
        var query = await StartReadersAsync(node);

        var doctor = "";
        await Wait.UntilAsync(
            async () =>
            {
                doctor = (await RunAsync("doctor", "--server", node.Address)).Output;
                return doctor.Contains(
                    $"serious: The query {query} {QueryDropMessage} Correct the producer", StringComparison.Ordinal)
                    && doctor.Contains(
                        "serious: The connector export has dropped 200 of 202 records", StringComparison.Ordinal);
            },
            () => doctor);
        await WhenAlertedAsync($"firing DroppedRecords query {query}");
        await WhenAlertedAsync("firing DroppedRecords connector export");
        await AssertCommandsShowDropsAsync(node, query);
        await AssertPagesShowDropsAsync(node, page);
        var metrics = "";
        await Wait.UntilAsync(
            async () =>
            {
                metrics = await _http.GetStringAsync($"{node.Health}metrics");
                return metrics.Contains(
                    $"milena_sql_dropped_records_total{{query=\"{query}\"}} 200", StringComparison.Ordinal)
                    && metrics.Contains(
                        "milena_connect_dropped_records_total{connector=\"export\"} 200", StringComparison.Ordinal);
            },
            () => metrics);

        // These valid records bring the ratio of dropped records below 1%.
        await SendAsync(node, "1", 20_000);

        await WhenAlertedAsync($"resolved DroppedRecords query {query}");
        await WhenAlertedAsync("resolved DroppedRecords connector export");
        await page.Context.CloseAsync();
    }

    public void Dispose()
    {
        _http.Dispose();
        File.Delete(_file);
    }

    private static async Task<Run> RunAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        using var errors = new StringWriter();
        var exitCode = await new CommandList(NodeModules.All, "").RunAsync(arguments, new Terminal(output, errors));
        return new Run(exitCode, output.ToString(), errors.ToString());
    }

    private static async Task SendAsync(ServiceNode node, string weight, int count) => await Task.WhenAll(
        Enumerable.Range(0, count)
            .Select(async _ => await node.Client.SendAsync("parcels", "a", $$"""{"weight_g":{{weight}}}""")));

    private static async Task AssertCommandsShowDropsAsync(ServiceNode node, string query)
    {
        var listed = await RunAsync("sql", $"{node.Sql}", "-e", "SHOW QUERIES;");
        Assert.Equal(ExitCodes.Success, listed.ExitCode);
        Assert.Contains($"Warning: {query}: 200 records were dropped.", listed.Errors, StringComparison.Ordinal);

        var pulled = await RunAsync("sql", $"{node.Sql}", "--output", "csv", "-e", "SELECT * FROM parcels;");
        Assert.Equal((ExitCodes.Failure, 3), (pulled.ExitCode, pulled.Lines.Count));
        Assert.Matches("^Warning: 200 records were dropped.*offset 201, field WEIGHT_G.*130 g", pulled.Errors);

        var status = await RunAsync("connect", "status", "export", "--worker", $"{node.Connect}");
        Assert.Contains(
            "200 records were dropped. The last: topic parcels, partition 0, offset 201",
            status.Output,
            StringComparison.Ordinal);
    }

    private static async Task AssertPagesShowDropsAsync(ServiceNode node, IPage page)
    {
        foreach (var (path, text) in new[]
        {
            ("", QueryDropMessage),
            ("connector?name=export", "200 records were"),
            ("sql", "200 records were"),
        })
        {
            await page.GotoAsync($"{node.Console}{path}");
            await Expect(page.GetByText(text).First).ToBeVisibleAsync();
        }

        var editor = await ConsoleFixture.WaitForSqlEditorAsync(page);
        await editor.FillAsync("SELECT * FROM parcels;");
        await editor.PressAsync("Control+Enter");
        await Expect(page.Locator(".sql-result").GetByText("200 records were dropped.")).ToBeVisibleAsync();
    }

    /// <returns>The query's id.</returns>
    private async Task<string> StartReadersAsync(ServiceNode node)
    {
        using var created = await _http.PutAsJsonAsync(
            $"{node.Connect}connectors/export/config", new Dictionary<string, string>
            {
                ["connector.class"] = "FileStreamSinkConnector",
                ["file"] = _file,
                ["topics"] = "parcels",
                ["errors.tolerance"] = "all",
                ["key.converter"] = "StringConverter",
                ["value.converter.schemas.enable"] = "false",
                ["transforms"] = "cast",
                ["transforms.cast.type"] = "Cast$Value",
                ["transforms.cast.spec"] = "weight_g:int32",
            });
        created.EnsureSuccessStatusCode();
        using var sql = new SqlClient(node.Sql.AbsoluteUri);
        var results = await sql.With("auto.offset.reset", "earliest").ExecuteAsync("""
            CREATE STREAM parcels (weight_g INT) WITH (KAFKA_TOPIC='parcels', VALUE_FORMAT='JSON');
            CREATE STREAM heavy AS SELECT * FROM parcels WHERE weight_g > 100;
            """);
        return results[^1].QueryId!;
    }

    private Task WhenAlertedAsync(string alert) => _alerts.WhenAsync(alerts => alerts.Contains(alert));
}
