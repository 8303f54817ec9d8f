namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// Lets concurrent callers share one call. A caller never joins a call that is already running, so its result is always
/// from a call that started after it joined.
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

        // Yield to get out of the lock in JoinAsync, and so that requests still queued for a thread can join this call.
        await Task.Yield();
        lock (_lock)
        {
            _pendingCall = null;
        }

        return await call();
    }
}
