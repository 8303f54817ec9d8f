using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using Milena.Platform;

namespace Milena.RestProxy.V3.Producing;

/// <summary>
/// A queue of one request's records that have been sent but not yet acknowledged. It has one writer and one reader.
/// </summary>
internal sealed class InFlightRecords(MemoryReservation reservation)
{
    /// <summary>
    /// The size limit, which counts the keys and values plus <see cref="RecordCost"/> for each record. It is large
    /// enough for several batches in flight to each partition.
    /// </summary>
    private const long Capacity = 4 << 20;

    private const int RecordCost = 200;

    private readonly Channel<SentRecord> _records = Channel.CreateUnbounded<SentRecord>(
        new UnboundedChannelOptions { SingleReader = true, SingleWriter = true });
    private TaskCompletionSource? _capacityWaiter;

    private bool IsFull => reservation.Bytes > Capacity || reservation.IsBufferFull;

    /// <returns>Completes when there is space for the next record.</returns>
    public ValueTask AddAsync(in SentRecord record)
    {
        reservation.Overdraw(GetMemoryCost(record));
        _records.Writer.TryWrite(record);
        return IsFull ? new ValueTask(WaitForCapacityAsync()) : ValueTask.CompletedTask;
    }

    /// <summary>Signals that no more records will be added.</summary>
    public void Complete() => _records.Writer.Complete();

    /// <returns>False once <see cref="Complete"/> has been called and the queue is empty.</returns>
    public ValueTask<bool> WaitAsync() => _records.Reader.WaitToReadAsync();

    public bool TryTake([MaybeNullWhen(false)] out SentRecord record) => _records.Reader.TryRead(out record);

    /// <summary>Frees the space of a record that was taken and is now written or has failed.</summary>
    public void Release(in SentRecord record)
    {
        reservation.Shrink(GetMemoryCost(record));
        if (!IsFull && Volatile.Read(ref _capacityWaiter) is not null)
        {
            Interlocked.Exchange(ref _capacityWaiter, null)?.TrySetResult();
        }
    }

    private static int GetMemoryCost(in SentRecord record) => record.Bytes + RecordCost;

    private async Task WaitForCapacityAsync()
    {
        while (true)
        {
            var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _capacityWaiter, waiter);
            // Check again: capacity may have been freed before the waiter was published.
            if (!IsFull)
            {
                return;
            }

            await waiter.Task;
        }
    }
}
