namespace Milena.Client;

/// <summary>Exponential backoff between retries, with an upper bound and 20 % jitter (KIP-580).</summary>
internal sealed class Backoff(ClientOptions options)
{
    private const double Jitter = 0.2;
    private const int MaxDoublings = 20;

    /// <param name="attempts">The number of failed attempts so far, at least 1.</param>
    public TimeSpan GetDelay(int attempts)
    {
        var doublings = Math.Min(attempts - 1, MaxDoublings);
        var delay = options.RetryBackoff * Math.Pow(2, doublings);
        if (delay > options.RetryBackoffMax)
        {
            delay = options.RetryBackoffMax;
        }

        var jitterFactor = 1 - Jitter + (2 * Jitter * Random.Shared.NextDouble());
        return delay * jitterFactor;
    }

    public Task WaitAsync(int attempts, CancellationToken cancellation) =>
        Task.Delay(GetDelay(attempts), options.Time, cancellation);
}
