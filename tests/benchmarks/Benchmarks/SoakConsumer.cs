using System.Buffers;
using System.Runtime.InteropServices;
using Milena.Client;
using Milena.Model;

namespace Milena.Benchmarks;

/// <summary>
/// A consumer group of <see cref="Soak"/>. Checks that the records of each key come once and in order.
/// </summary>
/// <remarks>Only a lagging consumer may miss records, and only those below the log start offset.</remarks>
internal sealed class SoakConsumer : IAsyncDisposable
{
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromMinutes(1);

    private readonly string _group;
    private readonly double? _maxRate;
    private readonly Consumer<byte[], SoakStamp> _consumer;
    private readonly long[] _nextOffsets = new long[Soak.Partitions];
    private readonly long[] _nextSequences = new long[SoakProducers.Keys];

    /// <summary>By partition, the deleted records that no gap in a key's sequence has accounted for yet.</summary>
    private readonly long[] _allowedGaps = new long[Soak.Partitions];
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _reading;
    private volatile bool _isFinishing;
    private long _read;
    private long _skipped;

    /// <param name="maxRate">Records a second; null for a consumer that keeps up.</param>
    public SoakConsumer(MilenaClient client, string group, double? maxRate = null)
    {
        _group = group;
        _maxRate = maxRate;
        _consumer = client.CreateConsumer<byte[], SoakStamp>([Soak.Topic], group, values: new StampSerde());
        _reading = ReadAsync();
    }

    private long ReadOrSkippedCount => Volatile.Read(ref _read) + Volatile.Read(ref _skipped);

    private bool IsLagging => _maxRate is not null && !_isFinishing;

    /// <summary>
    /// Rethrows any failure of the read loop. Unless the consumer lags on purpose, first waits until it has read or
    /// skipped all sent records.
    /// </summary>
    public async Task CheckAsync(long sent)
    {
        using var timeout = new CancellationTokenSource(CatchUpTimeout);
        while (!IsLagging && ReadOrSkippedCount < sent && !_reading.IsCompleted && !timeout.IsCancellationRequested)
        {
            await Task.Delay(1);
        }

        if (_reading.IsCompleted)
        {
            await _reading;
        }

        if (!IsLagging && ReadOrSkippedCount != sent)
        {
            throw new InvalidDataException(
                $"{_group} has passed {ReadOrSkippedCount} records, and {sent} were acknowledged.");
        }
    }

    /// <summary>Reads the remaining records at full speed, and returns a line for the report.</summary>
    public async Task<string> FinishAsync(long sent)
    {
        _isFinishing = true;
        await CheckAsync(sent);
        return $"{_group}: {_read} records read, {_skipped} deleted before it reached them";
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        // CheckAsync reports failures.
        await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _consumer.DisposeAsync();
        _stopping.Dispose();
    }

    private async Task ReadAsync()
    {
        while (true)
        {
            var records = await _consumer.NextBatchAsync(_stopping.Token);
            foreach (var record in records)
            {
                if (record.Offset != _nextOffsets[record.Partition])
                {
                    await SkipToAsync(record.TopicPartition, record.Offset);
                }

                CheckSequence(record);
                _nextOffsets[record.Partition] = record.Offset + 1;
            }

            Interlocked.Add(ref _read, records.Count);
            if (IsLagging)
            {
                await Task.Delay(TimeSpan.FromSeconds(records.Count / _maxRate!.Value), _stopping.Token);
            }
        }
    }

    private async Task SkipToAsync(TopicPartition partition, long offset)
    {
        var expected = _nextOffsets[partition.Partition];
        var start = (await _consumer.BeginningOffsetsAsync([partition], _stopping.Token))[partition];
        if (_maxRate is null || offset < expected || offset > start)
        {
            throw new InvalidDataException(
                $"{_group} got offset {offset} of {partition} instead of {expected}. The log starts at {start}.");
        }

        _allowedGaps[partition.Partition] += offset - expected;
        Interlocked.Add(ref _skipped, offset - expected);
    }

    private void CheckSequence(ConsumedRecord<byte[], SoakStamp> record)
    {
        var (key, sequence) = record.Value;
        var gap = sequence - _nextSequences[key];
        if (gap < 0 || gap > _allowedGaps[record.Partition])
        {
            throw new InvalidDataException(
                $"{_group} got record {sequence} of key {key} instead of {_nextSequences[key]}, at {record.Offset} of {record.TopicPartition}.");
        }

        _allowedGaps[record.Partition] -= gap;
        _nextSequences[key] = sequence + 1;
    }

    private sealed class StampSerde : ISerde<SoakStamp>
    {
        public void Write(SoakStamp value, IBufferWriter<byte> destination) =>
            destination.Write(MemoryMarshal.AsBytes([value]));

        public SoakStamp Read(ReadOnlySpan<byte> bytes) => MemoryMarshal.Read<SoakStamp>(bytes);
    }
}
