using Milena.Connect.Api;

namespace Milena.Connectors.Elasticsearch;

/// <summary>The retries of one piece of work. The pauses grow and are random, so that the tasks do not all retry at once.</summary>
internal sealed class Patience(int retries, TimeSpan backoff)
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    private int _failures;

    /// <summary>Waits before the next try.</summary>
    /// <exception cref="ConnectException">The retries are used up.</exception>
    public async Task PauseAsync(string reason, Exception? cause, CancellationToken cancellation)
    {
        if (_failures++ == retries)
        {
            throw new ConnectException(_failures == 1 ? reason : $"{reason} It was tried {_failures} times.", cause);
        }

        var longest = Math.Min(LongestPause.TotalMilliseconds, backoff.TotalMilliseconds * Math.Pow(2, _failures - 1));
        await Task.Delay(TimeSpan.FromMilliseconds(Random.Shared.NextDouble() * longest), cancellation);
    }
}
