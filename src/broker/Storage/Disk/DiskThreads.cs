namespace Milena.Storage;

/// <summary>Threads for blocking file operations: create, rename, sync and delete. Threads are started as needed, up to a limit.</summary>
/// <remarks>
/// On a busy disk each such operation may take a second. The .NET thread pool has one thread per processor, and adds another only after half a
/// second. A few such operations there would stall the whole node, and other nodes would consider it dead.
/// </remarks>
/// <param name="name">The name of each thread.</param>
/// <param name="most">The maximum number of threads.</param>
public sealed class DiskThreads(string name, int most)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly object _gate = new();
    private readonly Queue<Task> _due = new();
    private int _threads;
    private int _idle;

    /// <returns>A task that completes with <paramref name="action"/>. Its continuations run on the thread pool.</returns>
    public Task RunAsync(Action action)
    {
        var task = new Task(action, TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _due.Enqueue(task);
            if (_due.Count > _idle && _threads < most)
            {
                _threads++;
                new Thread(Run) { IsBackground = true, Name = name }.Start();
            }
            else
            {
                Monitor.Pulse(_gate);
            }
        }

        return task;
    }

    private void Run()
    {
        while (Next() is { } task)
        {
            task.RunSynchronously();
        }
    }

    /// <returns>Null when there was nothing to do for a while: the thread ends.</returns>
    private Task? Next()
    {
        lock (_gate)
        {
            while (_due.Count == 0)
            {
                _idle++;
                var pulsed = Monitor.Wait(_gate, Patience);
                _idle--;
                if (!pulsed && _due.Count == 0)
                {
                    _threads--;
                    return null;
                }
            }

            return _due.Dequeue();
        }
    }
}
