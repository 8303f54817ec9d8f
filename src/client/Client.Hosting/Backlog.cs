using Milena.Model;

namespace Milena.Client.Hosting;

/// <summary>
/// The unfinished records of a hosted consumer. Decides which of them a worker may take, and how far offsets may be
/// committed.
/// </summary>
/// <remarks>
/// <para>
/// A <see cref="Lane"/> holds the records of one partition. Within it, records that must keep their order form a
/// <see cref="Sequence"/>. A sequence is being processed by one worker, is waiting for a retry delay, or is ready.
/// Workers take the ready sequence with the oldest record.
/// </para>
/// <para>
/// The read loop fetches only while there are too few ready records for the workers. A partition with too many
/// unfinished records is paused. A failed record is queued again behind the records that were read in the meantime, and
/// its sequence does not count toward the ready records. Otherwise a few records that fail slowly could occupy all
/// workers forever. This class is thread-safe.
/// </para>
/// </remarks>
/// <param name="batchSize">The most records that a worker takes at once.</param>
internal sealed class Backlog(HostedConsumerOptions options, int batchSize, TimeProvider time) : IRecordsInProgress
{
    private const int MaxPerPartition = 1000;

    private readonly Lock _lock = new();
    private readonly Dictionary<TopicPartition, Lane> _lanes = [];
    private readonly SortedSet<Sequence> _readySequences =
        new(Comparer<Sequence>.Create(
            static (left, right) => left.HeadQueuePosition.CompareTo(right.HeadQueuePosition)));
    private readonly LinkedList<TaskCompletionSource> _idleWorkers = [];
    private readonly bool _isOrderedByKey = options.Workers > 1 && !options.KeepPartitionOrder;
    private readonly long _maxPerPartition = Math.Max(MaxPerPartition, 2L * options.Workers * batchSize);
    private readonly TimeSpan _batchWait = batchSize > 1 ? options.BatchWait : TimeSpan.Zero;
    private Consumer<byte[], byte[]>? _consumer;
    private long _lastQueuePosition;
    private long _readyRecordCount;
    private bool _isReaderIdle;
    private bool _isStopped;

    /// <summary>A record that has failed and holds up later ones; null if there is none.</summary>
    public PendingRecord? FirstFailedRecord
    {
        get
        {
            lock (_lock)
            {
                return _lanes.Values.SelectMany(lane => lane.Entries)
                    .FirstOrDefault(entry => entry.Record.FailedAttempts > 0)?.Record;
            }
        }
    }

    /// <summary>
    /// Whether the read loop should fetch more records. If not, the consumer is woken as soon as there is capacity.
    /// </summary>
    public bool WantsRecords()
    {
        lock (_lock)
        {
            _isReaderIdle = !HasCapacity;
            return !_isReaderIdle;
        }
    }

    private bool HasCapacity => _readyRecordCount < (long)options.Workers * batchSize;

    /// <param name="consumer">The consumer that has read the records. Its partitions are paused and resumed.</param>
    public void Add(Consumer<byte[], byte[]> consumer, IEnumerable<PendingRecord> records)
    {
        lock (_lock)
        {
            _consumer = consumer;
            var now = time.GetTimestamp();
            foreach (var record in records)
            {
                var lane = GetOrCreateLane(record.Partition);
                var sequence = GetOrCreateSequence(lane, record.Consumed.Key);
                _lastQueuePosition++;
                var entry = new Entry(record, sequence, _lastQueuePosition) { WaitStartedAt = now };
                entry.LaneNode = lane.Entries.AddLast(entry);
                lane.Bytes += record.Bytes;
                sequence.Entries.Enqueue(entry);
                if (sequence.Entries.Count == 1)
                {
                    Schedule(sequence);
                }
                else if (sequence is { IsReady: true, HasFailed: false })
                {
                    _readyRecordCount++;
                }

                PauseOrResumePartition(lane);
            }

            WakeWorkerAndReader();
        }
    }

    /// <summary>
    /// Waits for records to work on, which are in the order of reading. Each result must be given to
    /// <see cref="ReleaseBatch"/>.
    /// </summary>
    /// <returns>Null after <see cref="Stop"/>.</returns>
    public async ValueTask<IReadOnlyList<Entry>?> TakeAsync()
    {
        while (true)
        {
            LinkedListNode<TaskCompletionSource> idle;
            TimeSpan wait;
            lock (_lock)
            {
                if (_isStopped)
                {
                    return null;
                }

                wait = GetTimeUntilNextBatch();
                if (wait == TimeSpan.Zero)
                {
                    return TakeBatch();
                }

                idle = _idleWorkers.AddLast(
                    new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            }

            await idle.Value.Task.WaitAsync(wait, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_lock)
            {
                idle.List?.Remove(idle);
            }
        }
    }

    /// <summary>
    /// Removes the finished records. Unfinished ones are retried after their <see cref="PendingRecord.Wait"/>.
    /// </summary>
    public void ReleaseBatch(IReadOnlyList<Entry> taken)
    {
        lock (_lock)
        {
            foreach (var entry in taken)
            {
                var sequence = entry.Sequence;
                var lane = entry.Sequence.Lane;
                if (entry.Record.IsFinished)
                {
                    // A batch is finished as a whole, so this entry is the first of its sequence.
                    sequence.Entries.Dequeue();
                    lane.Entries.Remove(entry.LaneNode!);
                    lane.Bytes -= entry.Record.Bytes;
                    lane.LastFinished = Math.Max(lane.LastFinished, entry.ReadOrder);
                    PauseOrResumePartition(lane);
                }
                else if (entry.Record.FailedAttempts > 0)
                {
                    entry.WaitStartedAt = time.GetTimestamp();
                    entry.QueuePosition = ++_lastQueuePosition;
                }

                sequence.TakenCount--;
                if (sequence.TakenCount == 0)
                {
                    lane.ActiveSequenceCount--;
                    Schedule(sequence);
                    Drain(lane);
                }
            }

            WakeWorkerAndReader();
        }
    }

    /// <summary>Lets no worker take further records.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
            while (_idleWorkers.Count > 0)
            {
                WakeWorker();
            }
        }

        _ = FinishAsync(partitions: null, areLost: true);
    }

    /// <summary>Lowers the offset to commit, so that a commit never skips an unfinished record.</summary>
    public CommittedOffset Limit(TopicPartition partition, CommittedOffset read)
    {
        lock (_lock)
        {
            if (!_lanes.TryGetValue(partition, out var lane))
            {
                return read;
            }

            // The oldest record need not have the lowest offset: offsets begin again after a topic was replaced or
            // truncated.
            var lowest = lane.Entries.MinBy(entry => entry.Record.Consumed.Offset)?.Record.Consumed;
            if (lowest is null || lowest.Offset >= read.Offset)
            {
                return read;
            }

            return new CommittedOffset(lowest.Offset, LeaderEpoch: lowest.LeaderEpoch);
        }
    }

    /// <summary>Drains partitions that are being revoked. Completes when no worker processes their records.</summary>
    /// <param name="partitions">Null for all.</param>
    public Task FinishAsync(IReadOnlyCollection<TopicPartition>? partitions, bool areLost)
    {
        lock (_lock)
        {
            var lanes = _lanes.Values.Where(lane => partitions is null || partitions.Contains(lane.Partition)).ToList();
            foreach (var lane in lanes)
            {
                lane.Drained ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                lane.IsAbandoned |= areLost || _isStopped;
                Drain(lane);
            }

            WakeWorkerAndReader();
            return Task.WhenAll(lanes.Select(lane => lane.Drained!.Task));
        }
    }

    public void Forget(IReadOnlyCollection<TopicPartition> partitions)
    {
        lock (_lock)
        {
            foreach (var partition in partitions)
            {
                _lanes.Remove(partition);
            }
        }
    }

    private Lane GetOrCreateLane(TopicPartition partition)
    {
        if (!_lanes.TryGetValue(partition, out var lane))
        {
            lane = new Lane(partition);
            _lanes[partition] = lane;
        }

        return lane;
    }

    private Sequence GetOrCreateSequence(Lane lane, byte[]? key)
    {
        // To keep the order of a whole partition, all its records share the sequence with the empty key.
        var sequenceKey = _isOrderedByKey ? key : [];
        if (sequenceKey is null)
        {
            return new Sequence(lane, key: null);
        }

        if (!lane.Sequences.TryGetValue(sequenceKey, out var sequence))
        {
            sequence = new Sequence(lane, sequenceKey);
            lane.Sequences[sequenceKey] = sequence;
        }

        return sequence;
    }

    /// <summary>Marks an idle sequence as ready, now or when its first record is due.</summary>
    private void Schedule(Sequence sequence)
    {
        if (!sequence.Entries.TryPeek(out var first))
        {
            if (sequence.Key is not null)
            {
                sequence.Lane.Sequences.Remove(sequence.Key);
            }

            return;
        }

        if (sequence.Lane.Drained is not null)
        {
            // The partition is being revoked, so Drain decides which of its sequences are ready.
            return;
        }

        var wait = GetRemainingWait(first);
        if (wait > TimeSpan.Zero)
        {
            // Timers have millisecond resolution and a maximum delay of some weeks, so round up and cap the delay at a
            // day. If the timer fires too early, OnDue schedules the sequence again.
            var due = TimeSpan.FromTicks(Math.Min(wait.Ticks, TimeSpan.TicksPerDay) + TimeSpan.TicksPerMillisecond);
            sequence.Timer = time.CreateTimer(_ => OnDue(sequence), null, due, Timeout.InfiniteTimeSpan);
        }
        else
        {
            SetReady(sequence, isReady: true);
        }
    }

    private void OnDue(Sequence sequence)
    {
        lock (_lock)
        {
            sequence.Timer?.Dispose();
            Schedule(sequence);
            WakeWorkerAndReader();
        }
    }

    private TimeSpan GetRemainingWait(Entry entry)
    {
        var wait = entry.Record.Wait;
        return wait > TimeSpan.Zero ? wait - time.GetElapsedTime(entry.WaitStartedAt) : TimeSpan.Zero;
    }

    private void SetReady(Sequence sequence, bool isReady)
    {
        if (sequence.IsReady == isReady)
        {
            return;
        }

        var recordCount = sequence.HasFailed ? 0 : sequence.Entries.Count;
        if (isReady)
        {
            _readySequences.Add(sequence);
            _readyRecordCount += recordCount;
            sequence.Lane.ActiveSequenceCount++;
        }
        else
        {
            _readySequences.Remove(sequence);
            _readyRecordCount -= recordCount;
            sequence.Lane.ActiveSequenceCount--;
        }

        sequence.IsReady = isReady;
    }

    /// <summary>
    /// Drains a partition that is being revoked. The commit stops at the first unfinished record, so the next owner
    /// would repeat all finished records after it. To avoid that, records that precede the last finished record are
    /// still processed, unless they have failed or are waiting for a delay.
    /// </summary>
    private void Drain(Lane lane)
    {
        if (lane.Drained is null)
        {
            return;
        }

        foreach (var sequence in lane.Entries.Select(entry => entry.Sequence)
            .Where(sequence => sequence.TakenCount == 0))
        {
            sequence.Timer?.Dispose();
            var first = sequence.Entries.Peek();
            SetReady(sequence, lane.CanStart(first) && !sequence.HasFailed && GetRemainingWait(first) <= TimeSpan.Zero);
        }

        if (lane.ActiveSequenceCount == 0)
        {
            lane.IsAbandoned = true;
            lane.Drained.TrySetResult();
        }
    }

    /// <returns>Zero if a worker may take records now, and infinite if none is ready.</returns>
    private TimeSpan GetTimeUntilNextBatch()
    {
        if (_readySequences.Min?.Entries.Peek() is not { } oldest)
        {
            return Timeout.InfiniteTimeSpan;
        }

        // Do not wait for a full batch if the partition is paused or being revoked: no more of its records will arrive.
        var expectsNoMoreRecords = oldest.Sequence.Lane is { IsPaused: true } or { Drained: not null };
        if (_readyRecordCount >= batchSize || oldest.Record.RequiresOwnBatch || expectsNoMoreRecords)
        {
            return TimeSpan.Zero;
        }

        var remaining = _batchWait - time.GetElapsedTime(oldest.WaitStartedAt);
        return remaining > TimeSpan.Zero ? remaining + TimeSpan.FromMilliseconds(1) : TimeSpan.Zero;
    }

    private List<Entry> TakeBatch()
    {
        List<Entry> taken = [];
        while (_readySequences.Min is { } sequence && FitsInBatch(sequence.Entries.Peek()))
        {
            SetReady(sequence, isReady: false);
            sequence.Lane.ActiveSequenceCount++;
            foreach (var entry in sequence.Entries)
            {
                if (sequence.TakenCount > 0 && !CanTake(entry, sequence.Lane))
                {
                    break;
                }

                taken.Add(entry);
                sequence.TakenCount++;
            }
        }

        taken.Sort(static (left, right) => left.ReadOrder.CompareTo(right.ReadOrder));
        WakeWorkerAndReader();
        return taken;

        bool CanTake(Entry entry, Lane lane) =>
            FitsInBatch(entry) && lane.CanStart(entry) && GetRemainingWait(entry) <= TimeSpan.Zero;

        bool FitsInBatch(Entry entry)
        {
            if (taken.Count == 0)
            {
                return true;
            }

            return taken.Count < batchSize && !entry.Record.RequiresOwnBatch && !taken[0].Record.RequiresOwnBatch;
        }
    }

    /// <summary>
    /// Wakes the reader if there is space, and one worker if there is work. That worker wakes the next when it takes
    /// its records.
    /// </summary>
    private void WakeWorkerAndReader()
    {
        if (_readySequences.Count > 0)
        {
            WakeWorker();
        }

        if (_isReaderIdle && HasCapacity)
        {
            _isReaderIdle = false;
            _consumer?.Wake();
        }
    }

    private void WakeWorker()
    {
        if (_idleWorkers.First is { } idle)
        {
            _idleWorkers.Remove(idle);
            idle.Value.SetResult();
        }
    }

    /// <summary>Pauses a partition that is full, and resumes it when it is half empty.</summary>
    private void PauseOrResumePartition(Lane lane)
    {
        var hysteresisFactor = lane.IsPaused ? 2 : 1;
        var isFull = lane.Entries.Count * hysteresisFactor >= _maxPerPartition
            || lane.Bytes * hysteresisFactor > options.Consumer.MaxPartitionBytes;
        if (isFull != lane.IsPaused && lane.Drained is null)
        {
            lane.IsPaused = isFull;
            if (isFull)
            {
                _consumer!.Pause(lane.Partition);
            }
            else
            {
                _consumer!.Resume(lane.Partition);
            }
        }
    }

    /// <summary>A record's place in the backlog.</summary>
    /// <param name="number">Counts records in the order of reading.</param>
    internal sealed class Entry(PendingRecord record, Sequence sequence, long number)
    {
        public PendingRecord Record => record;

        public Sequence Sequence => sequence;

        public long ReadOrder { get; } = number;

        /// <summary>
        /// The position in the workers' queue. Starts as <see cref="ReadOrder"/>; a failure raises it.
        /// </summary>
        public long QueuePosition { get; set; } = number;

        /// <summary>The timestamp from which <see cref="PendingRecord.Wait"/> counts.</summary>
        public long WaitStartedAt { get; set; }

        public LinkedListNode<Entry>? LaneNode { get; set; }
    }

    /// <summary>The unfinished records of one key, or of one partition.</summary>
    /// <param name="key">Null for a record that has no key, and so needs no order.</param>
    internal sealed class Sequence(Lane lane, byte[]? key)
    {
        public Lane Lane => lane;

        public byte[]? Key => key;

        public Queue<Entry> Entries { get; } = [];

        public long HeadQueuePosition => Entries.Peek().QueuePosition;

        public bool HasFailed => Entries.Peek().Record.FailedAttempts > 0;

        /// <summary>The number of entries at the head of the queue that a worker is processing.</summary>
        public int TakenCount { get; set; }

        public bool IsReady { get; set; }

        public ITimer? Timer { get; set; }
    }

    /// <summary>The unfinished records of one partition.</summary>
    internal sealed class Lane(TopicPartition partition)
    {
        public TopicPartition Partition => partition;

        public LinkedList<Entry> Entries { get; } = [];

        public Dictionary<byte[], Sequence> Sequences { get; } = new(KeyComparer);

        public long Bytes { get; set; }

        /// <summary>The number of sequences that are ready or being processed.</summary>
        public int ActiveSequenceCount { get; set; }

        /// <summary>The highest <see cref="Entry.ReadOrder"/> that is finished.</summary>
        public long LastFinished { get; set; }

        public bool IsPaused { get; set; }

        /// <summary>
        /// Null until the partition is being revoked. Completes when no worker processes its records or will take more.
        /// </summary>
        public TaskCompletionSource? Drained { get; set; }

        /// <summary>Whether no further record may be begun.</summary>
        public bool IsAbandoned { get; set; }

        private static EqualityComparer<byte[]> KeyComparer { get; } = EqualityComparer<byte[]>.Create(
            static (left, right) => left.AsSpan().SequenceEqual(right),
            static key =>
            {
                var hash = default(HashCode);
                hash.AddBytes(key);
                return hash.ToHashCode();
            });

        public bool CanStart(Entry entry) => Drained is null || (!IsAbandoned && entry.ReadOrder < LastFinished);
    }
}
