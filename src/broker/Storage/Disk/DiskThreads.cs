namespace Milena.Storage;

/// <summary>Threads for what waits for a disk and cannot be awaited: files that are made, renamed, synced and deleted. There are as many as there is work for, up to a bound.</summary>
/// <remarks>
/// On a disk that has much to write each of these steps may take a second. The shared pool has as many threads as the machine has processors, and lets another one in
/// only after half a second: a few such steps there stop the whole node, and the others take it for gone.
/// </remarks>
/// <param name="name">Of each of the threads.</param>
/// <param name="most">How many there are at most.</param>
public sealed class DiskThreads(string name, int most)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly object _gate = new();
    private readonly Queue<Task> _due = new();
    private int _threads;
    private int _idle;

    /// <returns>Ends as <paramref name="action"/> does; what awaits it goes on on the shared pool.</returns>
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
