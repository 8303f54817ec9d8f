namespace Milena.Client;

/// <summary>How many records a share fetch asks for.</summary>
/// <param name="IsExact">False if the broker may add the rest of the last record batch.</param>
internal readonly record struct ShareFetchSize(int Records, bool IsExact);

/// <summary>Measures how fast the application works, and sizes a share consumer's fetches to match.</summary>
/// <remarks>
/// Thread-safe. A fetched record is withheld from the other members, and may lose one of its deliveries. So a fetch
/// asks for about one second of work.
/// </remarks>
internal sealed class ReadingPace(int maxRecords, TimeProvider time)
{
    /// <summary>Below this many records a second, a round trip costs little beside the work.</summary>
    private const int MinPrefetchRate = 32;

    /// <summary>
    /// From this many records a second, batches are acquired whole. A broker sends a batch again for each part of it.
    /// </summary>
    private const int MinWholeBatchRate = 4000;

    private readonly Lock _gate = new();

    /// <summary>Records per second of work: a count of finished records that decays with the time worked.</summary>
    private double _rate;
    private long? _workingSince;
    private int _recordsInWork;
    private bool _readsBatches;
    private bool _isWaiting;
    private int _brokerCount = 1;

    public void SetBrokerCount(int count)
    {
        lock (_gate)
        {
            _brokerCount = Math.Max(1, count);
        }
    }

    /// <summary>Notes whether the application waits for records, and none is buffered.</summary>
    public void SetWaiting(bool isWaiting)
    {
        lock (_gate)
        {
            _isWaiting = isWaiting;
        }
    }

    public void BeginRead(bool isBatch)
    {
        lock (_gate)
        {
            _rate = (_rate + _recordsInWork) * ComputeDecay();
            _workingSince = null;
            _readsBatches = isBatch;
        }
    }

    public void EndRead(int records)
    {
        lock (_gate)
        {
            _recordsInWork = records;
            _workingSince = time.GetTimestamp();
        }
    }

    /// <param name="hasBuffered">Whether records of the broker are still being read.</param>
    /// <returns>Null if nothing should be fetched from the broker now.</returns>
    public ShareFetchSize? ChooseFetchSize(bool hasBuffered)
    {
        lock (_gate)
        {
            var rate = _rate * ComputeDecay() / _brokerCount;

            // A batch may take as long for one record as for many, so smaller batches would only lower the rate.
            var records = _readsBatches ? maxRecords : (int)Math.Min(Math.Max(1, rate), maxRecords);
            var isNeeded = _isWaiting && !hasBuffered;
            var isQuick = rate >= Math.Max(records, MinPrefetchRate);
            return isNeeded || isQuick ? new ShareFetchSize(records, IsExact: rate < MinWholeBatchRate) : null;
        }
    }

    private double ComputeDecay() =>
        _workingSince is { } since ? Math.Exp(-time.GetElapsedTime(since).TotalSeconds) : 1;
}
