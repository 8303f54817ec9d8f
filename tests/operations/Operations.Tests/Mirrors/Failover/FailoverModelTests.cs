using System.Collections.Concurrent;
using System.Globalization;
using Milena.Compatibility.Tests.Differential;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Operations.Tests.Mirrors.Failover;

/// <summary>
/// Applications of every kind move between real clusters, and are checked against <see cref="Invariants"/>.
/// </summary>
/// <remarks>
/// A seed reproduces the steps, but not the timing. Set the environment variable <c>SEED</c> to run one seed or a
/// range, or <c>PLAN</c> to run given steps.
/// </remarks>
[Trait("Set", "Full")]
public sealed class FailoverModelTests(ITestOutputHelper output)
{
    private const int NightlySeeds = 200;

    /// <summary>Runs can overlap because they spend most of their time waiting, especially for a lost source.</summary>
    private const int RunsAtOnce = 6;

    /// <summary>Minimal regression plans. See <see cref="Plan"/> and <see cref="StepKind"/> for the syntax.</summary>
    private static readonly string[] KnownPlans =
    [
        "group: Write plain orders 4; Run group; Switch; Back; Write plain orders 6; Run group; Sync; Force",
        "group: Write idempotent1 orders 4; Sync; LoseSource; Force; Write idempotent2 orders 8; Write idempotent1 orders 4",
        "count: Write plain orders 6; Switch; Stop; Mirror; Sync; LoseSource; Force",
        "sink: Lag orders 0; Write plain orders 6; Sync; LoseSource; Force",
        "share: Lag orders 0; Write plain orders 6; Run share; Sync; LoseSource; Join; Force",
        "filter: Lag filter-out 0; Write plain orders 6; Sync; LoseSource; Force",
        "copier: Lag copier-out 0; Write plain orders 6; Run copier; Sync; LoseSource; Force",
        "stock-group: Switch; Back; Write transactional1 stock 2; Write transactional2 stock 2; Abort transactional1; Sync; Compact; "
            + "Restart target; Finish",
        "repartition-group: Write plain by-key-repartition 4; Sync; Lag by-key-repartition 0; Write plain by-key-repartition 4; Purge",
        "schemas: Run schemas; Sync; Run schemas; LoseSource; Force; Stop",
        "group: Write transactional1 orders 2; Switch; Write transactional1 orders 2",
        "sink: AddPartition orders; AddPartition orders; AddPartition orders; Switch",
    ];

    [SkippableFact]
    public Task The_plans_of_known_faults_keep_the_invariants()
    {
        Skip.IfNot(TestProfile.IsNightly, "Starts two clusters for each plan.");
        return RunAsync(
            KnownPlans.Select((plan, index) => ($"Known plan {index + 1}", Plan.Parse(plan))), kafkaPort: null);
    }

    [SkippableFact]
    public Task Random_plans_keep_the_invariants_with_Milena_as_the_source()
    {
        Skip.IfNot(TestProfile.IsNightly, "Starts two clusters for each seed.");
        return RunAsync(SelectPlans(isSourceKafka: false), kafkaPort: null);
    }

    [SkippableFact]
    public async Task Random_plans_keep_the_invariants_with_Kafka_as_the_source()
    {
        Skip.IfNot(
            TestProfile.IsNightly && KafkaProcess.Libraries is not null, "Starts Kafka: nightly, with KAFKA_LIBS.");
        string[] oneReplica = ["transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1"];
        using var kafka = new KafkaProcess([.. MilenaSite.BrokerSettings, .. oneReplica, KafkaProcess.LongSession]);
        await RunAsync(SelectPlans(isSourceKafka: true), kafka.Port);
    }

    private static IEnumerable<(string Name, Plan Plan)> SelectPlans(bool isSourceKafka)
    {
        if (Environment.GetEnvironmentVariable("PLAN") is { Length: > 0 } plans)
        {
            return plans.Split('\n').Select(plan => ("PLAN", Plan.Parse(plan)));
        }

        var seeds = TestProfile.Seeds(usual: 1, NightlySeeds);
        if (Environment.GetEnvironmentVariable("SEED") is { Length: > 0 } range)
        {
            var bounds = Array.ConvertAll(range.Split('-'), bound => int.Parse(bound, CultureInfo.InvariantCulture));
            seeds = Enumerable.Range(bounds[0], bounds[^1] - bounds[0] + 1);
        }

        return seeds.Select(seed => ($"Seed {seed}", PlanGenerator.Generate(seed, isSourceKafka)));
    }

    private async Task RunAsync(IEnumerable<(string Name, Plan Plan)> runs, int? kafkaPort)
    {
        var failures = new ConcurrentQueue<string>();
        await Parallel.ForEachAsync(
            runs,
            new ParallelOptions { MaxDegreeOfParallelism = RunsAtOnce },
            async (run, _) =>
            {
                var violations = await Scenario.RunAsync(run.Plan, kafkaPort);
                output.WriteLine($"{run.Name} has {(violations.Count == 0 ? "passed" : "failed")}.");
                if (violations.Count > 0)
                {
                    failures.Enqueue(string.Join('\n', [$"{run.Name} fails: PLAN='{run.Plan}'", .. violations]));
                }
            });
        Assert.True(failures.IsEmpty, string.Join("\n\n", failures));
    }
}
