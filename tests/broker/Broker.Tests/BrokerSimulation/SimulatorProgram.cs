using System.Globalization;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// The entry point of this assembly. The simulation needs a process of its own, because it takes over the thread pool.
/// </summary>
internal static class SimulatorProgram
{
    public const string TraceOption = "--trace";
    public const string StepsOption = "--steps";
    public const string ScaleOption = "--scale";
    public const string ReplacedLeaderOption = "--replaced-leader";
    public const string PowerCutsOption = "--power-cuts";
    public const string RealTimerOption = "--start-real-timer";
    public const string RealThreadOption = "--start-real-thread";

    private static readonly string[] Options =
    [
        TraceOption, StepsOption, ScaleOption, ReplacedLeaderOption, PowerCutsOption, RealTimerOption, RealThreadOption,
    ];

    /// <summary>Real time. No step takes nearly as long, even on a busy machine.</summary>
    private static readonly TimeSpan MaxStepDuration = TimeSpan.FromMinutes(1);

    public static string AssemblyPath => typeof(SimulatorProgram).Assembly.Location;

    /// <param name="arguments">
    /// Options, and seeds such as <c>7</c> or <c>1-100</c>. With <see cref="ScaleOption"/>, numbers are sizes.
    /// </param>
    /// <returns>0 if every run has passed.</returns>
    private static int Main(string[] arguments)
    {
        HiddenRandomness.FixHashCodes();
        CapturedThreadPool.LimitToOneThread();
        CapturedThreadPool.DisableBufferTrimming();
        var options = arguments.Where(argument => argument.StartsWith("--", StringComparison.Ordinal)).ToList();
        var numbers = arguments.Except(options).SelectMany(ParseRange).ToList();
        if (numbers.Count == 0 || options.Except(Options).Any())
        {
            Console.Error.WriteLine($"usage: dotnet {AssemblyPath} SEED|FIRST-LAST... [{TraceOption}|{StepsOption}]");
            Console.Error.WriteLine($"       dotnet {AssemblyPath} {ScaleOption} BROKERS... [{TraceOption}]");
            Console.Error.WriteLine($"       dotnet {AssemblyPath} {ReplacedLeaderOption} SEED... [{TraceOption}]");
            Console.Error.WriteLine($"       dotnet {AssemblyPath} {PowerCutsOption} SEED... [{TraceOption}]");
            return 2;
        }

        var simulation = Task.Run(
            () => options.Contains(ScaleOption) ? CompareSizes(numbers, options) : RunSeeds(numbers, options));
        if (!WaitWhileStepsRun(simulation))
        {
            var loop = SimulationLoop.Running!;
            var failure = $"{loop.CurrentProcess} blocks the simulation's thread, or spins without an end.";
            var replay = options.Contains(ScaleOption) ? string.Join(' ', arguments) : FormatSeed(loop.Seed, options);
            PrintFailure(loop, failure, replay);
            return 1;
        }

        return simulation.Result ? 0 : 1;
    }

    private static IEnumerable<int> ParseRange(string text)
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

    /// <returns>Whether all sizes have run, and none needs more work per broker than the next smaller one.</returns>
    private static bool CompareSizes(List<int> sizes, List<string> options)
    {
        Console.WriteLine(WorkPerBroker.TableHeader);
        List<WorkPerBroker> smaller = [];
        List<string> growths = [];
        foreach (var size in sizes.Order())
        {
            var loop = new SimulationLoop(seed: 1, ParseTraceLevel(options), hasIdleMachines: true)
            {
                MaxClockReadsInStep = SimulationLoop.UsualMaxClockReadsInStep * size,
            };
            var scenario = new ScaleScenario(loop, size);
            loop.Run(scenario.RunAsync);
            if (loop.Failure is { } failure)
            {
                PrintFailure(loop, failure, $"{ScaleOption} {size}");
                return false;
            }

            scenario.Results.ForEach(result => Console.WriteLine(result.ToTableRow()));
            growths.AddRange(scenario.Results.Zip(smaller).SelectMany(pair => pair.First.FindGrowthSince(pair.Second)));
            smaller = scenario.Results;
        }

        growths.ForEach(Console.WriteLine);
        return growths.Count == 0;
    }

    /// <returns>Whether all seeds have passed. A failure does not stop the later ones.</returns>
    private static bool RunSeeds(List<int> seeds, List<string> options)
    {
        var results = seeds.ConvertAll(seed => RunSeed(seed, options));
        return !results.Contains(false);
    }

    /// <returns>Whether the seed has passed.</returns>
    private static bool RunSeed(int seed, List<string> options)
    {
        // Print the seed first, because a broken invariant of the broker ends the process.
        Console.Write($"seed {seed}: ");
        var loop = new SimulationLoop(seed, ParseTraceLevel(options));
        IScenario scenario = options.Contains(ReplacedLeaderOption)
            ? new ReplacedLeaderScenario(loop)
            : new Scenario(loop, cutsAllPower: options.Contains(PowerCutsOption));
        loop.World.Post(() => EscapeIfAsked(options));
        loop.Run(scenario.RunAsync);
        Console.WriteLine(
            $"{(loop.Failure is null ? "passed" : "FAILED")}, hash {loop.Trace.Hash:x16}, {loop.StepCount} steps, "
            + $"{loop.Now.TotalSeconds:0} s, {scenario.FaultCount} faults");
        if (loop.Failure is { } failure)
        {
            PrintFailure(loop, failure, FormatSeed(seed, options));
        }

        return loop.Failure is null;
    }

    private static string FormatSeed(int seed, List<string> options) =>
        string.Join(' ', options.Intersect([ReplacedLeaderOption, PowerCutsOption]).Append($"{seed}"));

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

    private static void PrintFailure(SimulationLoop loop, string failure, string replayArguments)
    {
        foreach (var line in loop.Trace.LastLines)
        {
            Console.WriteLine(line);
        }

        Console.WriteLine($"Seed {loop.Seed} fails at {loop.Now.TotalSeconds:0.0000} s. {failure}");
        Console.WriteLine($"Replay it: dotnet {AssemblyPath} {replayArguments} {TraceOption}");
    }
}
