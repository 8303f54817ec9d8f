using System.Diagnostics;
using Milena.Support;

namespace Milena.Bench.Raw;

/// <param name="Elapsed">From the first request to the last response.</param>
public sealed record RawLoadResult(long Requests, long Bytes, TimeSpan Elapsed, Percentiles Latency);

/// <summary>
/// A load generator that uses little CPU: one thread sends pre-encoded requests on many connections.
/// </summary>
/// <remarks>An instance runs once. It has a result only if every request has succeeded, and throws otherwise.</remarks>
public sealed class RawLoad : IDisposable
{
    /// <summary>The minimum number of requests needed for a 99th percentile.</summary>
    public const int MinRequests = 100;

    private const int PollTimeoutMs = 100;

    private readonly Poller _poller = new();
    private readonly Dictionary<int, LoadConnection> _connections = [];
    private readonly LatencyHistogram _latencies = new(TimeProvider.System);
    private readonly int _maxInFlight;
    private readonly CancellationToken _cancellationToken;
    private long _sentRequests;
    private long _bytes;
    private long _lastActivity;

    /// <summary>Opens a connection for each request.</summary>
    /// <param name="maxInFlight">On each connection.</param>
    public RawLoad(IEnumerable<RepeatedRequest> requests, int maxInFlight, CancellationToken cancellationToken)
    {
        _maxInFlight = maxInFlight;
        _cancellationToken = cancellationToken;
        try
        {
            foreach (var request in requests)
            {
                cancellationToken.ThrowIfCancellationRequested();
                var connection = new LoadConnection(request, _poller);
                _connections.Add(connection.Descriptor, connection);
                connection.Connect();
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>How long all connections may be silent.</summary>
    public TimeSpan Timeout { get; init; } = Wait.Timeout;

    /// <summary>Sends at full speed until either limit is reached, but at least <see cref="MinRequests"/>.</summary>
    public RawLoadResult RunFor(TimeSpan duration, long maxBytes = long.MaxValue)
    {
        var start = Stopwatch.GetTimestamp();
        return RunUntil(
            () => _sentRequests >= MinRequests && (_bytes >= maxBytes || Stopwatch.GetElapsedTime(start) >= duration));
    }

    /// <summary>Sends a new request for each response.</summary>
    public RawLoadResult RunUntil(Func<bool> isDone)
    {
        var start = Stopwatch.GetTimestamp();
        SendRequests();
        while (!isDone())
        {
            ServeConnections(PollTimeoutMs, sendsMore: true);
        }

        return AwaitLastResponses(start);
    }

    /// <summary>
    /// Sends at a fixed rate, round-robin over the connections. Each batch carries its send time.
    /// </summary>
    public RawLoadResult RunAtRate(int requests, int requestsPerSecond)
    {
        var connections = _connections.Values.ToArray();
        var start = Stopwatch.GetTimestamp();
        _lastActivity = start;
        for (; _sentRequests < requests; _sentRequests++)
        {
            var connection = connections[_sentRequests % connections.Length];
            var due = start + (_sentRequests * Stopwatch.Frequency / requestsPerSecond);
            while (Stopwatch.GetTimestamp() < due || connection.InFlight >= _maxInFlight || connection.IsBlocked)
            {
                ServeConnections(timeoutMs: 1, sendsMore: false);
            }

            connection.Request.StampSendTime();
            connection.SendRequest(due);
        }

        return AwaitLastResponses(start);
    }

    /// <summary>Sends as many requests on each connection as may be in flight.</summary>
    public void SendRequests()
    {
        _lastActivity = Stopwatch.GetTimestamp();
        foreach (var connection in _connections.Values)
        {
            FillPipeline(connection);
        }
    }

    public void AwaitResponses()
    {
        while (_latencies.Count < _sentRequests)
        {
            ServeConnections(PollTimeoutMs, sendsMore: false);
        }
    }

    /// <summary>Sends requests, and waits for their responses. Unlike a run, this can be repeated.</summary>
    public void ExchangeOnce()
    {
        SendRequests();
        AwaitResponses();
    }

    public void Dispose()
    {
        foreach (var connection in _connections.Values)
        {
            connection.Dispose();
        }

        _poller.Dispose();
    }

    private void FillPipeline(LoadConnection connection)
    {
        while (connection.InFlight < _maxInFlight && !connection.Request.IsDone)
        {
            connection.SendRequest(Stopwatch.GetTimestamp());
            _sentRequests++;
        }
    }

    private void ServeConnections(int timeoutMs, bool sendsMore)
    {
        _cancellationToken.ThrowIfCancellationRequested();
        var ready = _poller.WaitForSockets(timeoutMs);
        if (!ready.IsEmpty)
        {
            _lastActivity = Stopwatch.GetTimestamp();
        }
        else if (Stopwatch.GetElapsedTime(_lastActivity) > Timeout)
        {
            throw new TimeoutException(
                $"{_sentRequests - _latencies.Count} requests got no response within {Timeout}.");
        }

        foreach (var socket in ready)
        {
            var connection = _connections[socket];
            connection.FlushRequests();
            _bytes += connection.ReadResponses(_latencies);
            if (sendsMore)
            {
                FillPipeline(connection);
            }
        }
    }

    // Without these responses, a broker that stalls near the end would go unnoticed, and its offsets could not be
    // checked.
    private RawLoadResult AwaitLastResponses(long start)
    {
        AwaitResponses();
        var elapsed = Stopwatch.GetElapsedTime(start);
        var latency = _latencies.Summary() ?? throw new InvalidOperationException("The load has sent no request.");
        return new RawLoadResult(_sentRequests, _bytes, elapsed, latency);
    }
}
