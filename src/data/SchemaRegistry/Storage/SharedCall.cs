namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// Lets concurrent callers share a call. Each gets the result of a call that began after it asked, never of one under
/// way.
/// </summary>
internal sealed class SharedCall<T>(Func<Task<T>> call)
{
    private readonly Lock _lock = new();
    private Task _latestCall = Task.CompletedTask;
    private Task<T>? _pendingCall;

    public Task<T> JoinAsync()
    {
        lock (_lock)
        {
            _pendingCall ??= CallAfterAsync(_latestCall);
            _latestCall = _pendingCall;
            return _pendingCall;
        }
    }

    private async Task<T> CallAfterAsync(Task previousCall)
    {
        // An error of the previous call is reported to that call's own callers.
        await previousCall.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Leave the lock of JoinAsync, and let the requests that wait for a thread join first.
        await Task.Yield();
        lock (_lock)
        {
            _pendingCall = null;
        }

        return await call();
    }
}
