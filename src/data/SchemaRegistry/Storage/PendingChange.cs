namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// A request for a change, from its arrival until its response. The request and the registry's writer share it.
/// </summary>
/// <param name="decide">
/// Gives the records to write. It is never called after <see cref="Withdraw"/>, because it reads the HTTP request.
/// </param>
internal sealed class PendingChange(Func<RegistryState, IReadOnlyList<KeyValuePair<RecordKey, byte[]?>>> decide)
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private Exception? _error;
    private bool _isSent;

    /// <summary>
    /// Whether the change must be decided on a state without pending records of other changes. This is needed when a
    /// retry builds on the result of the previous attempt.
    /// </summary>
    public bool NeedsWrittenState { get; init; }

    public Task Done => _done.Task;

    /// <returns>No records if the change is refused, needs none, or is withdrawn.</returns>
    public IReadOnlyList<KeyValuePair<RecordKey, byte[]?>> Decide(RegistryState state)
    {
        lock (_lock)
        {
            try
            {
                _error = null;
                return Done.IsCompleted ? [] : decide(state);
            }
            catch (Exception e)
            {
                _error = e;
                return [];
            }
        }
    }

    /// <returns>False if the change is withdrawn. Its records must not be sent then.</returns>
    public bool TryMarkSent()
    {
        lock (_lock)
        {
            if (Done.IsCompleted)
            {
                return false;
            }

            _isSent = true;
            return true;
        }
    }

    /// <summary>Completes <see cref="Done"/> with the outcome of the last call to <see cref="Decide"/>.</summary>
    public void Respond()
    {
        if (_error is null)
        {
            _done.TrySetResult();
        }
        else
        {
            _done.TrySetException(_error);
        }
    }

    public void Fail(Exception error) => _done.TrySetException(error);

    /// <returns>Whether records of the change were sent, and so may still take effect.</returns>
    public bool Withdraw()
    {
        lock (_lock)
        {
            _done.TrySetCanceled();
            return _isSent;
        }
    }
}
