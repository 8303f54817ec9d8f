namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Like a failing proxy, resets the sender's end of a connection after a request, and delivers it late. So
/// requests arrive after their retries.
/// </summary>
/// <remarks>Each API is struck equally often. With a share of all requests, most resets would go to fetches.</remarks>
internal sealed class ConnectionResets(SimulationLoop loop)
{
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(2);

    /// <summary>Long enough for the sender to repeat the request, and to go on to its next operation.</summary>
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(2);

    private readonly Dictionary<short, TimeSpan> _nextResetByApi = [];
    private TimeSpan _end;

    public void EnableFor(TimeSpan duration)
    {
        if (loop.Now + duration > _end)
        {
            _end = loop.Now + duration;
        }
    }

    /// <returns>How late the request arrives; null if its connection is not reset.</returns>
    public TimeSpan? TryReset(Frame request)
    {
        if (loop.Now >= _end || loop.Now < _nextResetByApi.GetValueOrDefault(request.ApiKey))
        {
            return null;
        }

        _nextResetByApi[request.ApiKey] = loop.Now + loop.Random.NextDuration(MaxInterval);
        return loop.Random.NextDuration(MaxDelay);
    }
}
