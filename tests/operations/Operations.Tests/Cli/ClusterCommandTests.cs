using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Milena.Client;
using Milena.Commands;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

/// <summary>Settings, brokers and partitions.</summary>
public sealed class ClusterCommandTests(ClusterCommandTests.ThreeNodes milena)
    : CommandTest(milena), IClassFixture<ClusterCommandTests.ThreeNodes>
{
    [Fact]
    public async Task Settings_are_shown_with_their_meaning_and_source()
    {
        var topic = NewName("kept");
        (await RunAsync("topic", "create", topic)).Succeeded();
        (await RunAsync("config", "set", "topic", topic, "retention.ms=60000")).Succeeded();
        var json = await RunAsync("config", "describe", "topic", topic, "retention.ms", "--output", "json");
        Assert.Matches(
            """^{"setting":"retention.ms","value":"60000","source":"topic","meaning":"How long records are kept: [^"]+"}\n$""",
            json.Succeeded());
        (await RunAsync("config", "reset", "topic", topic, "retention.ms")).Succeeded();
        var reset = await RunAsync("config", "describe", "topic", topic, "retention.ms");
        Assert.Matches(@"retention\.ms +604800000 +default ", reset.Succeeded());
        (await RunAsync("config", "set", "broker", "all", "log.retention.ms=70000")).Succeeded();
        var all = await RunAsync("config", "describe", "broker", "all");
        Assert.Matches(@"log\.retention\.ms +70000 +all brokers +How long records are kept: ", all.Succeeded());
        (await RunAsync("config", "reset", "broker", "all", "log.retention.ms")).Succeeded();
        var threads = await RunAsync("config", "set", "broker", "1", "num.io.threads=9");
        Assert.Contains("num.io.threads: No effect", threads.Succeeded(), StringComparison.Ordinal);
        (await RunAsync("config", "reset", "broker", "1", "num.io.threads")).Succeeded();
        var unknown = await RunAsync("config", "set", "topic", topic, "retention=1");
        Assert.Equal((ExitCodes.Failure, ""), (unknown.ExitCode, unknown.Output));
    }

    [Fact]
    public async Task The_cluster_tells_its_brokers_and_what_they_agree_on()
    {
        Assert.Contains(
            "\"healthy\":", (await RunAsync("status", "--output", "json")).Output, StringComparison.Ordinal);
        Assert.Equal(4, (await RunAsync("cluster", "brokers")).Lines.Count);
        var features = (await RunAsync("cluster", "features")).Succeeded();
        Assert.Contains("metadata.version", features);
        Assert.Matches(@"milena\.version +\d +0 +6 ", features);
        using var quorum = JsonDocument.Parse((await RunAsync("cluster", "quorum", "--output", "json")).Succeeded());
        Assert.Equal(3, quorum.RootElement.GetProperty("nodes").GetArrayLength());
        Assert.Equal(4, (await RunAsync("partition", "directories")).Lines.Count);
    }

    [Fact]
    public async Task A_change_of_nodes_shows_its_plan_first_and_changes_nothing_without_consent()
    {
        var topic = NewName("spread");
        (await RunAsync("topic", "create", topic, "--replicas", "3")).Succeeded();
        var plan = await RunAsync("cluster", "replace", "3", "4", "--dry-run");
        Assert.Matches(@"^1\. Start node 4 .* --join 127\.0\.0\.1:\d+", plan.Succeeded());
        Assert.Equal(ExitCodes.Usage, (await RunAsync("cluster", "replace", "3", "4")).ExitCode);
        var refused = await RunAsync("cluster", "remove", "3", "--yes");
        Assert.Equal((ExitCodes.Failure, ""), (refused.ExitCode, refused.Output));
        Assert.Contains("No other running node can take the replicas", refused.Errors, StringComparison.Ordinal);
        (await RunAsync("topic", "delete", topic, "--yes")).Succeeded();
    }

    [Fact]
    public async Task Subscriptions_to_client_metrics_are_settings()
    {
        (await RunAsync("config", "set", "client-metrics", "producers", "interval.ms=30000")).Succeeded();
        var described = await RunAsync("config", "describe", "client-metrics", "producers");
        Assert.Matches(@"interval\.ms +30000 ", described.Succeeded());
        (await RunAsync("config", "reset", "client-metrics", "producers", "interval.ms")).Succeeded();
    }

    [Fact]
    public async Task Partitions_are_shared_out_among_the_brokers_that_are_named()
    {
        var topic = NewName("moved");
        (await RunAsync("topic", "create", topic, "--partitions", "4", "--replicas", "1")).Succeeded();
        (await RunAsync("partition", "reassign", topic, "--brokers", "2,3", "--replicas", "2", "--wait")).Succeeded();
        var partitions = (await Client.Admin.DescribeTopicAsync(topic)).Partitions;
        Assert.All(partitions, partition => Assert.Equal([2, 3], partition.Replicas.Order()));
        Assert.Equal(2, partitions.Count(partition => partition.Replicas[0] == 2));
        (await RunAsync("partition", "elect", $"{topic}:0,1")).Succeeded();
        var missing = await RunAsync("partition", "elect", $"{topic}:4");
        Assert.Equal(
            (ExitCodes.Failure, $"milena: The topic '{topic}' has no partition 4: its last one is 3.\n"),
            (missing.ExitCode, missing.Errors));
    }

    [Fact]
    public async Task A_reassignment_leaves_out_cordoned_brokers_if_enough_others_remain()
    {
        var topic = NewName("cordoned");
        (await RunAsync("topic", "create", topic, "--partitions", "3", "--replicas", "3")).Succeeded();
        (await RunAsync("config", "set", "broker", "1", "cordoned.log.dirs=*")).Succeeded();
        try
        {
            await Wait.UntilAsync(
                async () => (await RunAsync("partition", "directories", "1")).Succeeded().Contains("cordoned"));
            (await RunAsync("partition", "reassign", topic, "--wait")).Succeeded();
            (await RunAsync("partition", "reassign", topic, "--replicas", "2", "--wait")).Succeeded();
            await Wait.UntilAsync(async () => (await Client.Admin.DescribeTopicAsync(topic)).Partitions
                .All(partition => partition.Replicas.Order().SequenceEqual([2, 3])));
        }
        finally
        {
            (await RunAsync("config", "reset", "broker", "1", "cordoned.log.dirs")).Succeeded();
        }

        // The other tests need the broker, and the controller learns of the reset a moment later.
        await Wait.UntilAsync(
            async () => (await RunAsync("topic", "create", NewName("after"), "--replicas", "3")).ExitCode == 0);
    }

    [Fact]
    public async Task The_doctor_tells_what_to_do()
    {
        var topic = NewName("strict");
        (await RunAsync("topic", "create", topic, "--replicas", "3", "--set", "min.insync.replicas=3")).Succeeded();
        var findings = (await RunAsync("doctor", "--json")).Lines.Select(line => JsonDocument.Parse(line).RootElement)
            .ToList();
        var strict = Assert.Single(
            findings,
            finding => finding.GetProperty("problem").GetString()!.Contains(topic, StringComparison.Ordinal));
        Assert.Equal("warning", strict.GetProperty("danger").GetString());
        Assert.Contains("milena config set topic", strict.GetProperty("remedy").GetString());
        (await RunAsync("topic", "delete", topic, "--yes")).Succeeded();
    }

    [Fact]
    public async Task The_doctor_looks_at_the_machine_where_no_broker_responds()
    {
        // Bound and not listening: connections are refused, and no other process gets the port.
        using var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var run = await Run.OfAsync(["doctor", "--server", $"{silent.LocalEndPoint}", "--data", Path.GetTempPath()]);
        Assert.Equal((ExitCodes.Unreachable, ""), (run.ExitCode, run.Errors));
        Assert.StartsWith(
            $"serious: The cluster at {silent.LocalEndPoint} cannot be looked at. No broker responds at {silent.LocalEndPoint}: ",
            run.Lines[0]);
    }

    public sealed class ThreeNodes() : MilenaFixture(new TestBrokerOptions
    {
        Nodes = 3,

        // No node fails here, so a pause of the machine must not look like a failure.
        Settings = new Dictionary<string, string> { ["broker.session.timeout.ms"] = "60000" },
    });
}
