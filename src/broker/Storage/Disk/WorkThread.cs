namespace Milena.Storage;

/// <summary>A dedicated thread for blocking disk work. It runs the queued actions one at a time.</summary>
/// <remarks>
/// The actions must not throw. The thread waits on a monitor: a <c>BlockingCollection</c> yields the processor many
/// times before it sleeps, which delays the next action by many time slices on a busy machine.
/// </remarks>
internal sealed class WorkThread : IWorkThread
{
    private readonly object _gate = new();
    private readonly Queue<Action> _queue = new();
    private readonly Thread _thread;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isStopping;

    public WorkThread(string name)
    {
        _thread = new Thread(RunQueuedActions) { IsBackground = true, Name = name };
        _thread.Start();
    }

    public bool Enqueue(Action action)
    {
        lock (_gate)
        {
            if (_isStopping)
            {
                return false;
            }

            _queue.Enqueue(action);
            Monitor.Pulse(_gate);
            return true;
        }
    }

    public Task StopAsync()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        return _ended.Task;
    }

    public void Dispose()
    {
        _ = StopAsync();
        _thread.Join();
    }

    private void RunQueuedActions()
    {
        while (WaitForNextAction() is { } action)
        {
            action();
        }

        _ended.SetResult();
    }

    /// <returns>Null when the node is stopping and nothing is left.</returns>
    private Action? WaitForNextAction()
    {
        lock (_gate)
        {
            while (_queue.Count == 0 && !_isStopping)
            {
                Monitor.Wait(_gate);
            }

            return _queue.TryDequeue(out var action) ? action : null;
        }
    }
}
