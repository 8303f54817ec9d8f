using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>
/// Buffers records until an object is complete. Offsets are committed only for complete objects, so a restarted task
/// writes the same objects.
/// </summary>
internal sealed class S3SinkTask(TimeProvider time, StoreKind kind) : SinkTask
{
    private const string StatusKey = "store";
    private static readonly TimeSpan SlowWriteThreshold = TimeSpan.FromSeconds(10);

    private readonly Dictionary<SinkPartition, PartitionWriter> _writers = [];
    private SinkDependencies? _dependencies;
    private ISinkTaskContext _context = null!;
    private bool _isWaiting;

    public override Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        _dependencies = new SinkDependencies(context, config, kind);
        _context = context;
        return Task.CompletedTask;
    }

    public override async ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        try
        {
            await ReportIfSlowAsync(WriteAsync(records, isRetry: _isWaiting, cancellation));
        }
        catch (StoreException e) when (!cancellation.IsCancellationRequested)
        {
            var message = ObjectStore.Capitalize(e.Message);
            if (!e.IsTemporary)
            {
                throw new ConnectException(message, e);
            }

            _isWaiting = true;
            _context.ReportStatus(StatusKey, message);
            throw new RetriableException(message, e);
        }

        if (_isWaiting)
        {
            _isWaiting = false;
            _context.ReportStatus(StatusKey, null);
        }
    }

    public override ValueTask<IReadOnlyDictionary<SinkPartition, long>> BeforeCommitAsync(
        IReadOnlyDictionary<SinkPartition, long> next, CancellationToken cancellation)
    {
        var committable = new Dictionary<SinkPartition, long>();
        foreach (var (partition, offset) in next)
        {
            var firstUnstored = _writers.GetValueOrDefault(partition)?.FirstUnstoredOffset ?? long.MaxValue;
            committable.Add(partition, Math.Min(offset, firstUnstored));
        }

        return new(committable);
    }

    /// <summary>Discards the incomplete objects of these partitions. The next task reads their records again.</summary>
    public override ValueTask CloseAsync(
        IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation)
    {
        foreach (var partition in partitions)
        {
            if (_writers.Remove(partition, out var writer))
            {
                writer.Dispose();
            }
        }

        return ValueTask.CompletedTask;
    }

    public override async ValueTask DisposeAsync()
    {
        await CloseAsync([.. _writers.Keys], areLost: true, CancellationToken.None);
        _dependencies?.Dispose();
        await base.DisposeAsync();
    }

    private async Task WriteAsync(IReadOnlyList<SinkRecord> records, bool isRetry, CancellationToken cancellation)
    {
        var now = time.GetUtcNow();
        foreach (var record in records)
        {
            var partition = new SinkPartition(record.Origin.Topic, record.Origin.Partition);
            if (!_writers.TryGetValue(partition, out var writer))
            {
                writer = new PartitionWriter(_dependencies!);
                _writers[partition] = writer;
            }

            await writer.AddAsync(record, now, isRetry, cancellation);
        }

        foreach (var writer in _writers.Values)
        {
            await writer.RotateIfDueAsync(now, cancellation);
        }
    }

    /// <summary>Reports in the status when the store is slow to respond.</summary>
    private async Task ReportIfSlowAsync(Task writing)
    {
        if (!writing.IsCompleted)
        {
            using var done = new CancellationTokenSource();
            if (await Task.WhenAny(writing, Task.Delay(SlowWriteThreshold, time, done.Token)) != writing)
            {
                _isWaiting = true;
                _context.ReportFailure(
                    StatusKey,
                    $"{_dependencies!.Store.DisplayName} is slow: objects have been on their way for more than {SlowWriteThreshold.TotalSeconds} s.");
            }

            await done.CancelAsync();
        }

        await writing;
    }
}
