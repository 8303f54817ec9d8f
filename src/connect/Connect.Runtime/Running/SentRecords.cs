using System.Threading.Channels;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// The records of a source that are in flight, in the order in which they were read. Tracks the source's progress.
/// </summary>
/// <remarks>
/// A record has "arrived" once the cluster has acknowledged it. Its offset may be stored when it and all earlier
/// records of its source partition have arrived. Only one task adds records. The number and size of in-flight records
/// are bounded, so that a source cannot outrun the cluster for long.
/// </remarks>
/// <param name="canSkipFailed">Called when a delivery fails; returns whether the record may be skipped.</param>
/// <param name="memory">
/// Charges the records to the node's memory budget. Fewer records may be in flight while memory is low.
/// </param>
internal sealed class SentRecords(Func<SourceRecord, Exception, bool> canSkipFailed, MemoryReservation? memory = null)
{
    private const int MaxRecords = 20_000;
    private const long MaxBytes = 32 << 20;

    private readonly Channel<Sent> _sent =
        Channel.CreateBounded<Sent>(new BoundedChannelOptions(MaxRecords) { SingleReader = true, SingleWriter = true });
    private readonly SemaphoreSlim _progress = new(0);
    private readonly Lock _lock = new();
    private readonly HashSet<string> _stuckPartitions = [];
    private Dictionary<string, SourceRecord> _offsets = [];
    private List<SourceRecord> _arrived = [];

    /// <summary>Offsets without a record. They count as arrived when they are stored.</summary>
    private List<SourceRecord> _offsetOnlyRecords = [];
    private TaskCompletionSource _storeRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private (IReadOnlyDictionary<string, object?> Partition, string Text)? _lastPartition;
    private long _inFlightBytes;

    /// <summary>Called before a wait for a delivery. Its result is disposed after the wait.</summary>
    public Func<IDisposable>? WatchDelivery { get; init; }

    /// <summary>Completes when the source wants its offsets to be stored.</summary>
    public Task WhenStoreRequested
    {
        get
        {
            lock (_lock)
            {
                return _storeRequested.Task;
            }
        }
    }

    /// <summary>
    /// Completes when there is space for another record. Call it before sending: a record that was sent but not tracked
    /// would be duplicated later.
    /// </summary>
    public async ValueTask WaitForCapacityAsync(CancellationToken cancellation)
    {
        while (Interlocked.Read(ref _inFlightBytes) > MaxBytes || memory is { IsBufferFull: true })
        {
            await _progress.WaitAsync(cancellation);
        }

        await _sent.Writer.WaitToWriteAsync(cancellation);
    }

    /// <summary>Adds a record for which there is space.</summary>
    /// <param name="delivery">Completes when the record is in its topic. Already complete for a skipped record.</param>
    public void Add(SourceRecord record, ValueTask<RecordPosition> delivery, int bytes)
    {
        Interlocked.Add(ref _inFlightBytes, bytes);
        memory?.Overdraw(RecordMemory.Of(bytes));
        if (!_sent.Writer.TryWrite(new Sent(record, delivery, bytes)))
        {
            throw new InvalidOperationException("There is no buffer space for the record.");
        }
    }

    /// <summary>Marks that no more records will be added.</summary>
    public void Complete() => _sent.Writer.TryComplete();

    /// <summary>
    /// Tracks the deliveries. Completes after <see cref="Complete"/>, when the outcome of every record is known.
    /// </summary>
    /// <exception cref="DataException">A source partition cannot be stored.</exception>
    public async Task TrackDeliveriesAsync()
    {
        await foreach (var sent in _sent.Reader.ReadAllAsync())
        {
            Exception? failure = null;
            try
            {
                using var watch = sent.Delivery.IsCompleted ? null : WatchDelivery?.Invoke();
                await sent.Delivery;
            }
            catch (ClientException e)
            {
                failure = e;
            }

            var partition = GetPartitionKey(sent.Record.SourcePartition);
            if (failure is not null && !canSkipFailed(sent.Record, failure))
            {
                // Stop advancing this partition's offset, so that it is read again from this record.
                _stuckPartitions.Add(partition);
            }
            else if (!_stuckPartitions.Contains(partition))
            {
                lock (_lock)
                {
                    _offsets[partition] = sent.Record;
                    if (sent.Record.IsOffsetAlone)
                    {
                        _offsetOnlyRecords.Add(sent.Record);
                        _storeRequested.TrySetResult();
                    }
                    else
                    {
                        _arrived.Add(sent.Record);
                    }
                }
            }

            memory?.Shrink(RecordMemory.Of(sent.Bytes));
            var remainingBytes = Interlocked.Add(ref _inFlightBytes, -sent.Bytes);
            if (remainingBytes <= MaxBytes && _progress.CurrentCount == 0)
            {
                _progress.Release();
            }
        }
    }

    /// <summary>The records that have arrived since the last call.</summary>
    public IReadOnlyList<SourceRecord> TakeArrived()
    {
        lock (_lock)
        {
            var arrived = _arrived;
            if (arrived.Count > 0)
            {
                _arrived = [];
            }

            return arrived;
        }
    }

    /// <summary>
    /// Removes and returns the pending offsets: the newest record of each source partition that has advanced, and
    /// (as <c>Alone</c>) the offset-only records to pass to <see cref="MarkArrived"/> once the offsets are stored.
    /// </summary>
    public (Dictionary<string, SourceRecord> Offsets, List<SourceRecord> Alone) TakeOffsets()
    {
        lock (_lock)
        {
            var taken = (_offsets, _offsetOnlyRecords);
            _offsets = [];
            _offsetOnlyRecords = [];
            if (_storeRequested.Task.IsCompleted)
            {
                _storeRequested = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            return taken;
        }
    }

    /// <summary>Marks offsets without a record as arrived. Call it when they are stored.</summary>
    public void MarkArrived(List<SourceRecord> offsetOnlyRecords)
    {
        lock (_lock)
        {
            _arrived.AddRange(offsetOnlyRecords);
        }
    }

    /// <summary>Puts back offsets that could not be stored, unless there are newer ones.</summary>
    public void PutBack(Dictionary<string, SourceRecord> offsets, List<SourceRecord> offsetOnlyRecords)
    {
        lock (_lock)
        {
            _offsetOnlyRecords.InsertRange(0, offsetOnlyRecords);
            foreach (var (partition, record) in offsets)
            {
                _offsets.TryAdd(partition, record);
            }
        }
    }

    /// <summary>
    /// Caches the last result, because most sources use the same object for all records of a partition.
    /// </summary>
    private string GetPartitionKey(IReadOnlyDictionary<string, object?> partition)
    {
        if (_lastPartition is not { } last || !ReferenceEquals(last.Partition, partition))
        {
            last = (partition, SourceMap.ToCanonicalText(partition));
            _lastPartition = last;
        }

        return last.Text;
    }

    private readonly record struct Sent(SourceRecord Record, ValueTask<RecordPosition> Delivery, int Bytes);
}
