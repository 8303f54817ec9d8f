namespace Milena.Network;

/// <summary>
/// Starts a request only when the earlier requests of its connection are served, unless they may overlap.
/// </summary>
/// <remarks>
/// One reader starts requests, one writer takes their responses. A client that waits for each response never waits
/// here.
/// </remarks>
internal sealed class RequestSequencer(IRequestDispatcher dispatcher)
{
    private int _pendingCount;
    private short _lastApiKey;
    private TaskCompletionSource? _allResponded;

    /// <summary>Completes when the next request may start, which then counts as started.</summary>
    public async ValueTask StartAsync(short apiKey)
    {
        // A writer that was preempted in OnResponse can wake the waiter of a later request too early.
        while (Volatile.Read(ref _pendingCount) > 0 && !dispatcher.MayOverlap(_lastApiKey, apiKey))
        {
            var allResponded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _allResponded, allResponded);
            // Check again: the last response may have come before the waiter was published.
            if (Volatile.Read(ref _pendingCount) > 0)
            {
                await allResponded.Task;
            }
        }

        _lastApiKey = apiKey;
        Interlocked.Increment(ref _pendingCount);
    }

    /// <summary>The oldest pending request has its response, or will never get one.</summary>
    public void OnResponse()
    {
        if (Interlocked.Decrement(ref _pendingCount) == 0)
        {
            Interlocked.Exchange(ref _allResponded, null)?.SetResult();
        }
    }
}
