using System.Collections.Concurrent;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Commands;
using Milena.Connect.Modules;
using Milena.Model;
using Milena.Node;
using Milena.Operations.Modules;
using Milena.Operations.Modules.Consoles;
using Milena.Platform;
using Milena.Sql.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>Causes each kind of failure on a real node, and verifies that all health views agree.</summary>
[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed partial class HealthStatusTests(ConsoleFixture browser) : IDisposable
{
    private readonly TestCertificates _certificates = new();
    private readonly BrokenServers _servers = new();
    private readonly HttpClient _http = new();
    private readonly ConcurrentDictionary<string, string> _firing = [];
    private readonly TestSignal _alerted = new();
    private ServiceNode _node = null!;

    [SkippableFact]
    public async Task Commands_pages_probes_metrics_and_the_webhook_report_each_failure_identically()
    {
        await using var webhook = await MockHttpServer.StartAsync(ReceiveAlertAsync);
        await using var node = await StartAsync(webhook.Address);
        _node = node;
        var page = await browser.OpenAsync($"{node.Health}health/live");
        var client = node.Client;
        await client.SendAsync<string, string>("orders", "a", """{"v": 60.0}""");
        await client.SendAsync<string, string>("orders", "a", """{"v": 50.0}""");
        await using (var producer = client.CreateProducer(new ProducerOptions()))
        {
            await producer.SendAsync(
                "old", "a"u8.ToArray(), "news"u8.ToArray(), timestamp: DateTimeOffset.UtcNow.AddHours(-1));
        }

        // Two groups without members lag behind a record that is one hour old.
        foreach (var group in new[] { "billing", "connect-password" })
        {
            (await client.Admin.AlterGroupOffsetsAsync(
                group, new Dictionary<TopicPartition, long> { [new("old", 0)] = 0 })).ThrowIfFailed();
        }

        // Four connectors fail: two on an unreachable server, one on its password and one on its converter.
        string[] sink = ["topics=orders", "key.converter=StringConverter", "value.converter.schemas.enable=false"];
        await CreateConnectorAsync(
            "store",
            [
                .. sink,
                "connector.class=S3SinkConnector",
                "s3.bucket.name=orders",
                $"store.url=http://{_servers.Unreachable}",
                "flush.size=1",
                "aws.access.key.id=key",
                "aws.secret.access.key=secret",
                "format.class=io.confluent.connect.s3.format.json.JsonFormat",
            ]);
        await CreateConnectorAsync(
            "database",
            [
                "connector.class=JdbcSourceConnector",
                $"connection.url=jdbc:postgresql://{_servers.Unreachable}/shop?user=u",
            ]);
        await CreateConnectorAsync(
            "password",
            [
                .. sink,
                "connector.class=JdbcSinkConnector",
                $"connection.url=jdbc:postgresql://{_servers.Rejecting}/shop",
                "connection.user=shop",
                "connection.password=wrong",
                "auto.create=true",
            ]);
        await CreateConnectorAsync(
            "schema",
            [
                .. sink, "connector.class=FileStreamSinkConnector", $"file={Path.Combine(_certificates.Folder, "out")}",
                "value.converter=io.confluent.connect.avro.AvroConverter",
            ]);

        // Two queries fail: the sum overflows DECIMAL(3, 1), and the copy loses its source topic.
        await RunAsync(
            "sql", $"{node.Sql}", "-e",
            "SET 'auto.offset.reset'='earliest'; CREATE STREAM s (k STRING KEY, v DECIMAL(3, 1)) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON'); "
                + "CREATE TABLE sums AS SELECT k, SUM(v) AS s FROM s GROUP BY k; "
                + "CREATE STREAM gone (v INT) WITH (KAFKA_TOPIC='gone', VALUE_FORMAT='JSON', PARTITIONS=1); "
                + "CREATE STREAM copy AS SELECT * FROM gone;");
        await client.Admin.DeleteTopicAsync("gone");

        var certificateWarning = "warning: The certificate of the listener PLAINTEXT of broker 1 expires";
        var idleGroupWarning = "warning: The group billing has no members";
        await WaitUntilAllViewsShowAsync(
            page,
            "serious: The connector store is retrying since",
            "serious: The connector database is retrying since",
            "serious: The connector password has failed: .*password authentication failed",
            "serious: The connector schema has failed",
            "serious: The query CTAS_SUMS_. has failed",
            "serious: The query CSAS_COPY_. has failed",
            certificateWarning,
            idleGroupWarning);
        Assert.DoesNotContain("connect-password", await RunDoctorAsync());

        // A fixed fault disappears from every view. The full disk is tested last, because the broker then rejects the
        // connectors' records too.
        await RunAsync("connect", "delete", "store", "database", "password", "--yes", "--worker", $"{_node.Connect}");
        await RunAsync(
            "connect", "apply", "schema", "--set", "value.converter=StringConverter", "--worker", $"{_node.Connect}");
        await RunAsync("sql", $"{node.Sql}", "-e", "PAUSE ALL;");
        await Wait.UntilAsync(
            async () => (await _http.GetStringAsync($"{_node.Health}metrics"))
                .Contains("status=\"paused\"} 1", StringComparison.Ordinal),
            () => "the metrics call the query paused");
        await WaitUntilAllViewsShowAsync(
            page, certificateWarning, idleGroupWarning, "warning: The group connect-password has no members");
        (await client.Admin.DeleteGroupsAsync(["billing", "connect-password"])).ThrowIfFailed();
        await client.Admin.AlterConfigAsync(ConfigResource.Broker(1), DiskReserve.Setting, $"{1L << 60}");
        await WaitUntilAllViewsShowAsync(page, "serious: Broker 1 refuses records", certificateWarning);

        await page.Context.CloseAsync();
    }

    public void Dispose()
    {
        _servers.Dispose();
        _http.Dispose();
        _certificates.Dispose();
    }

    /// <summary>
    /// Sorts the findings, drops those about the machine's real disk, and masks the free space, which changes between
    /// reads.
    /// </summary>
    private static List<string> NormalizeFindings(IEnumerable<string> findings) =>
    [
        .. findings.Where(finding => !finding.Contains(": The volume of ", StringComparison.Ordinal))
            .Select(finding => FreeSpace().Replace(finding, "some MiB free"))
            .Order(StringComparer.Ordinal),
    ];

    private static async Task<string> RunAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        using var errors = new StringWriter();
        var exitCode = await new CommandList(NodeModules.All, "").RunAsync(arguments, new Terminal(output, errors));
        Assert.True(
            exitCode == 0 || (exitCode == 1 && $"{errors}".Length == 0), $"{string.Join(' ', arguments)}: {errors}");
        return output.ToString();
    }

    private static string[] Lines(string text) =>
        text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    [GeneratedRegex(@"\d+ MiB free")]
    private static partial Regex FreeSpace();

    // Matches an alert's severity sample, and looks ahead to the sample with the same ID for the problem and remedy.
    [GeneratedRegex(
        """alert\{id="(?<id>[^"]*)",danger="(?<danger>\w+)"\}(?=.*\{id="\k<id>",problem="(?<problem>[^\n]*)",remedy="(?<remedy>[^\n]*)"\})""",
        RegexOptions.Singleline)]
    private static partial Regex AlertMetric();

    private Task<ServiceNode> StartAsync(Uri webhook) => ServiceNode.StartAsync(
        [ConnectModule.Port, SqlModule.Port, ConsoleModule.Port],
        "listener.security.protocol.map=PLAINTEXT:SSL",
        "ssl.keystore.type=PEM",
        $"ssl.keystore.location={_certificates.IssueFile("node.pem", "CN=node", DateTimeOffset.UtcNow.AddYears(-1).AddDays(5))}",
        "ssl.truststore.type=PEM",
        $"ssl.truststore.location={_certificates.Authority}",
        $"milena.alerts.webhook.url={webhook}",
        "milena.alerts.interval-ms=500",
        "milena.alerts.hold-ms=0");

    private Task<string> RunDoctorAsync()
    {
        var settings = $"security.protocol=SSL\nssl.truststore.location={_certificates.Authority.Replace('\\', '/')}";
        return RunAsync(
            "doctor", "--server", _node.Address, "--config", _certificates.Write("client.properties", settings));
    }

    private async Task CreateConnectorAsync(string name, string[] settings)
    {
        var config = settings.Select(setting => setting.Split('=', 2)).GroupBy(items => items[0])
            .ToDictionary(group => group.Key, group => group.Last()[1]);
        using var response = await _http.PutAsJsonAsync($"{_node.Connect}connectors/{name}/config", config);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>
    /// Waits until exactly the findings in <paramref name="patterns"/> are active, and every view shows the same text.
    /// </summary>
    private async Task WaitUntilAllViewsShowAsync(IPage page, params string[] patterns)
    {
        // Only the webhook announces changes. The other views are polled.
        await _alerted.WhenAsync(
            () => Matches(NormalizeFindings(_firing.Values)),
            () => string.Join('\n', _firing.Values),
            string.Join("; ", patterns));
        var seen = "";
        await Wait.UntilAsync(
            async () =>
            {
                var ready = JsonNode.Parse(
                    await _http.GetStringAsync($"{_node.Health}health/ready"))!["warnings"]?.AsArray()
                    ?? [];
                var result = NormalizeFindings(ready.Select(node => (string)node!));
                seen = $"/health/ready:\n{string.Join('\n', result)}";
                if (!Matches(result))
                {
                    return false;
                }

                bool Agrees(string place, IEnumerable<string> findings, IEnumerable<string> expected)
                {
                    seen += $"\n{place}:\n{string.Join('\n', NormalizeFindings(findings))}";
                    return NormalizeFindings(findings).SequenceEqual(expected);
                }

                if (!Agrees("webhook", _firing.Values, result)
                    || !Agrees("metrics", await ReadMetricFindingsAsync(), result))
                {
                    return false;
                }

                var status = Lines(await RunAsync("connect", "status", "--worker", $"{_node.Connect}"));
                // Ignore the doctor command's additional findings about the machine and the setup.
                var doctor = Lines(await RunDoctorAsync())
                    .Where(line => !Regex.IsMatch(line, @"^(notice: |\w+: (A process may|The machine has))"));
                var alerts = await ReadPageFindingsAsync(page, "alerts");
                var overview = await ReadPageFindingsAsync(page, "");
                return Agrees(
                    "connect status",
                    status.Where(line => line.Contains(": ")),
                    result.Where(text => text.Contains("The connector")))
                    && Agrees("doctor", doctor, result)
                    && Agrees("alerts", alerts, result)
                    && Agrees("overview", overview, result.Intersect(NormalizeFindings(overview)))
                    && overview is [var worst, ..] && worst == alerts[0];
            },
            () => $"all places say {string.Join("; ", patterns)}\n{seen}");

        bool Matches(List<string> findings) =>
            findings.Count == patterns.Length
            && patterns.All(pattern => findings.Exists(finding => Regex.IsMatch(finding, $"^{pattern}")));
    }

    private async Task<List<string>> ReadMetricFindingsAsync() =>
    [
        .. AlertMetric().Matches(await _http.GetStringAsync($"{_node.Health}metrics"))
            .Select(
                match =>
                    Regex.Unescape($"{match.Groups["danger"]}: {match.Groups["problem"]} {match.Groups["remedy"]}")),
    ];

    private async Task<string[]> ReadPageFindingsAsync(IPage page, string path)
    {
        await page.GotoAsync($"{_node.Console}{path}");
        await page.WhenInteractiveAsync();
        await page.Locator(".finding").First.WaitForAsync();
        return await page.Locator(".finding").EvaluateAllAsync<string[]>(
            "cards => cards.map(card => ['small span', '.finding-problem', '.finding-remedy'].map(part => card.querySelector(part).textContent))"
                + ".map(([danger, problem, remedy]) => `${danger}: ${problem} ${remedy}`)");
    }

    private async Task ReceiveAlertAsync(HttpContext context)
    {
        var alert = (await JsonNode.ParseAsync(context.Request.Body))!;
        if ((string?)alert["status"] == "firing")
        {
            _firing[(string)alert["id"]!] = $"{alert["danger"]}: {alert["problem"]} {alert["remedy"]}";
        }
        else
        {
            _firing.TryRemove((string)alert["id"]!, out _);
        }

        _alerted.Notify();
    }
}
