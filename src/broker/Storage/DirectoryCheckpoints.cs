using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// The checkpoint files of a log directory. They keep four offsets per log: recovery point, log start offset, high
/// watermark and cleaned offset.
/// </summary>
/// <remarks>
/// The files have Kafka's format and identify a partition by topic name, which a later topic may reuse. So a new log
/// gets its name only after the entries of an earlier log with that name are removed
/// (<see cref="RemoveStaleEntries"/>). Thread-safe.
/// </remarks>
/// <param name="logs">Returns the logs that the directory holds now.</param>
internal sealed class DirectoryCheckpoints(LogEnvironment environment, string directory, Func<IEnumerable<Log>> logs)
{
    private readonly Lock _writeLock = new();
    private readonly Checkpoint _recoveryPoints = new(environment, directory, OffsetCheckpoint.RecoveryPoints);
    private readonly Checkpoint _logStartOffsets = new(environment, directory, OffsetCheckpoint.LogStartOffsets);
    private readonly Checkpoint _highWatermarks = new(environment, directory, OffsetCheckpoint.HighWatermarks);
    private readonly Checkpoint _cleanedOffsets = new(environment, directory, OffsetCheckpoint.CleanedOffsets);

    /// <summary>Their entries stay as they are, because nothing else shows where their logs ended.</summary>
    private HashSet<TopicPartition> _keptPartitions = [];
    private volatile bool _closed;

    public bool IsClosed => _closed;

    /// <summary>The checkpointed state of a partition's log, from which its recovery starts.</summary>
    public LogRecovery GetRecoveryState(TopicPartition partition, bool cleanShutdown) => new(
        cleanShutdown,
        _recoveryPoints.GetOffset(partition),
        _logStartOffsets.GetOffset(partition),
        _highWatermarks.GetOffset(partition),
        _cleanedOffsets.GetOffset(partition),
        _recoveryPoints.IsMissingOrDamaged)
    {
        IsReplica = true,
        ExpectsSummary = true,
        IsForeign = !_recoveryPoints.HadChecksum && !_highWatermarks.HadChecksum,
        LogStartIsLost = _logStartOffsets.IsMissingOrDamaged && _highWatermarks.HadChecksum,
    };

    /// <summary>Whether neither file of <see cref="KnownEndOffsets"/> could be read, or is written since.</summary>
    public bool AreEndOffsetsLost => _recoveryPoints.IsMissingOrDamaged && _highWatermarks.IsMissingOrDamaged;

    /// <summary>The offset up to which each partition had durable or committed records, as last written.</summary>
    public IEnumerable<KeyValuePair<TopicPartition, long>> KnownEndOffsets =>
        _recoveryPoints.Offsets.Concat(_highWatermarks.Offsets)
            .AggregateBy(entry => entry.Key, 0L, (end, entry) => Math.Max(end, entry.Value));

    /// <summary>Keeps the entries of these partitions although they have no log, and of no others.</summary>
    public void KeepEntries(IEnumerable<TopicPartition> partitions)
    {
        lock (_writeLock)
        {
            _keptPartitions = [.. partitions];
        }
    }

    /// <summary>Undoes <see cref="KeepEntries"/> for one partition, from the next write on.</summary>
    public void ReleaseEntries(TopicPartition partition)
    {
        lock (_writeLock)
        {
            _keptPartitions.Remove(partition);
        }
    }

    /// <summary>
    /// Writes the recovery point file if it was missing or damaged. Call it when the logs are loaded: from then on, a
    /// log without an entry has nothing durable yet.
    /// </summary>
    public void ReplaceLostRecoveryPoints()
    {
        lock (_writeLock)
        {
            if (_recoveryPoints.IsMissingOrDamaged)
            {
                WriteRecoveryPoints();
            }
        }
    }

    /// <summary>Removes the entries of an earlier log with this name. Call it before a log gets the name.</summary>
    /// <remarks>
    /// Writes nothing if the files have no such entry, which is the case for a name never used before.
    /// </remarks>
    public void RemoveStaleEntries(TopicPartition partition)
    {
        lock (_writeLock)
        {
            _keptPartitions.Remove(partition);
            if (_recoveryPoints.HasEntry(partition))
            {
                WriteRecoveryPoints();
            }

            if (_logStartOffsets.HasEntry(partition))
            {
                WriteLogStartOffsets();
            }

            if (_highWatermarks.HasEntry(partition))
            {
                WriteHighWatermarks();
            }

            if (_cleanedOffsets.HasEntry(partition))
            {
                WriteCleanedOffsets();
            }
        }
    }

    public void Write()
    {
        lock (_writeLock)
        {
            WriteHighWatermarks();
            WriteRecoveryPoints();
            WriteLogStartOffsets();
        }
    }

    /// <summary>Like <see cref="Write()"/>, but skips the two large files while they are up to date.</summary>
    public void WriteChanged()
    {
        lock (_writeLock)
        {
            if (!_highWatermarks.IsCurrent(logs(), log => log.HighWatermark))
            {
                WriteHighWatermarks();
            }

            if (!_recoveryPoints.IsCurrent(logs(), log => log.RecoveryPoint))
            {
                WriteRecoveryPoints();
            }

            // Always written, so that an idle node notices a failed disk too.
            WriteLogStartOffsets();
        }
    }

    /// <summary>
    /// Lowers the checkpoints that are above the log's offsets. Call it after a truncation and before the next append:
    /// otherwise the next start would treat the new records as durable, committed or compacted, or skip them.
    /// </summary>
    public void LowerAfterTruncation(Log log)
    {
        lock (_writeLock)
        {
            if (_recoveryPoints.GetOffset(log.TopicPartition) > log.RecoveryPoint)
            {
                WriteRecoveryPoints();
            }

            if (_logStartOffsets.GetOffset(log.TopicPartition) > log.LogStartOffset)
            {
                WriteLogStartOffsets();
            }

            if (_highWatermarks.GetOffset(log.TopicPartition) > log.HighWatermark)
            {
                WriteHighWatermarks();
            }

            if (_cleanedOffsets.GetOffset(log.TopicPartition) > log.Compaction.CleanedOffset)
            {
                WriteCleanedOffsets();
            }
        }
    }

    /// <summary>
    /// Writes the cleaned offsets. Call it after a log was compacted, so that compaction continues from there after a
    /// restart.
    /// </summary>
    public void PersistCleanedOffsets()
    {
        lock (_writeLock)
        {
            WriteCleanedOffsets();
        }
    }

    /// <summary>
    /// Makes the log start offset durable. Many logs whose start offsets moved at the same time share one write.
    /// </summary>
    public void PersistStart(Log log)
    {
        lock (_writeLock)
        {
            if (log.PersistedStartOffset < log.LogStartOffset)
            {
                WriteLogStartOffsets();
            }
        }
    }

    /// <summary>
    /// Stops all further writes, because the directory may be opened again at once, even by this process.
    /// </summary>
    /// <returns>False if it was already closed.</returns>
    public bool Close()
    {
        lock (_writeLock)
        {
            if (_closed)
            {
                return false;
            }

            _closed = true;
            return true;
        }
    }

    private void WriteRecoveryPoints() =>
        Write(_recoveryPoints, logs().Select(log => KeyValuePair.Create(log.TopicPartition, log.RecoveryPoint)));

    private void WriteHighWatermarks() =>
        Write(_highWatermarks, logs().Select(log => KeyValuePair.Create(log.TopicPartition, log.HighWatermark)));

    private void WriteCleanedOffsets()
    {
        var entries = logs()
            .Where(log => log.Compaction.CleanedOffset > log.LogStartOffset)
            .Select(log => KeyValuePair.Create(log.TopicPartition, log.Compaction.CleanedOffset));
        Write(_cleanedOffsets, entries);
    }

    /// <summary>
    /// Writes an entry only for logs whose start offset is above the base offset of their first segment.
    /// </summary>
    private void WriteLogStartOffsets()
    {
        if (_closed)
        {
            return;
        }

        var starts = logs()
            .Where(log => log.HasStartToCheckpoint)
            .Select(log => (Log: log, Offset: log.StartOffsetEntry))
            .ToList();
        var entries = starts
            .Where(start => start.Offset > 0)
            .Select(start => KeyValuePair.Create(start.Log.TopicPartition, start.Offset));
        Write(_logStartOffsets, entries);

        foreach (var (log, offset) in starts)
        {
            log.OnStartCheckpointed(offset);
        }
    }

    private void Write(Checkpoint checkpoint, IEnumerable<KeyValuePair<TopicPartition, long>> offsets)
    {
        if (_closed)
        {
            return;
        }

        var keptOffsets = _keptPartitions.Where(checkpoint.HasEntry)
            .Select(partition => KeyValuePair.Create(partition, checkpoint.GetOffset(partition)));
        checkpoint.Write(offsets.Concat(keptOffsets));
    }

    /// <summary>One checkpoint file and its content.</summary>
    private sealed class Checkpoint
    {
        private readonly OffsetCheckpoint _file;

        /// <summary>Replaced but never modified, because it is read without the lock while logs are loaded.</summary>
        private Dictionary<TopicPartition, long>? _writtenOffsets;

        /// <summary>The last write was by this process, and succeeded.</summary>
        private bool _hasLastWriteSucceeded;

        public Checkpoint(LogEnvironment environment, string directory, string name)
        {
            _file = new OffsetCheckpoint(environment.Disk, directory, name, environment.Logger);
            _writtenOffsets = _file.TryRead();
        }

        /// <summary>The file is missing or damaged.</summary>
        public bool IsMissingOrDamaged => _writtenOffsets is null;

        public bool HadChecksum => _file.HasChecksum;

        public IReadOnlyDictionary<TopicPartition, long> Offsets => _writtenOffsets ?? [];

        public bool HasEntry(TopicPartition partition) => _writtenOffsets?.ContainsKey(partition) ?? false;

        public long GetOffset(TopicPartition partition) => _writtenOffsets?.GetValueOrDefault(partition) ?? 0;

        public bool IsCurrent(IEnumerable<Log> logs, Func<Log, long> offsetOf)
        {
            if (!_hasLastWriteSucceeded || _writtenOffsets is not { } written)
            {
                return false;
            }

            var count = 0;
            foreach (var log in logs)
            {
                if (!written.TryGetValue(log.TopicPartition, out var offset) || offset != offsetOf(log))
                {
                    return false;
                }

                count++;
            }
            return count == written.Count;
        }

        public void Write(IEnumerable<KeyValuePair<TopicPartition, long>> offsets)
        {
            // A log that is replaced during the enumeration may appear twice.
            var newOffsets = new Dictionary<TopicPartition, long>(_writtenOffsets?.Count ?? 0);
            foreach (var (partition, offset) in offsets)
            {
                newOffsets[partition] = offset;
            }

            _hasLastWriteSucceeded = false;
            try
            {
                var sortedEntries = newOffsets
                    .GroupBy(entry => entry.Key.Topic)
                    .OrderBy(topic => topic.Key, StringComparer.Ordinal)
                    .SelectMany(topic => topic.OrderBy(entry => entry.Key.Partition));
                _file.Write(sortedEntries);
            }
            catch
            {
                // The file has the old offsets or the new ones. Assume the higher of each, so that none that must be
                // lowered or removed is missed.
                foreach (var (partition, offset) in Offsets)
                {
                    newOffsets[partition] = Math.Max(offset, newOffsets.GetValueOrDefault(partition));
                }

                _writtenOffsets = newOffsets;
                throw;
            }
            _writtenOffsets = newOffsets;
            _hasLastWriteSucceeded = true;
        }
    }
}
