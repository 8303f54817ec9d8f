using Milena.Metadata.Image;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// A seeded simulation of the controller and the partition leaders. Four brokers receive metadata late, crash with or
/// without data loss, shut down cleanly, and get replicas reassigned, while <c>min.insync.replicas</c> changes.
/// </summary>
[Trait("Set", "Full")]
public sealed class EligibleLeaderModelTests
{
    private const int Steps = 1000;

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(150, 4000)];

    /// <summary>Checks the invariant EligibleReplicasHoldWhatIsCommitted.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Every_in_sync_or_eligible_replica_holds_all_committed_records(int seed)
    {
        var run = new EligibleLeadersRun(new Random(seed));
        for (var step = 0; step < Steps; step++)
        {
            run.Step();
            run.Check($"Seed {seed}, step {step}");
        }
    }

    [Fact]
    public void The_simulation_exercises_eligible_replicas_elections_and_commits()
    {
        var cleanElections = 0;
        var eligible = 0;
        var committed = 0;
        foreach (var seed in Enumerable.Range(1, 20))
        {
            var run = new EligibleLeadersRun(new Random(seed));
            for (var step = 0; step < Steps; step++)
            {
                run.Step();
                run.Check($"Seed {seed}, step {step}");
                eligible += run.Partition.EligibleLeaderReplicas.IsEmpty ? 0 : 1;
            }

            cleanElections = cleanElections + run.ElectionsOfEligible;
            committed = committed + run.EverCommitted;
        }

        Assert.True(cleanElections > 20, $"Only {cleanElections} eligible replicas were elected.");
        Assert.True(eligible > 500, $"Only after {eligible} steps a replica was eligible.");
        Assert.True(committed > 1000, $"Only {committed} records were committed.");
    }
}
