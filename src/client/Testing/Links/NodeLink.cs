namespace Milena.Testing;

/// <summary>
/// Whether a node is cut off from the other nodes, or an instance of an application from the brokers.
/// </summary>
internal sealed class NodeLink
{
    private readonly Lock _lock = new();
    private TaskCompletionSource _healed = CreateCompletedSource();

    /// <summary>Raised at each cut, to close the existing connections.</summary>
    public event Action? Cut;

    public bool IsCut => !WhenHealed.IsCompleted;

    /// <summary>Completes when the node is not cut off.</summary>
    public Task WhenHealed => Volatile.Read(ref _healed).Task;

    public void CutOff()
    {
        lock (_lock)
        {
            if (IsCut)
            {
                return;
            }

            Volatile.Write(ref _healed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        Cut?.Invoke();
    }

    public void Heal()
    {
        lock (_lock)
        {
            _healed.TrySetResult();
        }
    }

    private static TaskCompletionSource CreateCompletedSource()
    {
        var completed = new TaskCompletionSource();
        completed.SetResult();
        return completed;
    }
}
