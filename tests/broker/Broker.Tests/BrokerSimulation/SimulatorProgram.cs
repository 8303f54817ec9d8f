using System.Globalization;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// The entry point of this assembly. The simulation needs a process of its own, because it takes over the thread pool.
/// </summary>
internal static class SimulatorProgram
{
    public const string TraceOption = "--trace";
    public const string StepsOption = "--steps";
    public const string RealTimerOption = "--start-real-timer";
    public const string RealThreadOption = "--start-real-thread";

    /// <summary>Real time. No step takes nearly as long, even on a busy machine.</summary>
    private static readonly TimeSpan MaxStepDuration = TimeSpan.FromMinutes(1);

    public static string AssemblyPath => typeof(SimulatorProgram).Assembly.Location;

    /// <param name="arguments">Seeds such as <c>7</c>, ranges such as <c>1-100</c>, and options.</param>
    /// <returns>0 if every seed has passed.</returns>
    private static int Main(string[] arguments)
    {
        HiddenRandomness.FixHashCodes();
        CapturedThreadPool.LimitToOneThread();
        CapturedThreadPool.DisableBufferTrimming();
        var options = arguments.Where(argument => argument.StartsWith("--", StringComparison.Ordinal)).ToList();
        var seeds = arguments.Except(options).SelectMany(ParseSeeds).ToList();
        if (seeds.Count == 0 || options.Except([TraceOption, StepsOption, RealTimerOption, RealThreadOption]).Any())
        {
            Console.Error.WriteLine($"usage: dotnet {AssemblyPath} SEED|FIRST-LAST... [{TraceOption}|{StepsOption}]");
            return 2;
        }

        var simulation = Task.Run(() => seeds.Count(seed => !RunSeed(seed, options)));
        if (!WaitWhileStepsRun(simulation))
        {
            var loop = SimulationLoop.Running!;
            PrintFailure(loop, $"{loop.CurrentProcess} blocks the simulation's thread, or spins without an end.");
            return 1;
        }

        return simulation.Result == 0 ? 0 : 1;
    }

    private static IEnumerable<int> ParseSeeds(string text)
    {
        var bounds = Array.ConvertAll(text.Split('-'), bound => int.Parse(bound, CultureInfo.InvariantCulture));
        return Enumerable.Range(bounds[0], bounds[^1] - bounds[0] + 1);
    }

    private static TraceLevel ParseTraceLevel(List<string> options)
    {
        if (options.Contains(StepsOption))
        {
            return TraceLevel.Steps;
        }

        return options.Contains(TraceOption) ? TraceLevel.Lines : TraceLevel.None;
    }

    /// <returns>Whether the seed has passed.</returns>
    private static bool RunSeed(int seed, List<string> options)
    {
        // Print the seed first, because a broken invariant of the broker ends the process.
        Console.Write($"seed {seed}: ");
        var loop = new SimulationLoop(seed, ParseTraceLevel(options));
        var scenario = new Scenario(loop);
        loop.World.Post(() => EscapeIfAsked(options));
        loop.Run(scenario.RunAsync);
        Console.WriteLine(
            $"{(loop.Failure is null ? "passed" : "FAILED")}, hash {loop.Trace.Hash:x16}, {loop.StepCount} steps, "
            + $"{loop.Now.TotalSeconds:0} s, {scenario.FaultCount} faults");
        if (loop.Failure is { } failure)
        {
            PrintFailure(loop, failure);
        }

        return loop.Failure is null;
    }

    /// <summary>For the tests of <see cref="EscapeDetector"/>.</summary>
    private static void EscapeIfAsked(List<string> options)
    {
        if (options.Contains(RealTimerOption))
        {
            _ = Task.Delay(TimeSpan.FromHours(1));
        }

        if (options.Contains(RealThreadOption))
        {
            var thread = new Thread(() => { }) { Name = "escaped" };
            thread.Start();
            thread.Join();
        }
    }

    /// <returns>False if a step does not end.</returns>
    private static bool WaitWhileStepsRun(Task simulation)
    {
        (SimulationLoop? Loop, long? StepCount) lastSeen = default;
        while (!simulation.Wait(MaxStepDuration))
        {
            var seen = (SimulationLoop.Running, SimulationLoop.Running?.StepCount);
            if (seen == lastSeen)
            {
                return false;
            }

            lastSeen = seen;
        }

        return true;
    }

    private static void PrintFailure(SimulationLoop loop, string failure)
    {
        foreach (var line in loop.Trace.LastLines)
        {
            Console.WriteLine(line);
        }

        Console.WriteLine($"Seed {loop.Seed} fails at {loop.Now.TotalSeconds:0.0000} s. {failure}");
        Console.WriteLine($"Replay it: dotnet {AssemblyPath} {loop.Seed} {TraceOption}");
    }
}
