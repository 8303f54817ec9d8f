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
    private static readonly BrokerFacts HealthyBroker = new(1) { Directories = [Disk], Report = Report };
    private static readonly BrokerFacts SilentBroker = new(1) { IsSilent = true };

    /// <summary>Each fault with the expected states of broker 1, its directory, broker 2 and the topic.</summary>
    private static readonly (Facts Facts, string States)[] Faults =
    [
        (CreateFacts(HealthyBroker) with { QuorumLeader = -1 }, "no quorum; ok; no quorum; unknown"),
        (CreateFacts(HealthyBroker with { Report = new() { QuorumLeader = -1 } }), "no quorum; ok; unknown; unknown"),
        (CreateFacts(HealthyBroker with { Report = Report with { Membership = new() { Voters = [new(3, null)] } } }),
            "ok; ok; ok; ok"),
        (CreateFacts(HealthyBroker with { Report = Report with { Membership = new() { ClaimedFrom = "host2:4054" } } }),
            "ok; ok; ok; ok"),
        (CreateFacts(SilentBroker), "silent; unknown; ok; unknown"),
        (CreateFacts(SilentBroker) with { QuorumLeader = null }, "silent; unknown; unknown; unknown"),
        (CreateFacts(new(1, IsFenced: true), leader: 2, inSync: [2]), "silent; unknown; ok; 1 lack replicas"),
        (CreateFacts(HealthyBroker, inSync: [1]), "ok; ok; out of sync; 1 lack replicas"),
        (CreateFacts(HealthyBroker with { Directories = [new("/a", HasFailed: true)] }, leader: null),
            "failed directories; KafkaStorageError; ok; 1 without leader"),
        (CreateFacts(HealthyBroker with { Report = Report with { FullDirectories = ["/a"] } }),
            "disk full; disk full; ok; 1 disk full"),
        (CreateFacts(HealthyBroker with { Report = Report with { FullDirectories = ["/a"] } }, leader: 2),
            "disk full; disk full; ok; ok"),
        (CreateFacts(
            HealthyBroker with { Report = Report with { Damage = [new("my-topic-0", 0, 1, "", false, true)] } }),
            "damaged; damaged; ok; 1 damaged"),
        (CreateFacts(HealthyBroker) with
        {
            Losses = new([new(Id: 1, new("my-topic", 0), new(Model.LossKind.Records, 0, 1, 1, 0, "a bad batch"))]),
        }, "ok; ok; ok; 1 damaged"),
    ];

    [Fact]
    public void Each_fault_raises_an_alert_and_changes_the_state_of_the_affected_resources() =>
        Assert.All(Faults, fault =>
        {
            Assert.Equal(fault.States, DescribeStates(fault.Facts));
            Assert.False(new ClusterHealth(fault.Facts).IsHealthy);
            Assert.NotEmpty(Checks.Health.SelectMany(check => check.Check(fault.Facts)));
        });

    [Fact]
    public void Every_state_check_reports_symptoms() => Assert.All(Checks.States, check =>
    {
        var findings = Faults.SelectMany(fault => check.Check(fault.Facts)).ToList();
        Assert.NotEmpty(findings);
        Assert.All(findings, finding => Assert.NotEmpty(finding.Symptoms));
    });

    [Fact]
    public void Missing_facts_give_the_state_unknown()
    {
        Assert.Equal("unknown; unknown; unknown; unknown", DescribeStates(new Facts()));
        Assert.False(new ClusterHealth(new Facts()).IsHealthy);
        Assert.Equal(
            "ok; unknown; ok; ok",
            DescribeStates(CreateFacts(HealthyBroker with { Report = null, AreDisksHidden = true })));
        Assert.Null(new GroupLag("g", [new(new("my-topic", 0), Committed: 5, End: null)]).KnownRecords);
    }

    [Fact]
    public void Responding_brokers_without_node_reports_or_quorum_information_are_healthy() =>
        Assert.Equal(
            "ok; ok; ok; ok",
            DescribeStates(
                CreateFacts(HealthyBroker) with
                {
                    Brokers = [HealthyBroker with { Report = null }, new(2)],
                    QuorumLeader = null,
                }));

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
