namespace Milena.Network;

/// <summary>Starts a request only when the earlier requests of its connection are answered, unless they may overlap.</summary>
/// <remarks>One reader starts requests, one writer takes their answers. A client that waits for each answer never waits here.</remarks>
internal sealed class StartOrder(IRequestDispatcher dispatcher)
{
    private int _unanswered;
    private short _lastApiKey;
    private TaskCompletionSource? _allAnswered;

    /// <summary>Completes when the next request may start, which then counts as started.</summary>
    public async ValueTask StartAsync(short apiKey)
    {
        if (Volatile.Read(ref _unanswered) > 0 && !dispatcher.MayOverlap(_lastApiKey, apiKey))
        {
            var allAnswered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _allAnswered, allAnswered);
            // Check again: the last answer may have come before _allAnswered was set.
            if (Volatile.Read(ref _unanswered) > 0)
            {
                await allAnswered.Task;
            }
        }

        _lastApiKey = apiKey;
        Interlocked.Increment(ref _unanswered);
    }

    /// <summary>The oldest unanswered request has its answer, or will never get one.</summary>
    public void Answered()
    {
        if (Interlocked.Decrement(ref _unanswered) == 0)
        {
            Interlocked.Exchange(ref _allAnswered, null)?.SetResult();
        }
    }
}
