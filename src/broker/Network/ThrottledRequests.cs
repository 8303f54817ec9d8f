using Milena.Platform;

namespace Milena.Network;

/// <summary>
/// Holds back a throttled client's requests on a transport that has one connection for everything: in-process calls and
/// remoting.
/// </summary>
/// <remarks>
/// Only the API that has exceeded a quota waits, so that a throttled producer does not stop its client's heartbeats.
/// The requests of one API keep their order. Thread-safe.
/// </remarks>
/// <param name="start">
/// Starts a request, and must not throw. When the connection closes, it is called for all requests that still wait.
/// </param>
/// <param name="fail">Called for a delayed request that could not be started because of an error.</param>
internal sealed class ThrottledRequests<TRequest>(
    ClientConnection client, Action<TRequest> start, Action<TRequest, Exception> fail)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<short, Task> _lastStarts = [];

    public void StartWhenAllowed(short apiKey, TRequest request)
    {
        if (!client.Throttle.WasPaused || !TryDelayRequest(apiKey, request))
        {
            start(request);
        }
    }

    private bool TryDelayRequest(short apiKey, TRequest request)
    {
        lock (_gate)
        {
            var previous = _lastStarts.GetValueOrDefault(apiKey, Task.CompletedTask);
            if (previous.IsCompleted && client.Throttle.GetTimeLeft(apiKey) == TimeSpan.Zero)
            {
                return false;
            }

            _lastStarts[apiKey] = SupervisedLoop.Ends(error => fail(request, error))
                .RunAsync(() => StartAfterPauseAsync(previous, apiKey, request), CancellationToken.None);
            return true;
        }
    }

    private async Task StartAfterPauseAsync(Task previous, short apiKey, TRequest request)
    {
        // Yield, so that no handler runs under the lock.
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var remaining = client.Throttle.GetTimeLeft(apiKey);
        while (remaining > TimeSpan.Zero && !client.Closed.IsCancellationRequested)
        {
            await Task.Delay(remaining, client.Time, client.Closed)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            remaining = client.Throttle.GetTimeLeft(apiKey);
        }

        start(request);
    }
}
