namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Notices simulated code that uses a real thread or timer, whose timing no seed can repeat.</summary>
internal sealed class EscapeDetector
{
    private readonly Thread _simulationThread = Thread.CurrentThread;
    private readonly long _timersAtStart = Timer.ActiveCount;
    private readonly ExecutionContext _markedContext;
    private volatile string? _foreignThread;

    public EscapeDetector()
    {
        // A thread inherits the execution context of its creator, and .NET calls this handler on the new thread.
        var unmarkedContext = ExecutionContext.Capture()!;
        _ = new AsyncLocal<bool>(_ => NoteCurrentThread()) { Value = true };
        _markedContext = ExecutionContext.Capture()!;
        ExecutionContext.Restore(unmarkedContext);
    }

    /// <summary>Call it before each step, because work items reset the execution context.</summary>
    public void MarkExecutionContext() => ExecutionContext.Restore(_markedContext);

    /// <returns>Null if nothing has escaped.</returns>
    public string? FindEscape()
    {
        if (_foreignThread is { } name)
        {
            return $"Simulated code started the real thread '{name}'. Take the thread from IThreadFactory.";
        }

        if (Timer.ActiveCount > _timersAtStart)
        {
            return "Simulated code started a real timer. Pass a TimeProvider to the delay or timeout.";
        }

        return null;
    }

    private void NoteCurrentThread()
    {
        if (Thread.CurrentThread != _simulationThread)
        {
            _foreignThread ??= Thread.CurrentThread.Name ?? "unnamed";
        }
    }
}
