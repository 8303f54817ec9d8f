using System.Collections.Concurrent;

namespace Milena.Replication;

/// <summary>A dedicated thread for blocking disk work. It runs the queued actions one at a time.</summary>
/// <remarks>The actions must not throw.</remarks>
internal sealed class WorkThread : IDisposable
{
    private readonly BlockingCollection<Action> _due = [];
    private readonly Thread _thread;

    public WorkThread(string name)
    {
        _thread = new Thread(Run) { IsBackground = true, Name = name };
        _thread.Start();
    }

    /// <returns>False if the node is stopping: the action is not run.</returns>
    public bool Enqueue(Action action)
    {
        try
        {
            _due.Add(action);
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>Waits until the queued actions have run.</summary>
    public void Dispose()
    {
        _due.CompleteAdding();
        _thread.Join();
    }

    private void Run()
    {
        foreach (var action in _due.GetConsumingEnumerable())
        {
            action();
        }
    }
}
