using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Commands;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Tests.Mirrors;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

[Trait("Set", "Full")]
public sealed class MirrorCommandTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task The_mirror_commands_cover_the_whole_lifecycle_and_never_show_secrets()
    {
        const string Secret = "open-sesame";
        await using var source =
            await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["orders", "payments"] });
        await source.Client.SendAsync("orders", "key", "value");
        string[] start =
        [
            "mirror", "start", "old", "--from", source.BootstrapServers, "--topics", "orders,payments,paymnets",
            "--set", "switch.quiet.ms=1",
            "--set", $"ssl.key.password={Secret}", "--set", $"other.url=http://user:{Secret}@127.0.0.1",
        ];

        // A dry run warns of likely mistakes and creates nothing.
        var dryRun = await RunAsync([.. start, "--exclude-topics", @"tmp-*,old.*,a\d*", "--dry-run"]);
        Assert.Contains("It takes orders, payments.", dryRun.Output, StringComparison.Ordinal);
        Assert.Equal(
            """
            milena: No topic of the source is taken by: paymnets
            milena: In 'tmp-*' the * only repeats the character before it. For any characters, write 'tmp-.*'.
            milena: Unknown setting 'other.url'.

            """,
            dryRun.Errors);
        Assert.StartsWith(
            "There are no mirrors.", (await RunAsync("mirror", "list")).Succeeded(), StringComparison.Ordinal);

        // Start with a misspelled group name, which the status must point out.
        var offsets = new Dictionary<TopicPartition, CommittedOffset> { [new("orders", 0)] = new(1) };
        (await source.Client.Admin.AlterGroupOffsetsAsync("billing", offsets)).ThrowIfFailed();
        Assert.Equal(ExitCodes.Success, (await RunAsync([.. start, "--groups", "biling"])).ExitCode);
        Assert.Matches(
            "offsets are not copied: billing.",
            (await WaitForStatusContainingAsync(MirrorEvents.Groups, "billing")).Output);

        var status = await Wait.UntilAsync(
            () => RunAsync("mirror", "status", "old", "--settings", "--partitions"),
            run => Regex.Count(run.Output, "following +in sync") == 2
                && Regex.IsMatch(run.Output, "(?m)^health +in sync$"));
        using var json = JsonDocument.Parse(
            (await RunAsync("mirror", "status", "old", "--partitions", "--output", "json")).Succeeded());
        Assert.Equal("in step", json.RootElement.GetProperty("verdict").GetString());
        Assert.Equal("Topics: 2 in step.", json.RootElement.GetProperty("summary").GetString());
        Assert.DoesNotContain("in step", status.Output, StringComparison.Ordinal);
        Assert.True(json.RootElement.GetProperty("partitions")[0].TryGetProperty("secondsSinceAnswer", out _));
        Assert.Matches("(?m)^topics +paymnets +no +It matches no topic", status.Succeeded());
        Assert.Matches(@"(?m)^ssl.key.password +\(hidden\)$", status.Output);
        Assert.DoesNotContain(Secret, status.Output, StringComparison.Ordinal);

        // Paused topics can be drilled, but must be resumed before the cutover ("switch").
        (await RunAsync("mirror", "pause", "old", "orders,payments")).Succeeded();
        Assert.Equal(ExitCodes.Failure, (await RunAsync("mirror", "drill", "unknown")).ExitCode);
        Assert.Contains(
            "end of orders, payments is not known",
            (await RunAsync("mirror", "drill", "old")).Succeeded(),
            StringComparison.Ordinal);
        using var drill = JsonDocument.Parse(
            (await RunAsync("mirror", "drill", "old", "--output", "json")).Succeeded());
        Assert.Equal(
            ["orders", "payments"],
            drill.RootElement.GetProperty("partitions")
                .EnumerateArray()
                .Select(row => row.GetProperty("topic").GetString()));
        var rejected = await RunAsync("mirror", "switch", "old", "orders");
        Assert.Equal(
            (ExitCodes.Failure, true),
            (rejected.ExitCode, rejected.Errors.Contains("'orders' is paused", StringComparison.Ordinal)));
        (await RunAsync("mirror", "resume", "old", "orders", "payments")).Succeeded();
        using var switched = JsonDocument.Parse(
            (await RunAsync("mirror", "switch", "old", "orders", "--wait", "3m", "--output", "json")).Succeeded());
        Assert.Equal("[1]", switched.RootElement.GetProperty("offsets").GetRawText());

        // Fail back to the source, then cut over again.
        await Client.SendAsync("orders", "key", "for the source");
        Assert.Equal(
            "Would send the new records of orders to the source, and shut writers out here. Whether the source can take them is not checked.\n",
            (await RunAsync("mirror", "back", "old", "orders", "--finish", "--dry-run")).Succeeded());
        Assert.Equal(ExitCodes.Usage, (await RunAsync("mirror", "back", "old", "orders", "--set-aside")).ExitCode);
        var setAside = await RunAsync("mirror", "back", "old", "orders", "--set-aside", "--yes", "--wait", "3m");
        Assert.StartsWith("orders: The source had no extra records.", setAside.Output, StringComparison.Ordinal);
        Assert.Equal(
            "The source has all records of orders. Write there; this cluster follows. "
                + "A batch that a producer resends there may be stored twice.\n",
            (await RunAsync("mirror", "back", "old", "orders", "--finish", "--wait", "3m")).Succeeded());
        (await RunAsync("mirror", "back", "old", "--all", "--finish")).Succeeded();
        (await RunAsync("mirror", "switch", "old", "orders", "--wait", "3m")).Succeeded();

        // Stopping needs --delete-topics and --yes here, and warns of a producer that still writes to the source.
        Assert.Equal(ExitCodes.Failure, (await RunAsync("mirror", "stop", "old")).ExitCode);
        Assert.Equal(ExitCodes.Usage, (await RunAsync("mirror", "stop", "old", "--delete-topics")).ExitCode);
        await source.Client.SendAsync("orders", "key", "from a writer that was forgotten");
        Assert.Equal(
            ExitCodes.Failure, (await WaitForStatusContainingAsync(RoundKinds.Back, "another writer")).ExitCode);
        var stopped = await RunAsync("mirror", "stop", "old", "--delete-topics", "--yes");
        Assert.Equal("Stopped the mirror 'old', and deleted payments.\n", stopped.Output);
        Assert.Contains("the source has extra records", stopped.Errors, StringComparison.Ordinal);
        Assert.Equal(2, (await Client.SendAsync("orders", "key", "here")).Offset);

        Task<Run> WaitForStatusContainingAsync(string kind, string words) => Broker.WhenRoundsYieldAsync(
            "old",
            kind,
            () => RunAsync("mirror", "status", "old"),
            run => run.Output.Contains(words, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_failback_names_the_topics_of_applications_that_only_the_target_has()
    {
        await using var source = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["orders"] });
        await using var target = await MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            Topics = ["totals", "connect-offsets", "default_ksql_processing_log", "orders.set-aside-20270101-101307"],
        });
        await target.Client.Admin.StartMirrorAsync("old", TwoClusters.SettingsOf(source, "orders", ("groups", "*")));
        await target.WhenReportedAsync("old", RoundKinds.Topics, status => status.Topics.Count == 1);
        await target.Client.Admin.SwitchMirrorAsync("old", ["orders"], now: false, Wait.Timeout);

        var failback = await Run.OfAsync(["mirror", "back", "old", "--all", "--server", target.BootstrapServers]);

        Assert.Equal(
            "milena: Offsets of groups flow back, but results in unmirrored topics do not: totals.\n", failback.Errors);
    }

    [SkippableFact]
    public async Task Cutovers_and_failbacks_warn_of_results_and_state_that_stay()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts two more brokers.");
        await using var source =
            await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["a", "b", "c", "results"] });
        await using var target = await MilenaTestBroker.StartAsync();
        var copied = new Dictionary<TopicPartition, long> { [new("c", 0)] = 0 };
        (await source.Client.Admin.AlterGroupOffsetsAsync("_confluent-ksql-query_0", copied)).ThrowIfFailed();
        await RunMirrorAsync(
            "start", "--from", source.BootstrapServers, "--topics", "a,b,c", "--groups", "*",
            "--set", "switch.quiet.ms=1");
        await Wait.UntilAsync(() => target.Client.Admin.DescribeMirrorsAsync(), found => found[0].Topics.Count == 3);
        await target.RunRoundAsync("old", MirrorEvents.Groups);

        await RunMirrorAsync("switch", "b", "c", "--wait", "3m");
        var cutover = await RunMirrorAsync("switch", "a", "--now", "--wait", "3m");
        var offsets = new Dictionary<TopicPartition, long> { [new("b", 0)] = 0 };
        (await target.Client.Admin.AlterGroupOffsetsAsync("_confluent-ksql-query_1", offsets)).ThrowIfFailed();
        var failback = await RunMirrorAsync("back", "b", "c", "--finish", "--wait", "3m");

        Assert.Contains("without results in them: results.", cutover.Errors, StringComparison.Ordinal);
        Assert.Matches("queries that read b here.*RESUME id REBUILD;", failback.Output);
        Assert.NotEmpty(await target.Client.Admin.ListGroupOffsetsAsync("_confluent-ksql-query_0"));
        Assert.DoesNotContain("queries that read c here", failback.Output, StringComparison.Ordinal);

        Task<Run> RunMirrorAsync(string command, params string[] arguments) =>
            Run.OfAsync(["mirror", command, "old", .. arguments, "--server", target.BootstrapServers]);
    }
}
