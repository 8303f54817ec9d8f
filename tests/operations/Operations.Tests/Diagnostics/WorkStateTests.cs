using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Operations.Tests.WebConsole;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>
/// Stops nodes and checks every view of connectors, queries, groups and mirrors. Only node 1 runs Connect and SQL.
/// </summary>
[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class WorkStateTests(ConsoleFixture browser)
{
    internal static readonly (string Name, string Arguments, SubjectKind Kind)[] Commands =
    [
        ("connect status", "", SubjectKind.Connector),
        ("connect status", "copy", SubjectKind.Connector),
        ("sql", "-e 'SHOW QUERIES;'", SubjectKind.Query),
        ("sql", "-e 'SHOW QUERIES EXTENDED;'", SubjectKind.Query),
        ("sql", "-e 'DESCRIBE waits EXTENDED;'", SubjectKind.Query),
        ("group list", "", SubjectKind.Group),
        ("group describe", "billing", SubjectKind.Group),
        ("mirror list", "", SubjectKind.Mirror),
        ("mirror status", "", SubjectKind.Mirror),
    ];

    internal static readonly (string Route, string Query, SubjectKind Kind)[] Pages =
    [
        ("/connectors", "", SubjectKind.Connector),
        ("/connector", "?name=copy", SubjectKind.Connector),
        ("/sql", "", SubjectKind.Query),
        ("/flow", "", SubjectKind.Query),
        ("/groups", "", SubjectKind.Group),
        ("/group", "?id=billing", SubjectKind.Group),
        ("/mirrors", "", SubjectKind.Mirror),
    ];

    [SkippableFact]
    [FollowsAdvice(
        typeof(SilentBrokers),
        typeof(MissingReplicas),
        typeof(LeaderlessPartitions),
        typeof(QuorumWithoutLeader),
        typeof(SilentCoordinators),
        typeof(SilentServices))]
    public async Task Work_is_not_healthy_without_its_input_coordinator_quorum_or_node()
    {
        Skip.IfNot(TestProfile.IsNightly, "Starts four nodes, some several times: nightly.");
        using NodeProcess first = new(), second = new(), third = new();
        NodeProcess[] nodes = [first, second, third];
        var addresses = Array.ConvertAll(nodes, _ => $"127.0.0.1:{FreePorts.InARow(2)}");
        var console = $"127.0.0.1:{FreePorts.One()}";
        first.Variables["MILENA_CONSOLE_LISTEN"] = console;
        var commands = new NodeCommands(first);
        commands.AddServices();
        await StartAsync(1, 2, 3);
        await using var source = await ServiceNode.StartAsync([]);
        await using var alerts = new AlertWatch(string.Join(',', nodes.Select(node => node.Address)));
        await UntilAsync("cluster quorum", "(?s)voter.*voter");
        await UntilAsync("status", @"healthy +yes\nbrokers +3");
        await StartWorkAsync(first, commands, source);
        await UntilAsync("connect status", "sink +running");
        await UntilAsync("mirror list", "in sync");

        // Lose the only replica of the query's input, and then the quorum.
        third.Stop();
        await alerts.WaitForAlertAsync<SilentBrokers>("Start it");
        await alerts.WaitForAlertAsync<MissingReplicas>("Start the brokers that are away");
        await alerts.WaitForAlertAsync<LeaderlessPartitions>("Start the brokers that hold their replicas");
        await WaitForStateInAllViewsAsync("retrying", SubjectKind.Query);
        second.Kill();
        await alerts.WaitForAlertAsync<QuorumWithoutLeader>("Start nodes until a majority");
        await alerts.WaitForAlertAsync<SilentCoordinators>("Start the brokers that are away");
        await WaitForStateInAllViewsAsync(
            "unknown", SubjectKind.Connector, SubjectKind.Query, SubjectKind.Group, SubjectKind.Mirror);
        await StartAsync(2, 3);
        await alerts.WaitUntilClearedAsync();
        await UntilAsync("sql -e 'SHOW QUERIES;'", "RUNNING");
        await UntilAsync("connect status", "sink +running");

        // Lose the group coordinator. Without cordons, the controller would give its topic three replicas again.
        await commands.SucceedAsync("config set broker 1 'cordoned.log.dirs=*'");
        await commands.SucceedAsync("config set broker 3 'cordoned.log.dirs=*'");
        await WaitUntilOneBrokerTakesReplicasAsync(first);
        await commands.SucceedAsync($"partition reassign {TopicNames.ConsumerOffsets} --brokers 2 --replicas 1");
        await UntilAsync("topic list --internal", $"{TopicNames.ConsumerOffsets} +1 +1 ");
        second.Stop();
        await WaitForStateInAllViewsAsync("unknown", SubjectKind.Connector, SubjectKind.Query, SubjectKind.Group);
        await StartAsync(2);
        await commands.SucceedAsync("config reset broker 1 cordoned.log.dirs");
        await commands.SucceedAsync("config reset broker 3 cordoned.log.dirs");

        // Lose the node that runs Connect and SQL.
        first.Stop();
        await alerts.WaitForAlertAsync<SilentServices>("Start the node that serves them");
        await StartAsync(1);
        await alerts.AllClearedAsync();

        Task StartAsync(params int[] ids) => Task.WhenAll(ids.Select(id => Task.Run(() => nodes[id - 1].Start(
            "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=1", "--set",
            "default.replication.factor=3",
            "--node-id", $"{id}", "--cluster-listen", addresses[id - 1], "--join", string.Join(',', addresses)))));

        Task UntilAsync(string line, string pattern) =>
            Wait.UntilAsync(
                () => commands.RunAsync(line),
                run => Regex.IsMatch(run.Output + run.Errors, pattern),
                run => $"{line}: {run}",
                pattern);

        async Task WaitForStateInAllViewsAsync(string state, params SubjectKind[] kinds)
        {
            // The text must contain the state, and must not describe anything as running or stable.
            var pattern = $@"(?s)\A(?!.*(RUNNING(?! +NOTICES)|Running\b|Stable)).*(?i:{state})";
            Task[] reads =
            [
                .. Commands.Where(view => kinds.Contains(view.Kind))
                    .Select(view => UntilAsync($"{view.Name} {view.Arguments}", pattern)),
                ReadPagesAsync(
                    Pages.Where(view => kinds.Contains(view.Kind))
                        .Select(view => $"http://{console}{view.Route}{view.Query}"),
                    pattern),
            ];
            var errors = await Task.WhenAll(reads.Select(read => Record.ExceptionAsync(() => read)));
            Assert.True(errors.All(error => error is null), string.Join('\n', errors.Select(error => error?.Message)));
        }
    }

    private static async Task StartWorkAsync(NodeProcess node, NodeCommands commands, ServiceNode source)
    {
        await using var client = MilenaClient.Connect(node.Address);
        (await client.Admin.CreateTopicsAsync([new NewTopic("single") { Replicas = [[3]] }, new NewTopic("orders")]))
            .ThrowIfFailed();
        (await client.Admin.AlterGroupOffsetsAsync(
            "billing", new Dictionary<TopicPartition, long> { [new("orders", 0)] = 0 })).ThrowIfFailed();
        await source.Client.SendAsync<string, string>("far", "a", "copied");
        await commands.SucceedAsync($"mirror start west --from {source.Address} --topics far");
        await commands.SucceedAsync(
            $"connect apply copy --set connector.class=FileStreamSink --set topics=orders --set 'file={Path.Combine(node.Data, "orders.txt")}'");
        await commands.SucceedAsync("""
            sql -e "CREATE STREAM single (v INT) WITH (KAFKA_TOPIC='single', VALUE_FORMAT='JSON');
            CREATE STREAM waits WITH (REPLICAS=3) AS SELECT * FROM single;"
            """);
    }

    private static async Task WaitUntilOneBrokerTakesReplicasAsync(NodeProcess node)
    {
        await using var client = MilenaClient.Connect(node.Address);
        await Wait.UntilAsync(async () =>
        {
            var validation = await client.Admin.CreateTopicsAsync([new NewTopic("pair", 1, 2)], validateOnly: true);
            return validation.Errors.Values.Any(error => error.Code == ErrorCode.InvalidReplicationFactor);
        });
    }

    private async Task ReadPagesAsync(IEnumerable<string> addresses, string pattern)
    {
        var page = await browser.OpenAsync("about:blank");
        foreach (var address in addresses)
        {
            await page.GotoAsync(address);
            await Wait.UntilAsync(
                () => page.Locator("main").InnerTextAsync(),
                text => Regex.IsMatch(text, pattern),
                text => $"{address}: {text}");
        }

        await page.Context.CloseAsync();
    }
}
