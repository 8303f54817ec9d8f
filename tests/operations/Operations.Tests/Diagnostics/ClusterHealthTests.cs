using Milena.Cli.Diagnostics;
using Milena.Client;
using Milena.Compatibility.Tests.Differential;
using Milena.Operations.Diagnostics;
using Milena.Operations.Groups;
using Milena.Operations.Tests.Cli;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class ClusterHealthTests
{
    private static readonly DirectoryFacts Disk = new("/a")
    {
        Replicas = [new(new("my-topic", 0), 1, 0, IsFuture: false)],
    };
    private static readonly NodeReport Report = new() { QuorumLeader = 2 };
    private static readonly BrokerFacts First = new(1) { Directories = [Disk], Report = Report };
    private static readonly BrokerFacts Silent = new(1) { IsSilent = true };

    /// <summary>Each fault with the expected states of broker 1, its directory, broker 2 and the topic.</summary>
    private static readonly (Facts Facts, string States)[] Faults =
    [
        (CreateFacts(First) with { QuorumLeader = -1 }, "no quorum; ok; no quorum; unknown"),
        (CreateFacts(First with { Report = new() { QuorumLeader = -1 } }), "no quorum; ok; unknown; unknown"),
        (CreateFacts(Silent), "silent; unknown; ok; unknown"),
        (CreateFacts(Silent) with { QuorumLeader = null }, "silent; unknown; unknown; unknown"),
        (CreateFacts(new(1, IsFenced: true), leader: 2, inSync: [2]), "silent; unknown; ok; 1 lack replicas"),
        (CreateFacts(First, inSync: [1]), "ok; ok; out of sync; 1 lack replicas"),
        (CreateFacts(First with { Directories = [new("/a", HasFailed: true)] }, leader: null),
            "failed directories; KafkaStorageError; ok; 1 without leader"),
        (CreateFacts(First with { Report = Report with { FullDirectories = ["/a"] } }),
            "disk full; disk full; ok; 1 disk full"),
        (CreateFacts(First with { Report = Report with { FullDirectories = ["/a"] } }, leader: 2),
            "disk full; disk full; ok; ok"),
        (CreateFacts(First with { Report = Report with { Damage = [new("my-topic-0", 0, 1, "", false, true)] } }),
            "damaged; damaged; ok; 1 damaged"),
    ];

    [Fact]
    public void Each_fault_has_an_alert_and_shows_in_the_states_of_what_it_affects() => Assert.All(Faults, fault =>
    {
        Assert.Equal(fault.States, DescribeStates(fault.Facts));
        Assert.False(new ClusterHealth(fault.Facts).IsHealthy);
        Assert.NotEmpty(Checks.Health.SelectMany(check => check.Check(fault.Facts)));
    });

    [Fact]
    public void Every_check_behind_the_states_names_what_it_affects() => Assert.All(Checks.States, check =>
    {
        var findings = Faults.SelectMany(fault => check.Check(fault.Facts)).ToList();
        Assert.NotEmpty(findings);
        Assert.All(findings, finding => Assert.NotEmpty(finding.Symptoms));
    });

    [Fact]
    public void What_was_not_read_is_unknown()
    {
        Assert.Equal("unknown; unknown; unknown; unknown", DescribeStates(new Facts()));
        Assert.False(new ClusterHealth(new Facts()).IsHealthy);
        Assert.Equal(
            "ok; unknown; ok; ok", DescribeStates(CreateFacts(First with { Report = null, AreDisksHidden = true })));
        Assert.Null(new GroupLag("g", [new(new("my-topic", 0), Committed: 5, End: null)]).KnownRecords);
    }

    [Fact]
    public void Brokers_that_respond_without_reports_or_a_quorum_to_show_are_healthy() =>
        Assert.Equal(
            "ok; ok; ok; ok",
            DescribeStates(
                CreateFacts(First) with { Brokers = [First with { Report = null }, new(2)], QuorumLeader = null }));

    [SkippableFact]
    public async Task Kafka_is_healthy_in_every_command()
    {
        Skip.IfNot(
            TestProfile.IsNightly && KafkaProcess.Libraries is not null, "Starts Kafka: nightly, with KAFKA_LIBS.");
        using var kafka = new KafkaProcess(KafkaProcess.LongSession);
        (await RunAsync("topic create orders")).Succeeded();
        await Wait.UntilAsync(
            () => RunAsync("topic list"), run => run.Output.Contains("orders", StringComparison.Ordinal));
        foreach (var view in StateViews.Commands.Where(view => view.Scope != Scope.Alerts))
        {
            Assert.Matches(@" ok\b|healthy +yes", (await RunAsync($"{view.Name} {view.Arguments}".Trim())).Succeeded());
        }

        Task<Run> RunAsync(string command) =>
            Run.OfAsync([.. command.Split(' '), "--server", $"127.0.0.1:{kafka.Port}"]);
    }

    private static string DescribeStates(Facts facts)
    {
        var health = new ClusterHealth(facts);
        return $"{HealthText.OfBroker(health.OfBroker(1))}; {HealthText.OfDirectory(health.OfDirectory(1, "/a"))}; "
            + $"{HealthText.OfBroker(health.OfBroker(2))}; {HealthText.OfTopic(health.OfTopic("my-topic"))}";
    }

    private static Facts CreateFacts(BrokerFacts first, int? leader = 1, int[]? inSync = null)
    {
        var topic = new TopicDescription(
            "my-topic", default, false, [new(0, leader, 0, [1, 2], inSync ?? [1, 2], [], null)], null);
        return new()
        {
            QuorumLeader = 2,
            Brokers = [first, new(2) { Report = Report }],
            Topics = [new(topic, new Dictionary<string, string>())],
        };
    }
}
