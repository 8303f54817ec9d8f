namespace Milena.Connectors.Elasticsearch;

/// <summary>
/// The retries of one piece of work. The pauses grow and are random, so that the tasks do not all retry at once.
/// </summary>
internal sealed class RetryBudget(int retries, TimeSpan backoff)
{
    private int _failures;

    /// <summary>Waits before the next try.</summary>
    /// <param name="retryAfter">
    /// The pause that the server asks for. It is limited like the backoff, because the wait blocks the task.
    /// </param>
    /// <exception cref="ConnectException">The retries are used up.</exception>
    public async Task PauseAsync(string reason, Exception? cause, TimeSpan retryAfter, CancellationToken cancellation)
    {
        var isExhausted = _failures == retries;
        _failures++;
        if (isExhausted)
        {
            var message = _failures == 1 ? reason : $"{reason} It was tried {_failures} times.";
            throw new ConnectException(message, cause);
        }

        var minTicks = Math.Min(retryAfter.Ticks, HttpRetry.MaxBackoff.Ticks);
        var backoffTicks = Math.Min(HttpRetry.Backoff(backoff, _failures).Ticks, HttpRetry.MaxBackoff.Ticks);
        await Task.Delay(TimeSpan.FromTicks(Math.Max(minTicks, Random.Shared.NextInt64(backoffTicks))), cancellation);
    }
}
