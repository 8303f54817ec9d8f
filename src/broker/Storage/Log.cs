using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Storage;

/// <summary>One partition's log on disk: segments, indexes, producer state, leader epochs; in Kafka's files.</summary>
/// <remarks>
/// Only one writer at a time (the replica's actor) may change the log. Concurrently, any thread may use <see cref="Read"/>, the lookups, offsets and
/// sizes, <see cref="Flush"/> and slices. Bad requests get an <see cref="ErrorCode"/>. A disk error is reported to the environment's error sink; from
/// then on the log throws <see cref="LogIOException"/> and must be opened again.
/// </remarks>
public sealed partial class Log : IDisposable
{
    private readonly LogEnvironment _environment;
    private readonly ProducerStates _producers;
    private readonly Lock _recoveryPointLock = new();
    private readonly List<(Segment Segment, long DueMs)> _condemned = [];
    private Segment[] _segments;
    private LogSettings _settings;
    private long _logStartOffset;
    private long _writtenStartOffset;
    private long _logEndOffset;
    private long _highWatermark;
    private long _recoveryPoint;
    private long _firstUnstableOffset = NoOffset;
    private long _lastFlushMs;
    private int _truncations;
    private int _syncedTruncations;
    private long _rollJitterMs;
    private LogIOException? _failure;
    private Guid? _topicId;
    private bool _closed;

    private const long NoOffset = -1;

    private Log(
        string folder, TopicPartition topicPartition, LogSettings settings, LogEnvironment environment, LoadedLog loaded, in LogRecovery recovery)
    {
        Folder = folder;
        TopicPartition = topicPartition;
        _settings = settings;
        _environment = environment;
        _segments = [.. loaded.Segments];
        _producers = loaded.Producers;
        LeaderEpochs = loaded.LeaderEpochs;
        Recovery = loaded.Report;
        _writtenStartOffset = _logStartOffset = loaded.LogStartOffset;
        _logEndOffset = loaded.LogEndOffset;
        _highWatermark = Math.Clamp(recovery.HighWatermark, _logStartOffset, _logEndOffset);
        _recoveryPoint = loaded.RecoveryPoint;
        // A cleaned offset above the log's end refers to records that a crash removed. To be safe, compact the whole log again.
        _cleanedOffset = recovery.CleanedOffset <= _logEndOffset ? recovery.CleanedOffset : 0;
        _lastFlushMs = environment.NowMs;
        _rollJitterMs = NextRollJitter();
        _topicId = PartitionMetadata.TryRead(environment.Disk, folder);
        _purgedOffset = ReadPurgedOffset();
        _isReplica = recovery.IsReplica;
        _gapsBelow = loaded.GapsBelow;
        _mayBeIncomplete = loaded.MayBeIncomplete;
        HasRebuiltEpochs = loaded.HasRebuiltEpochs;
        _expectedEndOffset = loaded.ExpectedEndOffset;
        _committedAtStart = recovery.IsForeign ? 0 : recovery.HighWatermark;
        // Apply the high watermark now. It may not move until the next append, and READ_COMMITTED consumers would wait until then.
        _producers.OnHighWatermark(_highWatermark);
        PublishFirstUnstableOffset();
    }

    public string Folder { get; }
    public TopicPartition TopicPartition { get; }
    public LeaderEpochs LeaderEpochs { get; }

    /// <summary>What opening the log repaired.</summary>
    public RecoveryReport Recovery { get; }
    public LogSettings Settings => Volatile.Read(ref _settings);

    /// <summary>The first offset that readers may ask for.</summary>
    public long LogStartOffset => Volatile.Read(ref _logStartOffset);

    /// <summary>
    /// The log start offset after a crash of the process. It is below <see cref="LogStartOffset"/> until the directory has checkpointed that offset.
    /// </summary>
    public long KeptStartOffset => Math.Min(LogStartOffset, Math.Max(FirstSegmentOffset, Volatile.Read(ref _writtenStartOffset)));

    /// <summary>The offset that the next record gets.</summary>
    public long LogEndOffset => Volatile.Read(ref _logEndOffset);

    /// <summary>Everything below is committed, as far as this replica knows. Exclusive; between the log's start and its end.</summary>
    public long HighWatermark => Volatile.Read(ref _highWatermark);

    /// <summary>Everything below is durable.</summary>
    public long RecoveryPoint => Volatile.Read(ref _recoveryPoint);

    /// <summary>First offset of the earliest open transaction; null when there is none.</summary>
    public long? FirstUnstableOffset => Volatile.Read(ref _firstUnstableOffset) is var offset and >= 0 ? offset : null;

    /// <summary>Bytes of all segments' records.</summary>
    public long SizeInBytes
    {
        get
        {
            long size = 0;
            foreach (var segment in Segments) size += segment.Size;
            return size;
        }
    }

    /// <summary>Where the first segment begins; the log's start may lie within it.</summary>
    public long FirstSegmentOffset => Segments[0].BaseOffset;
    public int SegmentCount => Segments.Length;
    public int ProducerCount => _producers.Count;

    /// <summary>Whether the log has state for this producer. Only the log's writer may call it.</summary>
    public bool KnowsProducer(long producerId) => _producers.Producers.ContainsKey(producerId);

    /// <summary>Whether the batch is a duplicate, judged by its producer's sequence numbers. Only the log's writer may call it.</summary>
    public bool HasAlready(ReadOnlySpan<byte> batch) =>
        RecordBatchHeader.TryRead(batch, out var header) == ErrorCode.None
        && _producers.Producers.TryGetValue(header.ProducerId, out var producer)
        && producer.TryFindDuplicate(header, out _);

    /// <summary>
    /// Whether a producer has an open transaction here, and the entry value that distinguishes this transaction from later ones (see
    /// <see cref="Append"/>). Thread-safe.
    /// </summary>
    public (bool IsOpen, long Entry) TransactionOf(long producerId, short epoch) => _producers.TransactionOf(producerId, epoch);

    /// <summary>The producers that the partition remembers. Safe on any thread.</summary>
    public IReadOnlyList<ProducerDescription> DescribeProducers() => _producers.Describe();

    /// <summary>The disk error that made this log unusable; null while it works.</summary>
    public Exception? Failure => Volatile.Read(ref _failure);

    /// <summary>The number of truncations since the log was opened.</summary>
    internal int Truncations => Volatile.Read(ref _truncations);

    internal Segment[] Segments => Volatile.Read(ref _segments);
    private Segment Active => _segments[^1];

    /// <summary>Opens a partition's folder, creates it when it is missing, and repairs what a crash left.</summary>
    /// <param name="folder">Named <c>topic-partition</c>, or as <see cref="LogFiles.FutureFolder"/>.</param>
    /// <exception cref="LogIOException">The disk failed; the error was reported to the error sink.</exception>
    public static Log Open(string folder, LogSettings settings, LogEnvironment environment, LogRecovery recovery) =>
        Open(folder, settings, environment, recovery, replaced: null);

    /// <param name="replaced">
    /// A log with the same records that is no longer written. Its producer state is taken over, because it is more complete than that in the files.
    /// </param>
    internal static Log Open(string folder, LogSettings settings, LogEnvironment environment, LogRecovery recovery, Log? replaced)
    {
        folder = Path.GetFullPath(folder);
        if (!LogFiles.TryParseFolder(Path.GetFileName(folder), out var topicPartition, out _))
        {
            throw new ArgumentException($"'{folder}' is no partition's folder.", nameof(folder));
        }
        var loader = new LogLoader(folder, settings, environment, recovery);
        try
        {
            var loaded = loader.Load();
            if (replaced?.LogEndOffset == loaded.LogEndOffset) loaded = loaded with { Producers = replaced._producers };
            var log = new Log(folder, topicPartition, settings, environment, loaded, recovery);
            log.ReportRecovery();
            // The checkpoints that prove a loss are lowered next. The recovery point may also rise, and the next start then trusts the summary.
            if (loaded.GapsBelow > 0 || loaded.ExpectedEndOffset > 0 || loaded.HasStaleSummary) log.WriteSummary();
            return log;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            loader.Abandon();
            if (error is LogIOException) throw;
            environment.Errors.DiskFailed(Path.GetDirectoryName(folder)!, error);
            throw new LogIOException($"Cannot open the log of {topicPartition} in '{folder}': {error.Message}", error);
        }
    }

    private void ReportRecovery()
    {
        var logger = _environment.Logger;
        if (!Recovery.IsClean) StorageEvents.Repaired(logger, TopicPartition, Recovery);
        if (ExpectedEndOffset > 0) StorageEvents.EndsEarly(logger, TopicPartition, LogEndOffset, ExpectedEndOffset);
        foreach (var range in Damage) StorageEvents.Damaged(logger, TopicPartition, range.From, range.To - 1, range.Reason);
    }

    /// <summary>The last stable offset for a high watermark: below it no transaction is open.</summary>
    public long LastStableOffset(long highWatermark) =>
        FirstUnstableOffset is { } unstable && unstable < highWatermark ? unstable : highWatermark;

    /// <summary>Sets the high watermark. Transactions that ended below it become stable.</summary>
    public void OnHighWatermark(long highWatermark)
    {
        Volatile.Write(ref _highWatermark, highWatermark);
        if (Volatile.Read(ref _firstUnstableOffset) < 0) return;
        _producers.OnHighWatermark(highWatermark);
        PublishFirstUnstableOffset();
    }

    /// <summary>Starts a leader epoch at the log end offset, as a leader does before its first append. An older epoch is ignored.</summary>
    public void AssignLeaderEpoch(int epoch) => Guarded(() =>
    {
        // If a replica becomes leader before it has caught up, lower its purged offset to its log end offset. The records that it writes from there
        // on are not those that were compacted on the former leader.
        if (LeaderEpochs.Assign(epoch, _logEndOffset)) KeepPurgedOffset(own => Math.Min(own, _logEndOffset));
    });

    /// <summary>The new settings apply from the next append, roll and retention check.</summary>
    public void UpdateSettings(LogSettings settings)
    {
        Volatile.Write(ref _settings, settings);
        _producers.OwnFromEpoch = settings.OwnFromEpoch;
        _rollJitterMs = NextRollJitter();
    }

    /// <summary>Forgets producers that were silent for <c>producer.id.expiration.ms</c>.</summary>
    public void ExpireProducers() => _producers.Expire(_environment.NowMs, _settings.ProducerIdExpirationMs);

    /// <summary>The id of the topic that the records belong to; null if the folder does not record one.</summary>
    public Guid? TopicId => _topicId;

    /// <summary>Binds the folder to a topic id.</summary>
    public void WriteTopicId(Guid topicId) => Guarded(() =>
    {
        PartitionMetadata.Write(_environment.Disk, Folder, topicId);
        _topicId = topicId;
    });

    /// <summary>Makes everything durable, writes the producer snapshot and closes the files. A failed log only closes them.</summary>
    public void Close()
    {
        if (_closed) return;
        try
        {
            lock (_flushing)
            {
                if (_failure is null) Guarded(WriteAll);
            }
        }
        finally
        {
            ReleaseAll();
        }
    }

    private void WriteAll()
    {
        Active.Seal(trim: _settings.Preallocate);
        // A log that has not changed since it was opened needs no sync. On a large node that is true of most partitions.
        var snapshotWritten = WriteProducerSnapshot(sync: true);
        if (!FlushNow(long.MaxValue) && snapshotWritten) _environment.Disk.SyncFolder(Folder);
        WriteSummary(withActive: true);
    }

    /// <summary>Closes the files without writing anything, as a crash would.</summary>
    public void Dispose() => ReleaseAll();

    /// <summary>Called when the log directory has checkpointed this log start offset.</summary>
    internal void StartWritten(long offset) => Volatile.Write(ref _writtenStartOffset, offset);

    /// <returns>The exception to throw. The log is marked as failed, unless it is closed or a reader only ran out of file descriptors.</returns>
    internal LogIOException Fail(Exception error)
    {
        if (error is LogIOException known) return known;
        // The folder of a closed log may have been deleted or renamed before a late reader opened a file. That is no disk failure.
        if (Volatile.Read(ref _closed)) return new LogIOException($"The log of {TopicPartition} is closed.", error);
        var failure = new LogIOException($"The disk under {TopicPartition} in '{Folder}' failed: {error.Message}", error);
        if (Interlocked.CompareExchange(ref _failure, failure, null) is { } earlier) return earlier;
        StorageEvents.Failed(_environment.Logger, TopicPartition, Folder, error);
        _environment.Errors.DiskFailed(Path.GetDirectoryName(Folder)!, error);
        return failure;
    }

    // Any failed write makes the log unusable, even if the disk is healthy, because the state in memory may be ahead of the files.
    private LogIOException FailWriting(Exception error)
    {
        var failure = Fail(error);
        return Interlocked.CompareExchange(ref _failure, failure, null) ?? failure;
    }

    internal void Release(Segment segment)
    {
        if (!segment.LetGo()) return;
        // Delete in the background, so that neither a reader nor the writer waits for the deletion of a large file.
        if (segment.IsCondemned) _environment.Aside(() => End(segment));
        else End(segment);
    }

    private void End(Segment segment)
    {
        try
        {
            segment.End();
        }
        catch (Exception error) when (error.IsDiskError())
        {
            // Fail the log, but do not throw: the caller's own operation has succeeded.
            Fail(error);
        }
    }

    private void ReleaseAll()
    {
        lock (_segmentsLock)
        {
            if (_closed) return;
            lock (_purging) Volatile.Write(ref _closed, true);
            // A running flush or read must not open files any more, because the folder's name may belong to another log before it ends.
            LeaderEpochs.Close();
            foreach (var segment in _segments)
            {
                segment.StayClosed();
                segment.Release();
            }
            // Skip the deletion delay, which exists only for readers in this process. The last reader deletes a segment that is still held.
            // Not in the background: at a stop, those threads have ended by now.
            foreach (var (segment, _) in _condemned)
            {
                segment.StayClosed();
                if (segment.LetGo()) End(segment);
            }
            _condemned.Clear();
        }
    }

    private void ThrowIfUnusable()
    {
        if (_failure is { } failure) throw failure;
        ObjectDisposedException.ThrowIf(_closed, this);
    }

    private void Guarded(Action action)
    {
        ThrowIfUnusable();
        try
        {
            action();
        }
        catch (Exception error) when (error.IsDiskError())
        {
            throw FailWriting(error);
        }
    }

    private T Guarded<T>(Func<T> function)
    {
        ThrowIfUnusable();
        try
        {
            return function();
        }
        catch (Exception error) when (error.IsDiskError())
        {
            throw Fail(error);
        }
    }

    /// <remarks>
    /// Retention may have deleted the start of an open transaction. The offset is then raised to the log start offset, so that consumers
    /// never get a deleted offset.
    /// </remarks>
    private void PublishFirstUnstableOffset() =>
        Volatile.Write(ref _firstUnstableOffset, _producers.FirstUnstableOffset is { } first ? Math.Max(first, _logStartOffset) : NoOffset);

    /// <returns>False if the file already has this content.</returns>
    private bool WriteProducerSnapshot(bool sync)
    {
        var path = LogFiles.Path(Folder, _producers.EndOffset, LogFiles.SnapshotSuffix);
        var bytes = ProducerSnapshot.Write(_producers.Producers.Values);
        if (_environment.Disk.FileExists(path) && _environment.Disk.ReadAll(path).AsSpan().SequenceEqual(bytes)) return false;
        _environment.Disk.Replace(path, bytes, sync, syncFolder: false);
        return true;
    }

    private long NextRollJitter() => _settings.SegmentJitterMs <= 0
        ? 0
        : _environment.NextRandom() % Math.Max(1, Math.Min(_settings.SegmentJitterMs, _settings.SegmentMs));
}
