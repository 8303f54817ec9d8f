using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Host.Modules;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Operations.Modules.Monitoring;
using Milena.Platform;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class ServiceReportTests
{
    private const string NightlyOnlyReason = "Starts a node: nightly.";

    [Fact]
    public void A_loss_is_reported_for_a_while_after_it_is_first_seen()
    {
        var time = new FakeTimeProvider();
        var count = 0L;
        var losses = new RecentLosses(() => [new LossyLog("processing log", () => count)], time);
        Assert.Empty(losses.Find());

        count = 3;
        time.Advance(TimeSpan.FromDays(1));
        Assert.Equal(3, losses.Find()["processing log"]);
        time.Advance(DropReport.Window);
        Assert.Empty(losses.Find());

        count = 4;
        Assert.Equal(4, losses.Find()["processing log"]);
    }

    [SkippableFact]
    [FollowsAdvice(typeof(LostLogEntries))]
    public async Task Lost_entries_of_the_processing_log_raise_an_alert()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        using var node = new NodeProcess();
        var commands = new NodeCommands(node);
        commands.AddServices();
        string[] settings = ["--set", "ksql.logging.processing.topic.name=errors"];
        node.Start(settings);
        await using var alerts = new AlertWatch(node.Address);
        await using var client = MilenaClient.Connect(node.Address);

        // The log's topic takes no entry.
        await commands.SucceedAsync("topic create errors --set max.message.bytes=70");
        await commands.SucceedAsync("""
            sql -e "CREATE STREAM orders (n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM copies AS SELECT * FROM orders;"
            """);
        await client.SendAsync<string, string>("orders", null, "no JSON");
        var finding = await alerts.WaitForAlertAsync<LostLogEntries>("processing log");
        await commands.SucceedAsync(NodeCommands.ExtractCommand(finding));

        // A restart spares the test the quarter of an hour after which the alerts end.
        node.Stop();
        node.Start(settings);
        await alerts.AllClearedAsync();
    }

    [SkippableFact]
    [FollowsAdvice(typeof(HeldStatements))]
    public async Task A_statement_of_a_later_release_raises_an_alert()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        using var node = new NodeProcess();
        var commands = new NodeCommands(node);
        commands.AddServices();
        node.Start();
        await using var alerts = new AlertWatch(node.Address);
        await using var client = MilenaClient.Connect(node.Address);
        await commands.SucceedAsync("sql -e 'SHOW STREAMS;'");

        const string Topic = "_confluent-ksql-default__command_topic";
        var plan = KeyValuePair.Create<string, byte[]?>("milena.plan", """{"change":"later"}"""u8.ToArray());
        await client.SendAsync(Topic, "later", """{"statement":"SHOW STREAMS;"}""", headers: [plan]);
        await alerts.WaitForAlertAsync<HeldStatements>("it needs a later release");

        // No release knows that statement, so its deletion stands in for the upgrade.
        await client.Admin.DeleteRecordsAsync(new TopicPartition(Topic, 0), 1);
        node.Stop();
        node.Start();
        await alerts.AllClearedAsync();
    }

    [SkippableFact]
    public async Task Status_warns_of_a_failed_connector()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        using var node = new NodeProcess();
        var commands = new NodeCommands(node);
        commands.AddServices();
        node.Start();
        await commands.SucceedAsync(
            "connect apply copy --set connector.class=FileStreamSink --set topics=orders "
                + $"--set 'file={Path.Combine(node.Data, "missing", "copy")}'");

        var run = await Wait.UntilAsync(
            () => commands.RunAsync("status"),
            run => run.Errors.Contains("The connector copy has failed", StringComparison.Ordinal));

        Assert.Equal(0, run.ExitCode);
    }
}
