using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Commands;
using Milena.Connect.Modules;
using Milena.Model;
using Milena.Node;
using Milena.Operations.Modules.Mirrors;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Operations.Tests.Cli;

/// <summary>
/// Tests <c>mirror drill</c>, which reports what an immediate cutover would lose or repeat. Uses two single-node
/// clusters with Connect workers, one of which mirrors the other.
/// </summary>
[Trait("Set", "Full")]
public sealed class MirrorDrillCommandTests : IAsyncLifetime
{
    private const string Mirror = "first";

    private static readonly string[] WorkerArguments =
    [
        "--connect-listen", "127.0.0.1:0", "--set", "group.initial.rebalance.delay.ms=0", "--set",
        "offsets.topic.num.partitions=1",
        "--set", "connect.offset.flush.interval.ms=200", "--set", "connect.offset.storage.partitions=1",
        "--set", "connect.status.storage.partitions=1", "--set", "share.coordinator.state.topic.num.partitions=1",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-drill-").FullName;
    private InProcessCluster _source = null!;
    private InProcessCluster _target = null!;

    [Fact]
    public async Task A_drill_shows_what_connectors_would_lose_and_a_forced_switch_says_how_to_start_them()
    {
        await using var source = MilenaClient.Connect(_source.BootstrapServers);
        await source.SendAsync("lines", "key", "0");
        var input = Path.Combine(_folder, "input");
        await File.WriteAllLinesAsync(input, ["1"]);
        await CreateConnectorAsync("in", "FileStreamSource", input, "topic=lines");
        await CreateConnectorAsync("out", "FileStreamSink", Path.Combine(_folder, "output"), "topics=lines");
        var worker = $"{_source[1].AddressOf(ConnectModule.Port)}";
        (await RunAsync(
            "start", "--from", _source.BootstrapServers, "--topics", "lines", "--groups", "jobs", "--connectors",
            worker)).Succeeded();

        var drill = await WhenDrillShowsAsync("connector +out +lines +0 +- +2 +- +- +- +-$");
        Assert.Contains("What these sinks would lose or repeat is not known: out.", drill, StringComparison.Ordinal);
        Assert.DoesNotContain("Share groups", drill, StringComparison.Ordinal);

        (await RunAsync("change", "--set", "groups.readers=jobs")).Succeeded();

        // Pause the topic, so that the source gets three records ahead of the mirror.
        (await RunAsync("pause", "lines")).Succeeded();
        await File.AppendAllLinesAsync(input, ["2", "3", "4"]);
        (await source.Admin.AlterShareOffsetsAsync(
            "jobs", new Dictionary<TopicPartition, long> { [new("lines", 0)] = 1 })).ThrowIfFailed();
        (await RunAsync("change", "--groups", "*")).Succeeded();
        drill = await WhenDrillShowsAsync(
            "connector +out +lines +0 +5 +2 +- +- +2 +4$",
            "share group +jobs +lines +0 +1 +1 ",
            "connectors +in .*pending .*lines-0 up to offset 4");
        Assert.Matches("(?m)^records known to be missing +3$", drill);
        Assert.DoesNotContain("What these sinks", drill, StringComparison.Ordinal);
        Assert.Contains("Share groups also get the records again", drill, StringComparison.Ordinal);
        const string ReleaseCommands = "milena mirror failover NAME";
        Assert.Contains(ReleaseCommands, drill, StringComparison.Ordinal);
        Assert.DoesNotContain("Copied queries", drill, StringComparison.Ordinal);

        // Lose the source and force the cutover.
        await _source.StopAsync(1);
        var dryRun = await RunAsync("switch", "--all", "--now", "--dry-run");
        Assert.EndsWith("milena mirror drill first\n", dryRun.Succeeded(), StringComparison.Ordinal);
        Assert.Matches("(?m)^lines +0 +2 +3 +2 +4 ", dryRun.Output);
        var switched = await RunAsync("switch", "--all", "--now");
        Assert.Equal(ExitCodes.Success, switched.ExitCode);
        Assert.Contains(ReleaseCommands, switched.Errors, StringComparison.Ordinal);
        var status = (await RunAsync("status")).Output;
        Assert.Contains(ReleaseCommands, status, StringComparison.Ordinal);
        Assert.DoesNotContain("stop it at the source", status, StringComparison.Ordinal);
        var drillAfterCutover = await RunAsync("drill");
        Assert.Equal((ExitCodes.Failure, ""), (drillAfterCutover.ExitCode, drillAfterCutover.Output));

        (await RunAsync("pause")).Succeeded();
        (await RunAsync("pause", "lines")).Succeeded();
        Assert.Equal(
            """
            milena: No records flow while the mirror is paused: milena mirror resume first
            milena: No records of paused topics flow: milena mirror resume first lines

            """,
            (await RunAsync("back", "lines")).Errors);
    }

    public async Task InitializeAsync()
    {
        _source = await InProcessCluster.StartedAsync(NodeModules.All, 1, WorkerArguments);
        _target = await InProcessCluster.StartedAsync(NodeModules.All, 1, WorkerArguments);
    }

    public async Task DisposeAsync()
    {
        await _target.DisposeAsync();
        await _source.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task CreateConnectorAsync(string name, string type, string file, string topicSetting) =>
        (await Run.OfAsync(
        [
            "connect", "apply", name, "--worker", $"{_source[1].AddressOf(ConnectModule.Port)}", "--set",
            $"connector.class={type}",
            "--set", $"file={file}", "--set", topicSetting, "--set",
            "key.converter=org.apache.kafka.connect.storage.StringConverter",
            "--set", "value.converter=org.apache.kafka.connect.storage.StringConverter",
        ])).Succeeded();

    private async Task<Run> RunAsync(string command, params string[] arguments)
    {
        var run = await Run.OfAsync(["mirror", command, Mirror, .. arguments, "--server", _target.BootstrapServers]);
        await _target.WhenMetadataIsAppliedAsync();
        return run;
    }

    /// <summary>
    /// Repeats the drill after each synchronization of the connectors, until every pattern matches the start of a line.
    /// </summary>
    private Task<string> WhenDrillShowsAsync(params string[] patterns) => Wait.WhenAsync(
        () => _target[1].Context.Get<MirrorsService>().WhenRoundCompletesAsync(Mirror, "connectors", skipPause: false),
        async () => (await RunAsync("drill")).Output,
        output => patterns.All(pattern => Regex.IsMatch(output, $"(?m)^{pattern}")),
        output => output);
}
