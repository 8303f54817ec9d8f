using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Commands;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Operations.Tests.WebConsole;
using Milena.Platform;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>
/// Breaks real processes, reads all <see cref="StateViews"/>, carries out the alert's advice, and reads them again.
/// </summary>
[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class FaultStateTests(ConsoleFixture browser) : IDisposable
{
    private static readonly string[] Settings =
        [.. NodeProcess.SmallCoordinators, "--set", "milena.alerts.interval-ms=1000"];

    private readonly DirectoryInfo _disk = Directory.CreateTempSubdirectory("milena-disk-");

    [SkippableFact]
    public async Task Views_show_quorum_loss_and_a_leaderless_query_input()
    {
        using NodeProcess first = new(), second = new(), third = new();
        using var views = new StateViews(browser, first);
        NodeProcess[] nodes = [first, second, third];
        var addresses = Array.ConvertAll(nodes, _ => $"127.0.0.1:{FreePorts.InARow(2)}");
        var sql = $"127.0.0.1:{FreePorts.One()}";
        first.Variables["MILENA_SQL_LISTEN"] = sql;
        await StartAsync(1, 2, 3);
        await using var client = MilenaClient.Connect(first.Address);
        await views.UntilPrintedAsync("cluster quorum", "(?s)voter.*voter");
        await views.UntilPrintedAsync("status", @"healthy +yes\nbrokers +3");
        await client.Admin.CreateTopicAsync("orders", 3, 3);
        await views.UntilPrintedAsync("topic list", "orders .* ok");

        // Kill two of the three nodes, so that the quorum is lost.
        second.Kill();
        third.Kill();
        await Wait.UntilAsync(
            () => views.ProbeAsync("/health/safe-to-restart"),
            json => json.Contains("hears from no leader", StringComparison.Ordinal));
        var fault = new Dictionary<Scope, string>
        {
            [Scope.Alerts] = "The metadata quorum has no leader(?s:.*)Start nodes until a majority",
            [Scope.Status] = @"silent brokers +2,3(?s:.*)without leader +unknown",
            [Scope.Broker] = "no quorum",
            [Scope.Topic] = "unknown",
        };
        await views.WaitForFaultAsync(fault, withPages: TestProfile.IsNightly);
        await StartAsync(2, 3);
        await views.WaitForRecoveryAsync(fault);
        await client.SendAsync<string, string>("orders", "a", "taken again");

        // Kill the node that has the only replica of a query's input, then remove it as the alert advises.
        await StartQueriesAsync(client, new Uri($"http://{sql}"));
        third.Kill();
        await views.UntilPrintedAsync("topic list single", "1 without leader");
        await views.WaitForAlertAsync("The query CSAS_FAILS_. has failed");
        (await views.RunAsync(
            $"{ExtractCommand(await views.WaitForAlertAsync("Broker 3 does not respond to the controller"))} --yes")).Succeeded();
        await views.UntilPrintedAsync("status", @"brokers +2\nsilent brokers +-");

        Task StartAsync(params int[] ids) => Task.WhenAll(ids.Select(id => Task.Run(() => nodes[id - 1].Start(
            [
                .. Settings, "--node-id", $"{id}", "--cluster-listen", addresses[id - 1], "--join",
                string.Join(',', addresses),
            ]))));
    }

    [SkippableFact]
    [FollowsAdvice(typeof(RefusedRecords), typeof(FullDisks))]
    public async Task One_open_segment_fills_a_disk()
    {
        string[] mount =
            [
                "--user", "--map-root-user", "--mount", "sh", "-c",
                "mount -t tmpfs -o size=32m tmpfs \"$0\" && exec \"$@\"", _disk.FullName,
            ];
        Skip.If(
            !OperatingSystem.IsLinux() || ExternalProgram.Run("unshare", [.. mount, "true"]).ExitCode != 0,
            "Mounts are not permitted here.");
        using var node = new NodeProcess(_disk.FullName) { Launcher = ["unshare", .. mount] };
        using var views = new StateViews(browser, node);
        node.Start(
            [.. Settings, "--set", "log.segment.delete.delay.ms=0", "--set", "log.retention.check.interval.ms=500"]);
        await using var client = MilenaClient.Connect(node.Address);
        await client.SendAsync<string, string>("alphabetically-first", "a", "small");
        await using var producer = client.CreateProducer(new ProducerOptions());
        var value = new byte[1 << 19];
        new Random(1).NextBytes(value);
        for (var count = 0; count < 40; count++)
        {
            await producer.SendAsync("orders", "a"u8.ToArray(), value);
        }

        await client.Admin.AlterConfigAsync(ConfigResource.Broker(1), DiskReserve.Setting, $"{16 << 20}");
        var fault = CreatePatternsForAllScopes("Broker 1 refuses records", "full directories +1:", "disk full");
        await views.WaitForFaultAsync(fault);
        Assert.Equal(ExitCodes.Failure, (await views.RunAsync("status")).ExitCode);

        await using var alerts = new AlertWatch(node.Address);
        await alerts.WaitForAlertAsync<RefusedRecords>("milena topic empty");
        await alerts.WaitForAlertAsync<FullDisks>("milena topic empty");
        var alert = await views.WaitForAlertAsync(fault[Scope.Alerts]);
        var largest = (await views.RunAsync(ExtractCommand(alert))).Lines[1];
        Assert.Matches("^orders .* 20 MiB$", largest);
        (await views.RunAsync($"{Regex.Match(alert, "'milena (.*) TOPIC'").Groups[1]} {largest.Split(' ')[0]} --yes"))
            .Succeeded();
        await views.WaitForRecoveryAsync(fault);
        await alerts.AllClearedAsync();
        await producer.SendAsync("orders", "a"u8.ToArray(), value);
    }

    [SkippableFact]
    [FollowsAdvice(typeof(DamagedRecords))]
    public async Task A_segment_is_damaged()
    {
        Skip.IfNot(
            TestProfile.IsNightly, "Starts a node three times: nightly. ClusterHealthTests has the same states.");
        using var node = new NodeProcess();
        using var views = new StateViews(browser, node);
        node.Start(Settings);
        await using var client = MilenaClient.Connect(node.Address);
        await client.SendAsync<string, string>("orders", "a", "first");
        await client.SendAsync<string, string>("orders", "a", "second");
        node.Stop();
        var segment = Directory.GetFiles(Path.Combine(node.Data, "orders-0"), "*.log").Single();
        var copy = await File.ReadAllBytesAsync(segment);
        var damaged = copy.ToArray();
        damaged[RecordBatchHeader.Size + 2] ^= 1;
        await File.WriteAllBytesAsync(segment, damaged);
        node.Start(Settings);
        Assert.Equal(ExitCodes.Failure, (await views.RunAsync("consume orders --from earliest")).ExitCode);

        var fault = CreatePatternsForAllScopes(
            "Broker 1 cannot read the records of orders-0", "damaged partitions +1", "damaged");
        await views.WaitForFaultAsync(fault);
        await using var alerts = new AlertWatch(node.Address);
        await alerts.WaitForAlertAsync<DamagedRecords>("Stop the broker and put the segment's file back");
        node.Stop();
        await File.WriteAllBytesAsync(segment, copy);
        node.Start(Settings);
        await views.WaitForRecoveryAsync(fault);
        await alerts.AllClearedAsync();
        (await views.RunAsync("consume orders --from earliest")).Succeeded();
    }

    public void Dispose() => _disk.Delete(recursive: true);

    private static Dictionary<Scope, string> CreatePatternsForAllScopes(string alert, string status, string state) =>
        new()
        {
            [Scope.Alerts] = alert,
            [Scope.Status] = status,
            [Scope.Broker] = state,
            [Scope.Directory] = state,
            [Scope.Topic] = state,
        };

    /// <summary>The command with which an alert's advice ends.</summary>
    private static string ExtractCommand(string alert) => alert.Split(": milena ")[1];

    /// <summary>Starts a query whose input is only on broker 3, and one that fails.</summary>
    private static async Task StartQueriesAsync(MilenaClient client, Uri server)
    {
        (await client.Admin.CreateTopicsAsync([new NewTopic("single") { Replicas = [[3]] }, new NewTopic("gone")]))
            .ThrowIfFailed();
        using var http = new HttpClient { BaseAddress = server, Timeout = Wait.Timeout };
        using var sql = new SqlClient(http);
        await sql.ExecuteAsync("""
            CREATE STREAM single (v INT) WITH (KAFKA_TOPIC='single', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM gone (v INT) WITH (KAFKA_TOPIC='gone', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM waits AS SELECT * FROM single;
            CREATE STREAM fails AS SELECT * FROM gone;
            """);
        await Wait.UntilAsync(
            async () => (await sql.ExecuteAsync("SHOW QUERIES EXTENDED;"))[0].Json.ToString(),
            queries => queries.Contains("\"topic\":\"single\"", StringComparison.Ordinal));
        await client.Admin.DeleteTopicAsync("gone");
    }
}
