namespace Milena.Faults.Load;

/// <summary>A thread that a client of the load has to itself, until it is asked to stop.</summary>
internal sealed class LoadThread : IDisposable
{
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread _thread;
    private volatile Exception? _failure;

    /// <param name="run">Has to return soon once <see cref="IsStopping"/>; it begins with <see cref="Start"/>.</param>
    public LoadThread(string name, Action run) =>
        _thread = new Thread(() => Run(run)) { IsBackground = true, Name = name };

    public bool IsStopping => _stop.IsSet;

    public void Start() => _thread.Start();

    /// <exception cref="InvalidOperationException">The thread has ended with an exception.</exception>
    public void ThrowIfFailed()
    {
        if (_failure is { } failure)
        {
            throw new InvalidOperationException($"{_thread.Name} failed: {failure}", failure);
        }
    }

    /// <summary>Lets some time pass, or less when it is asked to stop.</summary>
    public void Pause(TimeSpan time) => _stop.Wait(time);

    /// <summary>Tells the thread to end.</summary>
    /// <returns>
    /// True if the thread exited in time. Otherwise, it's abandoned, because it's blocked in the client library and
    /// can't be interrupted.
    /// </returns>
    public bool Stop(TimeSpan timeout)
    {
        _stop.Set();
        return _thread.Join(timeout);
    }

    /// <summary>After <see cref="Stop"/>.</summary>
    public void Dispose()
    {
        if (!_thread.IsAlive)
        {
            _stop.Dispose();
        }
    }

    private void Run(Action run)
    {
        try
        {
            run();
        }
        catch (Exception e)
        {
            // Unhandled, it would end the process and leave nodes and mounts behind.
            _failure = e;
        }
    }
}
