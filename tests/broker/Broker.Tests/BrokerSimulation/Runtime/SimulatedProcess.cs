namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>The owner of steps. A paused process runs its steps later, and a killed one never.</summary>
/// <remarks>
/// A task continuation belongs to the process that completed the task. So one process must not complete another's
/// task directly: it calls <see cref="Post(Action)"/> of the other.
/// </remarks>
internal sealed class SimulatedProcess
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly string _name;
    private readonly List<object> _heldWork = [];
    private readonly Queue<Action> _orderedWork = new();

    public SimulatedProcess(SimulationLoop loop, Machine machine, string name)
    {
        _name = name;
        Loop = loop;
        Machine = machine;
        Clock = new ProcessClock(this);
    }

    public event Action? Killed;

    public SimulationLoop Loop { get; }

    public Machine Machine { get; }

    public TimeProvider Clock { get; }

    public Random Random => Loop.Random;

    public bool IsAlive { get; private set; } = true;

    public bool IsPaused { get; private set; }

    /// <summary>Null unless the process is being measured.</summary>
    public WorkMeter? Meter { get; set; }

    public void Post(Action action) => Loop.Schedule(this, TimeSpan.Zero, action);

    public void Post(TimeSpan delay, Action action) => Loop.Schedule(this, delay, action);

    /// <summary>Like <see cref="Post(Action)"/>, but the action does not overtake others that were posted so.</summary>
    public void PostInOrder(Action action)
    {
        _orderedWork.Enqueue(action);
        Post(() => _orderedWork.Dequeue().Invoke());
    }

    public void Repeat(TimeSpan interval, Action action) => Post(interval, () =>
    {
        action();
        Repeat(interval, action);
    });

    /// <summary>Starts a task that no other task awaits. Its exception fails the run.</summary>
    public void Spawn(Func<Task> body) => Post(() => _ = ReportFailureOfAsync(body));

    /// <summary>Runs a task at once, and fails the run if it throws. The returned task always succeeds.</summary>
    public async Task ReportFailureOfAsync(Func<Task> body)
    {
        try
        {
            await body();
        }
        catch (ViolationException violation)
        {
            Fail(violation.Message);
        }
        catch (Exception error)
        {
            Fail($"Unhandled exception: {error}");
        }
    }

    /// <summary>Runs tasks side by side. The first exception fails the run at once.</summary>
    public Task RunAllAsync(params Func<Task>[] bodies) =>
        Task.WhenAll(Array.ConvertAll(bodies, ReportFailureOfAsync));

    public async Task WaitUntilAsync(Func<bool> condition)
    {
        while (!condition())
        {
            await DelayAsync(PollInterval);
        }
    }

    public Task DelayAsync(TimeSpan duration) => Task.Delay(duration, Clock);

    public Task DelayUpToAsync(TimeSpan max) => DelayAsync(Random.NextDuration(max));

    public void Pause() => IsPaused = true;

    public void HoldUntilResumed(object work) => _heldWork.Add(work);

    public void Resume()
    {
        IsPaused = false;
        _heldWork.ForEach(work => Loop.Schedule(this, TimeSpan.Zero, work));
        _heldWork.Clear();
    }

    public void Kill()
    {
        IsAlive = false;
        Killed?.Invoke();
    }

    public void Log(string message)
    {
        if (IsAlive)
        {
            Loop.Trace.AddLine($"{Loop.Now.TotalSeconds,10:0.0000} {_name}: {message}");
        }
    }

    /// <remarks>A process that is killed in the middle of a step finishes that step, but has no effect.</remarks>
    public void Fail(string violation)
    {
        if (IsAlive)
        {
            Loop.Fail($"{_name}: {violation}");
        }
    }

    public override string ToString() => _name;
}
