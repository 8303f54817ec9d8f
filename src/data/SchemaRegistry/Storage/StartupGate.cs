namespace Milena.SchemaRegistry.Storage;

/// <summary>Makes requests wait until the registry has read its topic, and reports why it cannot.</summary>
internal sealed class StartupGate
{
    private volatile TaskCompletionSource _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool IsDone => _result.Task.IsCompletedSuccessfully;

    /// <summary>
    /// Waits for the first attempt to read the topic. Later calls get the result of the latest attempt at once.
    /// </summary>
    /// <exception cref="TimeoutException">No attempt has ended in time.</exception>
    public async ValueTask WaitAsync(RegistryOptions options, CancellationToken cancellation)
    {
        var result = _result.Task;
        if (!result.IsCompleted)
        {
            var timeout = Task.Delay(options.WriteTimeout, options.Time, cancellation);
            if (await Task.WhenAny(result, timeout) != result)
            {
                cancellation.ThrowIfCancellationRequested();
                throw new TimeoutException("The schema registry has not read its topic yet.");
            }
        }

        await result;
    }

    public void Succeed() => PublishResult(result => result.TrySetResult());

    /// <summary>Records a failed attempt. A later one may still succeed.</summary>
    public void Fail(Exception reason) => PublishResult(result => result.TrySetException(reason));

    public void Cancel() => _result.TrySetCanceled();

    private void PublishResult(Func<TaskCompletionSource, bool> tryComplete)
    {
        if (!tryComplete(_result))
        {
            // The task holds an earlier result, so a new one replaces it.
            var next = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            tryComplete(next);
            _result = next;
        }

        // Mark the exception as observed, because no request may be waiting for it.
        _ = _result.Task.Exception;
    }
}
