using Milena.Support;

namespace Milena.Bench.Raw;

/// <summary>Consumers that wait at the end of a new topic's partitions, on a thread of their own.</summary>
internal sealed class TailConsumers : IDisposable
{
    private const int MaxFetchBytes = 64 << 10;

    // So many that a broker's pause delays records which are already stamped, and not their sending.
    private const int MaxProducesInFlight = 100;

    private readonly LatencyHistogram _deliveries = new(TimeProvider.System);
    private readonly CancellationTokenSource _done = new();
    private readonly LoadTopic _topic;
    private readonly List<RepeatedFetch> _consumers;
    private readonly RawLoad _fetches;
    private readonly Task _fetching;
    private long _endOffset;

    public TailConsumers(LoadTopic topic, int consumers, CancellationToken stop)
    {
        _topic = topic;
        _consumers = [.. topic.AssignPartitions(consumers).Select(target => CreateFetch(target, _deliveries))];
        _fetches = new RawLoad(_consumers, maxInFlight: 1, stop);
        _fetching = Task.Factory.StartNew(
            () => _fetches.RunUntil(() => _done.IsCancellationRequested), TaskCreationOptions.LongRunning);
    }

    /// <summary>One small record in each request.</summary>
    public static ProduceShape Producer { get; } = new(Connections: 1, InFlight: 1, Records: 1, ValueBytes: 100);

    public static RepeatedFetch CreateFetch(LoadTarget target, LatencyHistogram deliveries) =>
        new(target, MaxFetchBytes, deliveries);

    /// <summary>Writes to all partitions at a fixed rate, and waits until every consumer has every record.</summary>
    /// <returns>The time from sending a record until a consumer has it.</returns>
    public Percentiles DeliverRecords(int recordsPerPartitionAndSecond, TimeSpan duration)
    {
        var partitions = _topic.Partitions.Count;
        var records = (int)Math.Ceiling(recordsPerPartitionAndSecond * duration.TotalSeconds);
        _deliveries.Clear();
        _topic.Produce(
            Producer with { Connections = partitions, InFlight = MaxProducesInFlight },
            load => load.RunAtRate(partitions * records, partitions * recordsPerPartitionAndSecond));
        _endOffset += records;
        Wait.Until(HasEveryConsumerEveryRecord);
        return _deliveries.Summary()!;
    }

    public void Dispose()
    {
        _done.Cancel();
        try
        {
            _fetching.GetAwaiter().GetResult();
        }
        finally
        {
            _fetches.Dispose();
            _done.Dispose();
        }
    }

    private bool HasEveryConsumerEveryRecord()
    {
        if (_fetching.IsCompleted)
        {
            // Before Dispose, only a failure ends the thread.
            _fetching.GetAwaiter().GetResult();
        }

        return _consumers.TrueForAll(consumer => consumer.Offset == _endOffset);
    }
}
