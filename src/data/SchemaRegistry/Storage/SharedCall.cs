namespace Milena.SchemaRegistry.Storage;

/// <summary>Lets concurrent callers share a call. Each gets the result of a call that began after it asked, never of one under way.</summary>
internal sealed class SharedCall<T>(Func<Task<T>> call)
{
    private readonly Lock _lock = new();
    private Task _last = Task.CompletedTask;
    private Task<T>? _next;

    public Task<T> JoinAsync()
    {
        lock (_lock)
        {
            _next ??= CallAfterAsync(_last);
            _last = _next;
            return _next;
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
            _next = null;
        }

        return await call();
    }
}
