using System.Collections.Immutable;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>One partition's log on disk: segments, indexes, producer state, leader epochs; in Kafka's files.</summary>
/// <remarks>
/// Only one writer at a time (the replica's actor) may change the log. Concurrently, any thread may use
/// <see cref="Read"/>, the lookups, offsets and sizes, <see cref="Flush"/> and slices. Bad requests get an
/// <see cref="ErrorCode"/>. A disk error is reported to the environment's error sink; from then on the log throws
/// <see cref="LogIOException"/> and must be opened again. A resource shortage also throws that exception, but fails
/// only the one call unless the log <see cref="IsInterrupted"/>.
/// <para>
/// This class is a facade for appending, reading and removing records. The components that its constructor creates do
/// the work; each depends only on those created before it. Callers use three of them directly:
/// <see cref="Compaction"/>, <see cref="Completeness"/> and <see cref="Repair"/>.
/// </para>
/// </remarks>
public sealed partial class Log : IDisposable
{
    /// <summary>
    /// A value for the <c>entry</c> of <see cref="Append"/>: the caller guarantees that the transaction is open, so it
    /// is not checked.
    /// </summary>
    public const long AnyTransaction = -2;

    /// <summary>
    /// A value for the <c>entry</c> of <see cref="Append"/>: the marker ends a transaction with an earlier producer
    /// epoch than the marker's own (KIP-890).
    /// </summary>
    /// <remarks>
    /// If a transaction with the marker's own epoch is open, that is the next transaction. The marker is then a late
    /// duplicate, and is rejected.
    /// </remarks>
    public const long EarlierEpoch = -3;

    private readonly LogFolder _folder;
    private readonly LogOffsets _offsets;
    private readonly LogProducers _producers;
    private readonly FlushPolicy _flushPolicy;
    private readonly LogFlusher _flusher;
    private readonly PageCacheEvictor _evictor;
    private readonly LogReader _reader;
    private readonly TimestampSearch _timestamps;
    private readonly LogAppender _appender;
    private readonly LogTruncator _truncator;
    private readonly LogRetention _retention;
    private readonly EpochEndFile _lastStartOver;
    private readonly EpochEndFile _uncheckedEnd;

    /// <summary>This log's entry in the checkpoint of start offsets; 0 if it has none.</summary>
    private long _checkpointedStartOffset;
    private KeyIndex? _keys;

    private Log(LogFolder folder, LoadedLog loaded, in LogRecovery recovery)
    {
        _folder = folder;
        LeaderEpochs = loaded.LeaderEpochs;
        Recovery = loaded.Report;
        TopicId = PartitionMetadata.TryRead(folder.Disk, folder.FullPath);
        _lastStartOver = new EpochEndFile(folder, LogFiles.StartOver);
        _uncheckedEnd = new EpochEndFile(folder, LogFiles.UncheckedEnd);

        _offsets = new LogOffsets(loaded.LogStartOffset, recovery.HighWatermark, loaded.LogEndOffset)
        {
            Flushed = loaded.RecoveryPoint,
            RecoveryPoint = loaded.RecoveryPoint,
        };
        Segments = new LogSegments(folder, _offsets, [.. loaded.Segments], loaded.GapsBelow);
        _checkpointedStartOffset = StartOffsetEntry;
        _producers = new LogProducers(folder, Segments, _offsets, loaded.Producers);
        Completeness = new LogCompleteness(folder, Segments, _offsets, LeaderEpochs, loaded, recovery);
        _flushPolicy = new FlushPolicy(folder, Segments, _offsets);
        _flusher = new LogFlusher(folder, Segments, _offsets, LeaderEpochs, Completeness, _flushPolicy);
        Compaction = new LogCompaction(
            folder, Segments, _offsets, loaded.Producers, Completeness, recovery.CleanedOffset);
        DamageDetector = new DamageDetector(folder, Segments, LeaderEpochs, this);
        _evictor = new PageCacheEvictor(folder, Segments);
        _reader = new LogReader(folder, Segments, _offsets, LeaderEpochs, DamageDetector, _evictor);
        _timestamps = new TimestampSearch(folder, Segments, _offsets, LeaderEpochs, DamageDetector);
        _appender = new LogAppender(folder, Segments, _offsets, LeaderEpochs, _producers, _reader, _flushPolicy);
        _truncator = new LogTruncator(folder, Segments, _offsets, LeaderEpochs, _producers, _flusher, Compaction);
        _retention = new LogRetention(folder, Segments, _offsets, LeaderEpochs, _producers, _flusher, _appender);
        Repair = new LogRepair(this, folder, Segments, _offsets, LeaderEpochs, _producers, _flusher, Compaction)
        {
            HasRebuiltEpochs = loaded.HasRebuiltEpochs,
        };

        // Apply the high watermark now. It may not move until the next append, and READ_COMMITTED consumers would wait
        // until then.
        _producers.ApplyHighWatermark();
        if (Invariant.Enabled)
        {
            CheckInvariants();
        }
    }

    public string Folder => _folder.FullPath;
    public TopicPartition TopicPartition => _folder.TopicPartition;
    public LogSettings Settings => _folder.Settings;
    public LeaderEpochs LeaderEpochs { get; }
    public LogCompaction Compaction { get; }
    public LogCompleteness Completeness { get; }
    public LogRepair Repair { get; }

    /// <summary>The id of the topic that the records belong to; null if the folder does not record one.</summary>
    public Guid? TopicId { get; private set; }

    /// <summary>What opening the log repaired.</summary>
    public RecoveryReport Recovery { get; }

    /// <summary>The disk error or interruption that made this log unusable; null while it works.</summary>
    public Exception? Failure => _folder.Failure;

    /// <summary>Bytes of all segments' records.</summary>
    public long SizeInBytes => Segments.SizeInBytes;
    public int SegmentCount => Segments.All.Length;

    /// <summary>The index of this log's keys. It is empty and has no files until its owner advances it.</summary>
    public KeyIndex Keys
    {
        get
        {
            if (_keys is null)
            {
                Interlocked.CompareExchange(ref _keys, new KeyIndex(this), null);
            }

            return _keys;
        }
    }

    internal LogEnvironment Environment => _folder.Environment;
    internal bool IsClosed => _folder.IsClosed;
    internal LogSegments Segments { get; }
    internal LogFlusher Flusher => _flusher;
    internal DamageDetector DamageDetector { get; }
    internal bool HasStartToCheckpoint => LogStartOffset > 0 || Volatile.Read(ref _checkpointedStartOffset) > 0;

    // Identity, settings and closing

    /// <summary>Binds the folder to a topic id.</summary>
    public void WriteTopicId(Guid topicId) => _folder.GuardWrite(() =>
    {
        PartitionMetadata.Write(_folder.Disk, Folder, topicId);
        TopicId = topicId;
    });

    /// <summary>Like <see cref="WriteTopicId"/> for a new log, whose first flush does the syncs.</summary>
    internal void BindNewLogToTopic(Guid topicId, TopicIdFile ids) => _folder.GuardWrite(() =>
    {
        if (TopicId is { } boundTopicId && boundTopicId != topicId)
        {
            throw new InvalidOperationException($"'{Folder}' belongs to another topic.");
        }

        _folder.IsNew = true;
        PartitionMetadata.Create(_folder.Disk, Folder, topicId);
        ids.Record(TopicPartition.Topic, topicId);
        TopicId = topicId;
    });

    /// <summary>The new settings apply from the next append, roll and retention check.</summary>
    public void UpdateSettings(LogSettings settings)
    {
        _folder.Settings = settings;
        _producers.States.OwnFromEpoch = settings.OwnFromEpoch;
        _appender.RenewRollJitter();
    }

    /// <summary>
    /// Makes everything durable, writes the producer snapshot and closes the files. A failed log only closes them.
    /// </summary>
    public void Close()
    {
        if (IsClosed)
        {
            return;
        }

        try
        {
            _flusher.FlushForClose(_producers);
        }
        finally
        {
            Dispose();
        }
    }

    /// <summary>Closes the files without writing anything, as a crash would.</summary>
    public void Dispose()
    {
        lock (Segments.Lock)
        {
            if (IsClosed)
            {
                return;
            }

            _folder.MarkClosed();
            // A running flush or read must not open files any more, because the folder's name may belong to another log
            // before it ends.
            LeaderEpochs.Close();
            Segments.Close();
        }
        // Close the key index outside the lock, because the index may be waiting for that lock during a read.
        Volatile.Read(ref _keys)?.Close();
    }

    // Offsets

    /// <summary>Where the first segment begins; the log's start may lie within it.</summary>
    public long FirstSegmentOffset => Segments.All[0].BaseOffset;

    /// <summary>The first offset that readers may request.</summary>
    public long LogStartOffset => _offsets.Start;

    /// <summary>The entry that the checkpoint of start offsets needs; 0 if the first segment shows the start.</summary>
    internal long StartOffsetEntry
    {
        get
        {
            var start = LogStartOffset;
            return start > FirstSegmentOffset ? start : 0;
        }
    }

    /// <summary>
    /// The log start offset after a crash of the process. It is below <see cref="LogStartOffset"/> until the directory
    /// has checkpointed that offset.
    /// </summary>
    public long PersistedStartOffset =>
        Math.Min(LogStartOffset, Math.Max(FirstSegmentOffset, Volatile.Read(ref _checkpointedStartOffset)));

    /// <summary>First offset of the earliest open transaction; null when there is none.</summary>
    public long? FirstUnstableOffset => _offsets.FirstUnstable;

    /// <summary>
    /// The offset below which all records are committed, as far as this replica knows. Never above the log end offset.
    /// </summary>
    public long HighWatermark => _offsets.HighWatermark;

    /// <summary>The offset that the next record gets.</summary>
    public long LogEndOffset => _offsets.End;

    /// <summary>The last stable offset for a high watermark: below it no transaction is open.</summary>
    public long LastStableOffset(long highWatermark) => _offsets.LastStable(highWatermark);

    /// <summary>The end offset of the segment that holds the given offset.</summary>
    /// <returns>Null for the active segment.</returns>
    public long? NextSegmentBase(long baseOffset) => Segments.NextBaseOffset(baseOffset);

    /// <summary>
    /// Where <paramref name="epoch"/>, or the largest known below it, ends in this log (OffsetForLeaderEpoch).
    /// </summary>
    public EpochEnd EndOffsetForEpoch(int epoch) => LeaderEpochs.EndOf(epoch, LogEndOffset);

    /// <summary>Sets the high watermark. Transactions that ended below it become stable.</summary>
    public void OnHighWatermark(long highWatermark)
    {
        _offsets.HighWatermark = highWatermark;
        if (FirstUnstableOffset is not null)
        {
            _producers.ApplyHighWatermark();
        }

        if (Invariant.Enabled)
        {
            CheckInvariants();
        }
    }

    /// <summary>Called when the log directory has written its checkpoint of start offsets.</summary>
    /// <param name="offset">This log's entry; 0 if it has none.</param>
    internal void OnStartCheckpointed(long offset) => Volatile.Write(ref _checkpointedStartOffset, offset);

    // Appending

    /// <summary>
    /// Starts a leader epoch at the log end offset, as a leader does before its first append. An older epoch is
    /// ignored.
    /// </summary>
    public void AssignLeaderEpoch(int epoch) => _folder.GuardWrite(() =>
    {
        var isNew = LeaderEpochs.Assign(epoch, LogEndOffset);
        // If a replica becomes leader before it has caught up, lower its purged offset to its log end offset. The
        // records that it writes from there on are not those that were compacted on the former leader.
        if (isNew)
        {
            Compaction.Purged.Update(purgedOffset => Math.Min(purgedOffset, LogEndOffset));
        }

        if (Invariant.Enabled)
        {
            CheckInvariants();
        }
    });

    /// <summary>
    /// Appends one validated batch as the partition's leader, stamping its base offset and leader epoch in place.
    /// </summary>
    /// <remarks>
    /// One write and a fixed amount of work, regardless of the number of records; no fsync. The caller must check the
    /// CRC.
    /// </remarks>
    /// <param name="entry">
    /// The value that <see cref="TransactionOf"/> returned before the batch's transaction was verified to be open. If a
    /// marker was written since then, the batch is rejected: it would begin a transaction that never ends.
    /// </param>
    /// <param name="originalCrc">Of a batch that a failback replays: see <see cref="FailbackReplay"/>.</param>
    /// <returns>
    /// <see cref="ErrorCode.None"/>, also for a duplicate batch; otherwise the reason for the rejection.
    /// </returns>
    public AppendResult Append(
        Span<byte> batch,
        int leaderEpoch,
        AppendOrigin origin = AppendOrigin.Client,
        long entry = AnyTransaction,
        uint originalCrc = FailbackReplay.NoCrc)
    {
        var result = _appender.AppendAsLeader(batch, leaderEpoch, origin, entry, originalCrc);
        if (Invariant.Enabled)
        {
            CheckInvariants();
        }

        return result;
    }

    /// <summary>Starts collecting small batches that will be appended with one write.</summary>
    public AppendRun BeginRun(int leaderEpoch) => new(_appender, leaderEpoch, CheckInvariants);

    /// <summary>
    /// Appends batches as the leader sent them, keeping their offsets and epochs. An incomplete last batch is skipped.
    /// </summary>
    /// <remarks>
    /// Offsets must ascend from the log end offset or above it (compaction leaves gaps), and epochs must not descend.
    /// If an error is returned, nothing was appended.
    /// </remarks>
    /// <param name="leaderEpoch">
    /// The epoch of the leader that sent the batches. A batch with a later epoch is skipped, with all that follow it: a
    /// leader that was replaced while it sent its response may already have its successor's records in its files.
    /// </param>
    public AppendResult AppendAsFollower(ReadOnlySpan<byte> batches, int leaderEpoch = int.MaxValue)
    {
        var result = _appender.AppendAsFollower(batches, leaderEpoch);
        if (Invariant.Enabled)
        {
            CheckInvariants();
        }

        return result;
    }

    /// <summary>
    /// Appends batches of another cluster as the partition's leader: stamps the leader epoch in place, and keeps all
    /// else.
    /// </summary>
    /// <remarks>
    /// As <see cref="AppendAsFollower"/>. The topic's limits and its producers' sequences are not checked.
    /// </remarks>
    public AppendResult AppendMirrored(Span<byte> batches, int leaderEpoch)
    {
        var rest = batches;
        while (RecordBatchHeader.TryRead(rest, out var header) == ErrorCode.None && header.SizeInBytes <= rest.Length)
        {
            RecordBatchHeader.SetLeaderEpoch(rest, leaderEpoch);
            rest = rest[header.SizeInBytes..];
        }
        return AppendAsFollower(batches, leaderEpoch);
    }

    /// <summary>
    /// Seals the active segment, full or not, and starts a new one at the log end offset. Nothing happens when it is
    /// empty.
    /// </summary>
    public void Roll()
    {
        if (Segments.Active.Size > 0)
        {
            _folder.GuardWrite(() => _appender.RollAt(LogEndOffset));
        }

        if (Invariant.Enabled)
        {
            CheckInvariants();
        }
    }

    /// <summary>
    /// For a follower: asks the operating system to write appended bytes to disk, and to keep only the newest
    /// <see cref="LogEnvironment.CachedBytes"/> in the page cache. Call it after each append; it does not wait for the
    /// disk.
    /// </summary>
    /// <remarks>
    /// Records stay cached if this replica was read recently, or if the topic is compacted, because the next leader
    /// reads such a log completely.
    /// </remarks>
    /// <param name="appended">Bytes appended since the last call.</param>
    public void EvictReplicatedBytes(int appended) => _evictor.OnAppended(appended);

    /// <summary>
    /// Moves the log's end forward without records, so that the offsets of lost records are not used again.
    /// </summary>
    public void SkipTo(long offset, int leaderEpoch)
    {
        // A gap before the log's start would cut off the earlier records in tiered storage.
        var mayFollowTieredRecords = Settings.RemoteStorageEnable && LogStartOffset > 0;
        var mayStartOver = LogStartOffset == LogEndOffset && !mayFollowTieredRecords;
        if (mayStartOver && offset > LogEndOffset)
        {
            TruncateFullyAndStartAt(offset);
        }

        var epoch = Math.Max(leaderEpoch, LeaderEpochs.Latest ?? leaderEpoch);
        while (LogEndOffset < offset)
        {
            var offsetCount = (int)Math.Min(offset - LogEndOffset, int.MaxValue);
            var result = AppendAsFollower(EmptyBatch.Create(LogEndOffset, offsetCount, epoch));
            if (result.Error != ErrorCode.None)
            {
                throw new InvalidOperationException(result.Message);
            }
        }
        // Start a new segment, so that restoring a backup of the old segment file cannot overwrite new records.
        Roll();
    }

    // Producers

    public int ProducerCount => _producers.States.Count;

    /// <summary>Whether the log has state for this producer. Only the log's writer may call it.</summary>
    public bool KnowsProducer(long producerId) => _producers.States.Producers.ContainsKey(producerId);

    /// <summary>
    /// Whether the batch is a duplicate, judged by its producer's sequence numbers. Only the log's writer may call it.
    /// </summary>
    public bool IsDuplicateBatch(ReadOnlySpan<byte> batch) =>
        RecordBatchHeader.TryRead(batch, out var header) == ErrorCode.None
        && _producers.States.Producers.TryGetValue(header.ProducerId, out var producer)
        && producer.TryFindDuplicate(header, out _);

    /// <summary>
    /// Finds an open transaction that the batch proves to have ended: a producer gets a later epoch only with a marker.
    /// Only the log's writer may call it.
    /// </summary>
    /// <returns>Null unless the log lacks such a marker.</returns>
    public (long ProducerId, long FirstOffset)? FindTransactionWithLostMarker(ReadOnlySpan<byte> batch)
    {
        var hasTransactionalRecords = RecordBatchHeader.TryRead(batch, out var header) == ErrorCode.None
            && header is { IsTransactional: true, IsControl: false };
        if (!hasTransactionalRecords || !_producers.States.Producers.TryGetValue(header.ProducerId, out var producer))
        {
            return null;
        }

        var lacksMarker = producer.InTransaction && producer.Epoch < header.ProducerEpoch;
        return lacksMarker ? (producer.ProducerId, producer.TransactionFirstOffset) : null;
    }

    /// <summary>
    /// Whether a producer has an open transaction here, and the entry value that distinguishes this transaction from
    /// later ones (see <see cref="Append"/>). Thread-safe.
    /// </summary>
    public (bool IsOpen, long Entry) TransactionOf(long producerId, short epoch) =>
        _producers.States.TransactionOf(producerId, epoch);

    /// <summary>The producers that the partition remembers. Safe on any thread.</summary>
    public IReadOnlyList<ProducerDescription> DescribeProducers() => _producers.States.Describe();

    /// <summary>Forgets producers that were silent for <c>producer.id.expiration.ms</c>.</summary>
    public void ExpireProducers() =>
        _producers.States.Expire(Environment.ExpiryNowMs, Settings.ProducerIdExpirationMs, Environment.MonotonicNow);

    // Reading

    /// <summary>
    /// Reads bytes of one segment, starting at the batch that holds <paramref name="offset"/>. Lock-free and
    /// thread-safe.
    /// </summary>
    /// <remarks>
    /// Each whole batch is checked first: most clients check no CRC, and none can notice a changed offset.
    /// </remarks>
    /// <param name="maxOffsetExclusive">
    /// No batch from this offset on is returned: the high watermark, the last stable or the log end offset.
    /// </param>
    /// <param name="maxBytes">The last batch may be cut to fit, as clients expect; the first one never is.</param>
    /// <param name="atLeastOneBatch">
    /// Whether a first batch above <paramref name="maxBytes"/> is returned whole, or not at all (KIP-74).
    /// </param>
    /// <returns>
    /// Null if there are no bytes. <see cref="LogReadInfo.Error"/> is then none,
    /// <see cref="ErrorCode.OffsetOutOfRange"/>, <see cref="ErrorCode.CorruptMessage"/> if the file holds no valid
    /// batch there, or <see cref="ErrorCode.NotLeaderOrFollower"/> if the log was closed meanwhile.
    /// </returns>
    public LogSlice? Read(
        long offset, long maxOffsetExclusive, int maxBytes, bool atLeastOneBatch, out LogReadInfo info) =>
        _reader.Read(offset, maxOffsetExclusive, maxBytes, atLeastOneBatch, out info);

    /// <summary>Like <see cref="Read"/>, but does not repeat <see cref="RecentChecks"/>.</summary>
    public LogSlice? ReadForFetch(
        long offset, long maxOffsetExclusive, int maxBytes, bool atLeastOneBatch, out LogReadInfo info) =>
        _reader.ReadForFetch(offset, maxOffsetExclusive, maxBytes, atLeastOneBatch, out info);

    /// <summary>Like <see cref="Read"/>, but leaves out a last batch that does not fit.</summary>
    /// <param name="maxRecords">
    /// The read ends with the batch that reaches this number of records; null for no such limit.
    /// </param>
    public LogSlice? ReadWholeBatches(
        long offset,
        long maxOffsetExclusive,
        int maxBytes,
        long? maxRecords,
        bool atLeastOneBatch,
        out LogReadInfo info) =>
        _reader.ReadWholeBatches(offset, maxOffsetExclusive, maxBytes, maxRecords, atLeastOneBatch, out info);

    /// <summary>
    /// Finds how much <see cref="Read"/> could return, without reading or checking records. Lock-free and thread-safe.
    /// </summary>
    /// <param name="previous">The caller's last result, from which the search continues if it still applies.</param>
    /// <returns>Null if waiting would not add to the read: it ends at a segment's end, or fails.</returns>
    public LogExtent? Measure(long offset, long maxOffsetExclusive, LogExtent? previous) =>
        _reader.Measure(offset, maxOffsetExclusive, previous);

    /// <summary>Bytes between two offsets, counted up to <paramref name="limit"/>. The records are not read.</summary>
    public long BytesBetween(long offset, long maxOffsetExclusive, long limit = long.MaxValue) =>
        _reader.BytesBetween(offset, maxOffsetExclusive, limit);

    /// <summary>The aborted transactions that a READ_COMMITTED reader of these offsets has to skip.</summary>
    /// <exception cref="LogIOException">
    /// The disk failed, an index is damaged, or the log was closed or these records were deleted.
    /// </exception>
    public ImmutableArray<AbortedTransaction> AbortedTransactions(long fromOffset, long toExclusive) =>
        _reader.AbortedTransactions(fromOffset, toExclusive);

    /// <summary>
    /// The first record whose timestamp is at least <paramref name="timestampMs"/>, and that is below the limit.
    /// </summary>
    /// <param name="maxOffsetExclusive">
    /// The high watermark, or the last stable offset for a READ_COMMITTED client.
    /// </param>
    public TimestampOffset FindByTimestamp(long timestampMs, long maxOffsetExclusive) =>
        _timestamps.FindByTimestamp(timestampMs, maxOffsetExclusive);

    /// <summary>
    /// The record with the largest timestamp at or above the log start offset; the first if several have it
    /// (ListOffsets -3, KIP-734). None in an empty log.
    /// </summary>
    /// <remarks>
    /// Kafka can return a record below the log start offset, if it has the largest timestamp of its segment. No client
    /// can read that offset.
    /// </remarks>
    public TimestampOffset FindMaxTimestamp() => _timestamps.FindMaxTimestamp();

    /// <summary>
    /// The first record of a batch at or above an offset whose timestamp is at least <paramref name="timestampMs"/>.
    /// </summary>
    public static TimestampOffset FindInBatch(
        ReadOnlySpan<byte> batch, in RecordBatchHeader header, long fromOffset, long timestampMs) =>
        TimestampSearch.FindInBatch(batch, header, fromOffset, timestampMs);

    /// <summary>A batch's record with the largest timestamp from an offset on.</summary>
    public static TimestampOffset FindLatestInBatch(
        ReadOnlySpan<byte> batch, in RecordBatchHeader header, long fromOffset) =>
        TimestampSearch.FindLatestInBatch(batch, header, fromOffset);

    /// <summary>
    /// Whether an offset from the log start up to this one may lack a readable record, as after compaction. Blocks on
    /// the disk, and reads the log up to the first gap.
    /// </summary>
    public bool HasGapBelow(long offset) => _truncator.HasGapBelow(offset);

    // Flushing

    /// <summary>The offset below which records and indexes are durable.</summary>
    public long RecoveryPoint => _offsets.RecoveryPoint;

    /// <summary>
    /// The offset below which records are durable. Their indexes are durable only below <see cref="RecoveryPoint"/>.
    /// </summary>
    public long FlushedOffset => _offsets.Flushed;

    /// <inheritdoc cref="FlushPolicy.MustFlush"/>
    public bool MustFlush => _flushPolicy.MustFlush;

    /// <inheritdoc cref="FlushPolicy.IsFullFlushDue"/>
    public bool FlushDue => _flushPolicy.IsFullFlushDue;

    /// <summary>
    /// Makes everything below <paramref name="upToOffset"/> durable and moves the recovery point there. Blocks on the
    /// disk, so call it on a dedicated thread. May run concurrently with the writer.
    /// </summary>
    /// <returns>The recovery point.</returns>
    public long Flush(long upToOffset = long.MaxValue)
    {
        _flusher.Flush(upToOffset);
        return RecoveryPoint;
    }

    /// <summary>
    /// Like <see cref="Flush"/>, but moves only <see cref="FlushedOffset"/> to the log's end. That takes one sync,
    /// unless a segment or a leader epoch has begun.
    /// </summary>
    public void FlushRecords() => _flusher.FlushRecords(joinsJournal: false);

    // Truncation and retention

    /// <summary>
    /// Drops every record from <paramref name="offset"/> on. Used by a follower that has diverged from its leader.
    /// </summary>
    /// <returns>True when anything was dropped.</returns>
    public bool TruncateTo(long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        var hasDropped = _truncator.TruncateTo(offset);
        if (Invariant.Enabled)
        {
            CheckInvariants();
        }

        return hasDropped;
    }

    /// <summary>
    /// Saves the records that a truncation to the offset would drop, in files named <c>*.log.damaged</c>. Blocks on the
    /// disk.
    /// </summary>
    /// <exception cref="LogIOException">The copy has failed, for example for lack of space.</exception>
    public void SaveCopyFrom(long offset) => _truncator.SaveCopyFrom(offset);

    /// <summary>
    /// Drops all records and continues at <paramref name="offset"/>. Used by a follower whose log is outside its
    /// leader's offset range.
    /// </summary>
    public void TruncateFullyAndStartAt(long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        _truncator.TruncateFullyAndStartAt(offset);
        if (Invariant.Enabled)
        {
            CheckInvariants();
        }
    }

    /// <summary>
    /// The last offset at which a leader has had this log start empty, and that leader's epoch.
    /// <see cref="EpochEnd.Unknown"/> if none has. Thread-safe.
    /// </summary>
    /// <remarks>The empty log has no leader epochs, so only this shows whether later leaders wrote below it.</remarks>
    public EpochEnd LastStartOver => _lastStartOver.End;

    /// <summary>
    /// As <see cref="TruncateFullyAndStartAt"/>, where the leader of an epoch has chosen the offset. Blocks on the
    /// disk.
    /// </summary>
    public void StartOverInEpoch(int leaderEpoch, long offset)
    {
        // First, so that a crash cannot leave the empty log without it.
        SetLastStartOver(new EpochEnd(leaderEpoch, offset));
        TruncateFullyAndStartAt(offset);
    }

    /// <summary>Sets <see cref="LastStartOver"/> durably. Blocks on the disk.</summary>
    public void SetLastStartOver(EpochEnd startOver) => _folder.GuardWrite(() => _lastStartOver.Write(startOver));

    /// <summary>
    /// Where the log ended when it began to lead, although tiered storage may have had more. Null once a comparison
    /// has found no conflict. Thread-safe.
    /// </summary>
    public EpochEnd? UncheckedEnd => _uncheckedEnd.StoredEnd;

    /// <summary>Sets <see cref="UncheckedEnd"/> durably. Blocks on the disk.</summary>
    public void SetUncheckedEnd(EpochEnd end) => _folder.GuardWrite(() => _uncheckedEnd.Write(end));

    /// <summary>Blocks on the disk if there is an <see cref="UncheckedEnd"/>.</summary>
    public void ClearUncheckedEnd()
    {
        if (UncheckedEnd is not null)
        {
            _folder.GuardWrite(_uncheckedEnd.Delete);
        }
    }

    /// <summary>
    /// Raises the log start offset, for DeleteRecords or to follow the leader; never lowers it. Whole segments below it
    /// are deleted.
    /// </summary>
    /// <returns>
    /// <see cref="ErrorCode.OffsetOutOfRange"/> when <paramref name="offset"/> is above the log end offset.
    /// </returns>
    public ErrorCode AdvanceLogStartOffset(long offset)
    {
        var error = _retention.AdvanceStart(offset);
        if (Invariant.Enabled)
        {
            CheckInvariants();
        }

        return error;
    }

    /// <summary>
    /// Deletes the oldest segments that exceed <c>retention.ms</c> or <c>retention.bytes</c> or are below the log start
    /// offset, and the files whose deletion delay has passed. With an empty <c>cleanup.policy</c> only the log start
    /// offset counts.
    /// </summary>
    /// <param name="highWatermark">
    /// Only segments below this offset are deleted. With <c>remote.storage.enable</c>, pass the offset below which
    /// records are both committed and copied.
    /// </param>
    /// <returns>Segments deleted.</returns>
    public int DeleteExpiredSegments(long highWatermark)
    {
        var count = _retention.DeleteExpired(highWatermark);
        if (Invariant.Enabled)
        {
            CheckInvariants();
        }

        return count;
    }

    /// <summary>
    /// Deletes the files of segments that were removed <c>file.delete.delay.ms</c> ago. A segment that a reader holds
    /// is deleted when the reader releases it.
    /// </summary>
    public void DeleteFilesDue() => Segments.Change(Segments.DeleteFilesDue);

    /// <summary>
    /// Checks the invariants that hold after each change. A failed log is skipped, because it may have stopped halfway.
    /// </summary>
    /// <remarks>
    /// The log start offset is not compared with the high watermark, because the metadata log never sets a high
    /// watermark. The log's owner checks that if needed.
    /// </remarks>
    internal void CheckInvariants()
    {
        if (!_folder.IsUsable)
        {
            return;
        }

        Invariant.Check(0 <= LogStartOffset && LogStartOffset <= LogEndOffset);
        Invariant.Check(HighWatermark <= LogEndOffset);
        Invariant.Check(
            FirstUnstableOffset is null
                || (LogStartOffset <= FirstUnstableOffset && FirstUnstableOffset <= LogEndOffset));
        Invariant.Check(FlushedOffset <= LogEndOffset);
        Invariant.Check(Compaction.CleanedOffset <= LogEndOffset);
        Invariant.Check(_producers.States.EndOffset == LogEndOffset);

        // Nothing is asserted of the offsets in a segment's batches, because damage can change them.
        var segments = Segments.All;
        for (var i = 1; i < segments.Length; i++)
        {
            Invariant.Check(segments[i - 1].BaseOffset < segments[i].BaseOffset);
        }

        Invariant.Check(segments[^1].Size > 0 || segments[^1].BaseOffset == LogEndOffset);

        var epochs = LeaderEpochs.Starts;
        for (var i = 1; i < epochs.Length; i++)
        {
            Invariant.Check(
                epochs[i - 1].Epoch < epochs[i].Epoch && epochs[i - 1].StartOffset <= epochs[i].StartOffset);
        }
        Invariant.Check(epochs.IsEmpty || epochs[^1].StartOffset <= LogEndOffset);
    }
}
