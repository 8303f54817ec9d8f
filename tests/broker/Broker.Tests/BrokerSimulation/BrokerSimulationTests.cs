using Milena.Support;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Runs <see cref="SimulatorProgram"/>. The README beside this file explains it.</summary>
[Trait("Set", "Full")]
public sealed class BrokerSimulationTests
{
    /// <summary>The simulation has one thread, which gets a small share of a machine that runs other tests.</summary>
    private static readonly TimeSpan UsualTimeout = TimeSpan.FromMinutes(8);
    private static readonly TimeSpan NightlyTimeout = TimeSpan.FromMinutes(45);

    [Fact]
    public async Task No_seed_breaks_a_guarantee_and_a_seed_replays_in_another_process()
    {
        var seeds = TestProfile.Seeds(usual: 4, nightly: 500).Select(seed => $"{seed}").ToArray();

        var all = await RunSimulatorAsync(seeds);
        Assert.True(all.ExitCode == 0, all.Text);

        // In the opposite order, so that a seed's hash cannot depend on the seeds before it.
        var replayed = await RunSimulatorAsync(seeds[^1], seeds[^2]);
        var results = all.Output.Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(seeds.Length, results.Length);
        Assert.Equal(
            [results[^1], results[^2]],
            replayed.Output.Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries));
    }

    [Fact]
    public async Task Power_cuts_of_all_nodes_lose_nothing_with_default_settings()
    {
        var seeds = TestProfile.Seeds(usual: 2, nightly: 300).Select(seed => $"{seed}");

        var result = await RunSimulatorAsync([SimulatorProgram.PowerCutsOption, .. seeds]);

        Assert.True(result.ExitCode == 0, result.Text);
    }

    [Fact]
    public async Task A_replaced_leader_acknowledges_no_write_when_it_returns()
    {
        var seeds = TestProfile.Seeds(usual: 8, nightly: 120).Select(seed => $"{seed}");

        var result = await RunSimulatorAsync([SimulatorProgram.ReplacedLeaderOption, .. seeds]);

        Assert.True(result.ExitCode == 0, result.Text);
    }

    [Theory]
    [InlineData(SimulatorProgram.RealTimerOption, "Simulated code started a real timer.")]
    [InlineData(SimulatorProgram.RealThreadOption, "Simulated code started the real thread 'escaped'.")]
    public async Task An_escape_fails_the_seed_and_prints_its_command(string option, string message)
    {
        var result = await RunSimulatorAsync("7", option);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(message, result.Output, StringComparison.Ordinal);
        Assert.Contains($"dotnet {SimulatorProgram.AssemblyPath} 7 --trace", result.Output, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task The_work_per_broker_does_not_grow_up_to_300_brokers()
    {
        Skip.IfNot(TestProfile.IsNightly, "it simulates 300 brokers; PROFILE=nightly has it");

        var result = await RunSimulatorAsync(SimulatorProgram.ScaleOption, "10", "30", "100", "300");

        Assert.True(result.ExitCode == 0, result.Text);
        Assert.Contains("| at rest | 300 |", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_count_that_grows_with_the_cluster_is_named()
    {
        var smaller = new WorkPerBroker("at rest", 100, [40, 5, 300, 80, 90], TimeSpan.Zero);
        var larger = new WorkPerBroker("at rest", 300, [41, 5, 300, 240, 30], TimeSpan.Zero);

        Assert.Equal(
            ["'Controller: steps' per broker grows from 100 to 300 brokers: at rest."],
            larger.FindGrowthSince(smaller));
    }

    private static Task<ProgramResult> RunSimulatorAsync(params string[] arguments) => ExternalProgram.RunAsync(
        new("dotnet", [SimulatorProgram.AssemblyPath, .. arguments]),
        timeout: TestProfile.IsNightly ? NightlyTimeout : UsualTimeout);
}
