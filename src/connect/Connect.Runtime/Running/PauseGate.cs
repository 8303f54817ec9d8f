namespace Milena.Connect.Runtime;

/// <summary>A gate that is closed while a task is paused; the task waits for it to open. Thread-safe.</summary>
internal sealed class PauseGate
{
    private readonly Lock _lock = new();
    private TaskCompletionSource _opened = CreateCompletedSource();

    public bool IsClosed
    {
        get => !_opened.Task.IsCompleted;
        set
        {
            lock (_lock)
            {
                if (!value)
                {
                    _opened.TrySetResult();
                }
                else if (_opened.Task.IsCompleted)
                {
                    _opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                }
            }
        }
    }

    public Task WhenOpenAsync(CancellationToken cancellation) => _opened.Task.WaitAsync(cancellation);

    private static TaskCompletionSource CreateCompletedSource()
    {
        var opened = new TaskCompletionSource();
        opened.SetResult();
        return opened;
    }
}
