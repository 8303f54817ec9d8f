namespace Milena.Storage;

/// <summary>
/// Threads for blocking file operations: create, rename, sync and delete. Threads are started as needed, up to a limit.
/// </summary>
/// <remarks>
/// On a busy disk each such operation may take a second. The .NET thread pool has one thread per processor, and adds
/// another only after half a second. A few such operations there would stall the whole node, and other nodes would
/// consider it dead.
/// </remarks>
/// <param name="name">The name of each thread.</param>
/// <param name="max">The maximum number of threads.</param>
public sealed class DiskThreads(string name, int max) : IDiskThreads
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StartRetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly object _gate = new();
    private readonly Queue<Task> _queuedTasks = new();
    private int _threadCount;
    private int _idleThreadCount;
    private bool _isStopping;
    private bool _isStartPostponed;

    public Task RunAsync(Action action)
    {
        var task = new Task(action, TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_isStopping)
            {
                return task;
            }

            _queuedTasks.Enqueue(task);
            WakeOrStartThread();
        }

        return task;
    }

    public void Stop()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.PulseAll(_gate);
            while (_threadCount > 0)
            {
                Monitor.Wait(_gate);
            }
        }
    }

    private void WakeOrStartThread()
    {
        if (_queuedTasks.Count <= _idleThreadCount || _threadCount >= max || _isStartPostponed)
        {
            Monitor.Pulse(_gate);
            return;
        }

        try
        {
            new Thread(RunQueuedTasks) { IsBackground = true, Name = name }.Start();
            _threadCount++;
        }
        catch (OutOfMemoryException)
        {
            // The system cannot create another thread. The queued actions wait for a running thread, or for a retry.
            _isStartPostponed = true;
            _ = StartThreadLaterAsync();
        }
    }

    private async Task StartThreadLaterAsync()
    {
        await Task.Delay(StartRetryDelay).ConfigureAwait(false);
        lock (_gate)
        {
            _isStartPostponed = false;
            if (!_isStopping)
            {
                WakeOrStartThread();
            }
        }
    }

    private void RunQueuedTasks()
    {
        while (WaitForNextTask() is { } task)
        {
            task.RunSynchronously();
        }
    }

    /// <returns>
    /// Null if the thread should exit: it has been idle for too long, or the pool is stopping and the queue is empty.
    /// </returns>
    private Task? WaitForNextTask()
    {
        lock (_gate)
        {
            while (_queuedTasks.Count == 0)
            {
                _idleThreadCount++;
                var pulsed = false;
                if (!_isStopping)
                {
                    pulsed = Monitor.Wait(_gate, IdleTimeout);
                }

                _idleThreadCount--;
                if (!pulsed && _queuedTasks.Count == 0)
                {
                    _threadCount--;
                    Monitor.PulseAll(_gate);
                    return null;
                }
            }

            return _queuedTasks.Dequeue();
        }
    }
}
