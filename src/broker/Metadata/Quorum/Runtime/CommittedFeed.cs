using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>
/// The only thread that calls the listener. It delivers committed batches and leadership changes in order.
/// </summary>
internal sealed class CommittedFeed(
    QuorumLog log, IMetadataLogListener listener, IThreadFactory threads, Action<Exception> failed)
{
    private const int ChunkBytes = 1 << 20;

    private closed record Event
    {
        /// <summary>All records below the high watermark are committed.</summary>
        public sealed record Decided(long HighWatermark) : Event;

        /// <summary>A snapshot has replaced the log below the snapshot's end offset.</summary>
        public sealed record Replaced(Snapshot Snapshot) : Event;

        public sealed record BecameLeader(int Epoch) : Event;

        public sealed record LostLeadership(Exception? Cause) : Event;
    }

    private readonly Lock _lock = new();
    private readonly LinkedList<Event> _events = [];
    private readonly IWorkThread _thread = threads.StartWorkThread("milena.metadata");
    private long _deliveredEndOffset;
    private long _queuedSnapshotEndOffset;
    private long _bytesSinceSnapshot;
    private bool _hasFailed;

    public void EnqueueHighWatermark(long highWatermark) => EnqueueEvent(new Event.Decided(highWatermark));

    /// <summary>Bytes of delivered records that no snapshot of this replica contains.</summary>
    public long BytesSinceSnapshot => Interlocked.Read(ref _bytesSinceSnapshot);

    /// <summary>
    /// A snapshot replaces the log below its end. Call this before those records are deleted from the log.
    /// </summary>
    public void EnqueueSnapshot(Snapshot snapshot)
    {
        EnqueueEvent(new Event.Replaced(snapshot));
        Volatile.Write(ref _queuedSnapshotEndOffset, snapshot.Id.EndOffset);
    }

    public void SnapshotWritten(long endOffset) =>
        Interlocked.Exchange(
            ref _bytesSinceSnapshot, log.BytesBetween(endOffset, Volatile.Read(ref _deliveredEndOffset)));

    public void BecameLeader(int epoch) => EnqueueEvent(new Event.BecameLeader(epoch));

    public void LostLeadership(Exception? cause) => EnqueueEvent(new Event.LostLeadership(cause));

    /// <summary>Completes when all earlier events have been delivered.</summary>
    public Task StopAsync() => _thread.StopAsync();

    private void EnqueueEvent(Event next)
    {
        lock (_lock)
        {
            // Merge consecutive high watermarks, so that a slow listener does not cause a long queue.
            if (next is Event.Decided && _events.Last is { Value: Event.Decided } last)
            {
                last.Value = next;
                return;
            }

            _events.AddLast(next);
        }

        _thread.Enqueue(DeliverNextEvent);
    }

    /// <summary>Stops the replica: the image must not skip a record that could not be read or applied.</summary>
    private void StopAfterFailure(Exception cause)
    {
        _hasFailed = true;
        failed(cause);
        listener.LostLeadership(cause);
    }

    private void DeliverNextEvent()
    {
        Event next;
        lock (_lock)
        {
            next = _events.First!.Value;
            _events.RemoveFirst();
        }

        if (_hasFailed)
        {
            return;
        }

        try
        {
            NotifyListener(next);
        }
        catch (Exception error)
        {
            StopAfterFailure(error);
        }
    }

    private void NotifyListener(Event next)
    {
        switch (next)
        {
            case Event.Decided decided:
                DeliverCommitted(decided.HighWatermark);
                break;
            case Event.Replaced replaced:
                DeliverCommitted(replaced.Snapshot);
                break;
            case Event.BecameLeader became:
                listener.BecameLeader(became.Epoch);
                break;
            case Event.LostLeadership lost:
                listener.LostLeadership(lost.Cause);
                break;
        }
    }

    private void DeliverCommitted(Snapshot snapshot)
    {
        listener.Committed(snapshot.Records, snapshot.Id.EndOffset - 1, snapshot.Id.Epoch, isSnapshot: true);
        Volatile.Write(ref _deliveredEndOffset, snapshot.Id.EndOffset);
        Interlocked.Exchange(ref _bytesSinceSnapshot, 0);
    }

    private void DeliverCommitted(long highWatermark)
    {
        // Stop if a queued snapshot covers the rest, because the log may no longer have those records.
        while (_deliveredEndOffset < highWatermark
            && _deliveredEndOffset >= Volatile.Read(ref _queuedSnapshotEndOffset))
        {
            byte[] read;
            try
            {
                read = log.Read(_deliveredEndOffset, highWatermark, ChunkBytes);
            }
            catch (Exception e)
                when (e is InvalidDataException or MetadataDamagedException
                    && _deliveredEndOffset < Volatile.Read(ref _queuedSnapshotEndOffset))
            {
                return;
            }

            var chunk = read.AsSpan();
            if (chunk.IsEmpty && _deliveredEndOffset < Volatile.Read(ref _queuedSnapshotEndOffset))
            {
                return;
            }

            if (chunk.IsEmpty)
            {
                throw new InvalidDataException(
                    $"The metadata log lacks the decided records from offset {_deliveredEndOffset} to {highWatermark}.");
            }

            while (RecordBatchHeader.TryRead(chunk, out var header) == ErrorCode.None)
            {
                listener.Committed(
                    CommittedRecords.Of(chunk[..header.SizeInBytes], header),
                    header.LastOffset,
                    header.LeaderEpoch,
                    isSnapshot: false);
                Volatile.Write(ref _deliveredEndOffset, header.NextOffset);
                Interlocked.Add(ref _bytesSinceSnapshot, header.SizeInBytes);
                chunk = chunk[header.SizeInBytes..];
            }
        }
    }
}
