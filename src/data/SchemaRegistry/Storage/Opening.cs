namespace Milena.SchemaRegistry.Storage;

/// <summary>Lets requests wait until the registry has read its topic, and tells them why it cannot.</summary>
internal sealed class Opening
{
    private volatile TaskCompletionSource _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool IsDone => _result.Task.IsCompletedSuccessfully;

    /// <summary>Waits for the first attempt. Later calls hear at once how the last one has ended.</summary>
    /// <exception cref="TimeoutException">No attempt has ended in time.</exception>
    public async ValueTask WaitAsync(TimeSpan patience, CancellationToken cancellation)
    {
        var result = _result.Task;
        if (!result.IsCompleted && await Task.WhenAny(result, Task.Delay(patience, cancellation)) != result)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new TimeoutException("The schema registry has not read its topic yet.");
        }

        await result;
    }

    public void Succeed() => Set(result => result.TrySetResult());

    /// <summary>The next attempt may succeed.</summary>
    public void Fail(Exception reason) => Set(result => result.TrySetException(reason));

    public void Cancel() => _result.TrySetCanceled();

    private void Set(Func<TaskCompletionSource, bool> set)
    {
        if (!set(_result))
        {
            var next = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            set(next);
            _result = next;
        }

        // There may be no request that looks at the reason.
        _ = _result.Task.Exception;
    }
}
