using System.Globalization;
using Milena.Metadata.Quorum;
using Xunit.Abstractions;

namespace Milena.Broker.Tests.Simulation;

/// <summary>
/// Seeded runs of whole quorums under faults. PROFILE=nightly runs thousands; SEED=n runs one, with its trace.
/// </summary>
[Trait("Set", "Full")]
public sealed class QuorumSimulationTests(ITestOutputHelper output)
{
    private const int FaultsEndMs = 8_000;
    private const int HealWithinMs = 6_000;
    private const int TraceLines = 120;

    private static int Seeds => Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 3000 : 100;

    [Fact]
    public void Three_voters_keep_what_they_decided() =>
        RunSeeds(10_000, seed => new Scenario(seed, voters: 3, observers: 1));

    [Fact]
    public void Five_voters_keep_what_they_decided() =>
        RunSeeds(20_000, seed => new Scenario(seed, voters: 5, observers: 1));

    [Fact]
    public void Voters_come_and_go_and_nothing_is_lost() =>
        RunSeeds(30_000, seed => new Scenario(seed, voters: 3, observers: 3, changesVoters: true));

    [Fact]
    public void A_voter_of_three_that_loses_synced_records_helps_no_leader_that_lacks_them() =>
        RunSeeds(40_000, seed => new Scenario(seed, voters: 3, observers: 1, badDisks: 1));

    [Fact]
    public void Two_voters_of_five_that_lose_synced_records_help_no_leader_that_lacks_them() =>
        RunSeeds(50_000, seed => new Scenario(seed, voters: 5, observers: 0, badDisks: 2));

    [Fact]
    public void A_quorum_without_faults_keeps_its_leader()
    {
        var cluster = new SimulatedCluster(seed: 1, voters: 3, observers: 1);
        Assert.True(cluster.Run(5_000, () => cluster.CommittedOffset > 0), "no leader decided anything within 5 s");
        var epoch = cluster.Nodes.Max(node => node.Machine!.Epoch);
        var committed = cluster.CommittedOffset;
        cluster.Run(600_000);
        Assert.Equal(epoch, cluster.Nodes.Max(node => node.Machine!.Epoch));
        Assert.True(
            cluster.CommittedOffset > committed + 10_000,
            $"only {cluster.CommittedOffset - committed} offsets were decided in ten minutes");
    }

    private void RunSeeds(int firstSeed, Func<int, Scenario> scenario)
    {
        var selectedSeed = Environment.GetEnvironmentVariable("SEED") is { Length: > 0 } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : (int?)null;
        var steps = 0L;
        var committed = 0L;
        var elections = 0L;
        var snapshots = 0L;
        foreach (var seed in selectedSeed is { } number ? [number] : Enumerable.Range(firstSeed, Seeds))
        {
            var run = scenario(seed);
            try
            {
                run.Run();
            }
            catch (Exception failure) when (failure is not Xunit.Sdk.XunitException)
            {
                Assert.Fail($"Seed {seed}: {failure.Message}\n{RerunWithTrace(scenario(seed))}\n{failure.StackTrace}");
            }

            steps += run.Cluster.Steps;
            committed += run.Cluster.CommittedOffset;
            snapshots += run.Cluster.Nodes.Sum(node => node.SnapshotsInstalled);
            elections += run.Cluster.Nodes.Max(node => node.Machine!.Epoch);
        }

        output.WriteLine(
            $"{steps} steps, {committed} offsets decided, {elections} epochs, {snapshots} logs replaced by a snapshot");
        Assert.True(selectedSeed is not null || snapshots > 0, "no replica ever needed a snapshot");
    }

    private static string RerunWithTrace(Scenario scenario)
    {
        List<string> trace = [];
        var violation = Record.Exception(() => scenario.Run(trace));
        return string.Join('\n', trace.TakeLast(TraceLines).Append(violation?.Message ?? "(did not fail again)"));
    }

    /// <summary>Injects faults for a fixed time, then checks that the healed cluster commits again.</summary>
    private sealed class Scenario(int seed, int voters, int observers, bool changesVoters = false, int badDisks = 0)
    {
        public SimulatedCluster Cluster { get; private set; } = null!;

        public void Run(List<string>? trace = null)
        {
            Cluster = new SimulatedCluster(seed, voters, observers, trace);
            var faults = new Faults(Cluster, changesVoters, badDisks);
            Cluster.Run(FaultsEndMs);
            faults.Stop();
            var before = Cluster.Acknowledged.Count;
            var limitMs = HealWithinMs + GetElectionDelayMs();
            if (!Cluster.Run(FaultsEndMs + limitMs, () => Cluster.Acknowledged.Count > before))
            {
                throw new InvariantViolation(
                    "Liveness", $"nothing was decided within {limitMs} ms of the end of all faults");
            }

            Cluster.Run(Cluster.Clock.NowMs + HealWithinMs);
            CheckAllNodesCaughtUp();
        }

        /// <summary>
        /// After slow times, a voter extends both a pre-vote that finds no majority and its wait before the next one.
        /// </summary>
        private int GetElectionDelayMs() => 2 * Cluster.Nodes.Max(node => node.Machine!.TimeoutExtensionMs);

        private void CheckAllNodesCaughtUp()
        {
            foreach (var node in Cluster.Nodes)
            {
                if (node.Machine!.Log.Lost is not null)
                {
                    throw new InvariantViolation(
                        "Liveness", $"{node} is not repaired {HealWithinMs} ms after the end of all faults");
                }

                var behind = Cluster.CommittedOffset - node.Machine.HighWatermark;
                if (behind > 200)
                {
                    throw new InvariantViolation(
                        "Liveness", $"{node} is {behind} offsets behind {HealWithinMs} ms after the end of all faults");
                }
            }
        }
    }
}
