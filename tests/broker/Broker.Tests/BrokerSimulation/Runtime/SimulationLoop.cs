namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// The one queue of a run. It holds every timer, packet, disk operation, mailbox and task continuation, and runs them
/// one at a time in the order of their simulated time.
/// </summary>
internal sealed class SimulationLoop
{
    public const int UsualMaxClockReadsInStep = 700;

    /// <summary>Far more than any run needs. A run that gets here has a loop that never waits.</summary>
    private const long MaxSteps = 20_000_000;

    /// <summary>The share of the steps that wait for a processor, as behind a preempted thread.</summary>
    private const double StallShare = 0.002;

    private static readonly TimeSpan ClockReadDuration = TimeSpan.FromMicroseconds(1);
    private static readonly TimeSpan MaxStall = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a step waits on idle and on busy machines. Long waits widen the windows of races.</summary>
    private static readonly TimeSpan[] MaxUsualDelays =
        [TimeSpan.FromMicroseconds(40), TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(8)];

    private readonly PriorityQueue<Step, (TimeSpan Due, long Number)> _steps = new();
    private readonly CapturedThreadPool _threadPool = new();
    private readonly EscapeDetector _escapes = new();
    private readonly TimeSpan _maxUsualDelay;
    private long _scheduledCount;
    private long _stepCount;
    private int _clockReadsInStep;

    /// <param name="hasIdleMachines">False to let the seed choose how long steps wait.</param>
    public SimulationLoop(int seed, TraceLevel traceLevel, bool hasIdleMachines = false)
    {
        Seed = seed;
        Random = new Random(seed);
        _maxUsualDelay = hasIdleMachines ? MaxUsualDelays[0] : Random.Pick(MaxUsualDelays);
        Trace = new SimulationTrace(traceLevel);
        World = new SimulatedProcess(this, new Machine(id: 0), "world");
        CurrentProcess = World;
    }

    /// <summary>For the objects that Akka creates by reflection, and for the watchdog.</summary>
    public static SimulationLoop? Running { get; private set; }

    public int Seed { get; }

    /// <summary>A step that reads the clock this often counts as spinning.</summary>
    public int MaxClockReadsInStep { get; init; } = UsualMaxClockReadsInStep;

    public Random Random { get; }

    public SimulationTrace Trace { get; }

    /// <summary>Runs what no fault can stop: the network, the faults themselves, and the checks.</summary>
    public SimulatedProcess World { get; }

    /// <summary>The owner of the running step.</summary>
    public SimulatedProcess CurrentProcess { get; private set; }

    /// <summary>The simulated time since the start.</summary>
    public TimeSpan Now { get; private set; }

    public long StepCount => Volatile.Read(ref _stepCount);

    /// <summary>The first violation; null while there is none.</summary>
    public string? Failure { get; private set; }

    /// <summary>Runs steps until the scenario has ended, or something has failed.</summary>
    public void Run(Func<Task> scenario)
    {
        Running = this;
        HiddenRandomness.SeedThreadGenerators(Random);
        HiddenRandomness.ResetActorNames();
        var hasEnded = false;
        World.Spawn(async () =>
        {
            await scenario();
            hasEnded = true;
        });
        while (!hasEnded && Failure is null)
        {
            RunNextStep();
        }
    }

    /// <param name="work">An <see cref="Action"/>, or a work item of the thread pool.</param>
    public void Schedule(SimulatedProcess owner, TimeSpan delay, object work)
    {
        var maxDelay = Random.Chance(StallShare) ? MaxStall : _maxUsualDelay;
        var due = Now + delay + Random.NextDuration(maxDelay);
        _scheduledCount++;
        _steps.Enqueue(new Step(owner, work), (due, _scheduledCount));
    }

    /// <summary>Reading takes time, so that a loop that only watches the clock ends. It fails the run.</summary>
    public TimeSpan ReadClock()
    {
        _clockReadsInStep++;
        if (_clockReadsInStep == MaxClockReadsInStep)
        {
            CurrentProcess.Fail($"A loop spins on the clock:{Environment.NewLine}{Environment.StackTrace}");
        }

        Now += ClockReadDuration;
        return Now;
    }

    public void Fail(string violation) => Failure ??= violation;

    private void RunNextStep()
    {
        if (!_steps.TryDequeue(out var step, out var priority))
        {
            Fail("The scenario waits, and nothing is left to run.");
            return;
        }

        if (priority.Due > Now)
        {
            Now = priority.Due;
        }

        if (step.Owner.IsPaused)
        {
            step.Owner.HoldUntilResumed(step.Work);
        }
        else if (step.Owner.IsAlive)
        {
            RunStep(step);
        }
    }

    private void RunStep(Step step)
    {
        _stepCount++;
        _clockReadsInStep = 0;
        CurrentProcess = step.Owner;
        Trace.AddStep(Now, step.Owner, step.Work);
        _escapes.MarkExecutionContext();
        try
        {
            step.Owner.Meter?.BeginStep();
            RunWork(step.Work);
            step.Owner.Meter?.EndStep();
        }
        catch (Exception error)
        {
            step.Owner.Fail($"Unhandled exception: {error}");
        }

        // What the step has left in the thread pool belongs to the same process.
        while (_threadPool.TakeWorkItem() is { } workItem)
        {
            Schedule(step.Owner, TimeSpan.Zero, workItem);
        }

        if (_escapes.FindEscape() is { } escape)
        {
            Fail($"{escape} Noticed after a step of {step.Owner}: {SimulationTrace.NameOf(step.Work)}");
        }

        if (_stepCount > MaxSteps)
        {
            Fail($"The run has taken {MaxSteps} steps, the last of {step.Owner}: {SimulationTrace.NameOf(step.Work)}");
        }
    }

    private void RunWork(object work)
    {
        if (work is Action action)
        {
            action();
        }
        else
        {
            _threadPool.RunWorkItem(work);
        }
    }

    private readonly record struct Step(SimulatedProcess Owner, object Work);
}
