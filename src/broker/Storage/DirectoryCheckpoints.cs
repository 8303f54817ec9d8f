using Milena.Model;

namespace Milena.Storage;

/// <summary>The files of a log directory that keep four offsets of each log: how far it is durable, where it starts, how far it is committed and how far compacted.</summary>
/// <remarks>
/// The files are Kafka's and know a partition by its topic's name, which a later topic may bear as well. So a log gets a name only when the
/// files hold nothing that was written of another log under that name (<see cref="Free"/>). Safe for several threads.
/// </remarks>
/// <param name="logs">Those that the directory holds now.</param>
internal sealed class DirectoryCheckpoints(LogEnvironment environment, string directory, Func<IEnumerable<Log>> logs)
{
    private readonly Lock _writing = new();
    private readonly Checkpoint _recoveryPoints = new(environment, directory, OffsetCheckpoint.RecoveryPoints);
    private readonly Checkpoint _logStartOffsets = new(environment, directory, OffsetCheckpoint.LogStartOffsets);
    private readonly Checkpoint _highWatermarks = new(environment, directory, OffsetCheckpoint.HighWatermarks);
    private readonly Checkpoint _cleanedOffsets = new(environment, directory, OffsetCheckpoint.CleanedOffsets);
    private volatile bool _closed;

    public bool IsClosed => _closed;

    /// <summary>How the log of a partition was left, by what the files say.</summary>
    public LogRecovery RecoveryOf(TopicPartition partition, bool cleanShutdown) => new(
        cleanShutdown, _recoveryPoints.Of(partition), _logStartOffsets.Of(partition), _highWatermarks.Of(partition), _cleanedOffsets.Of(partition),
        _recoveryPoints.IsLost);

    /// <summary>Due when the logs are loaded: from then on, a log that the recovery points do not name has nothing durable yet.</summary>
    public void ReplaceLost()
    {
        lock (_writing)
        {
            if (_recoveryPoints.IsLost) WriteRecoveryPoints();
        }
    }

    /// <summary>Due before a log gets that name: has the files forget what they hold of a log that had the name before.</summary>
    /// <remarks>Costs nothing where the files hold nothing, as with every name that is new.</remarks>
    public void Free(TopicPartition partition)
    {
        lock (_writing)
        {
            if (_recoveryPoints.Has(partition)) WriteRecoveryPoints();
            if (_logStartOffsets.Has(partition)) WriteLogStartOffsets();
            if (_highWatermarks.Has(partition)) WriteHighWatermarks();
            if (_cleanedOffsets.Has(partition)) WriteCleanedOffsets();
        }
    }

    public void Write()
    {
        lock (_writing)
        {
            WriteHighWatermarks();
            WriteRecoveryPoints();
            WriteLogStartOffsets();
        }
    }

    /// <summary>Due after a truncation, before anything is appended where the records were that it took away: the next start must not take
    /// for durable or committed what lies there then, nor pass it over.</summary>
    public void Lower(Log log)
    {
        lock (_writing)
        {
            if (_recoveryPoints.Of(log.TopicPartition) > log.RecoveryPoint) WriteRecoveryPoints();
            if (_logStartOffsets.Of(log.TopicPartition) > log.LogStartOffset) WriteLogStartOffsets();
            if (_highWatermarks.Of(log.TopicPartition) > log.HighWatermark) WriteHighWatermarks();
            if (_cleanedOffsets.Of(log.TopicPartition) > log.CleanedOffset) WriteCleanedOffsets();
        }
    }

    /// <summary>Due after a log was compacted: the next start goes on from there.</summary>
    public void KeepCleaned()
    {
        lock (_writing) WriteCleanedOffsets();
    }

    /// <summary>Has the log start after a crash where it starts now. Many logs whose starts moved at once cost one write.</summary>
    public void KeepStart(Log log)
    {
        lock (_writing)
        {
            if (log.KeptStartOffset < log.LogStartOffset) WriteLogStartOffsets();
        }
    }

    /// <summary>Nothing is written from now on: the directory may be opened again at once, in this process too.</summary>
    /// <returns>False when that was so already.</returns>
    public bool Close()
    {
        lock (_writing)
        {
            if (_closed) return false;
            return _closed = true;
        }
    }

    private void WriteRecoveryPoints() => Write(_recoveryPoints, logs().Select(log => KeyValuePair.Create(log.TopicPartition, log.RecoveryPoint)));

    private void WriteHighWatermarks() => Write(_highWatermarks, logs().Select(log => KeyValuePair.Create(log.TopicPartition, log.HighWatermark)));

    private void WriteCleanedOffsets() => Write(
        _cleanedOffsets, logs().Where(log => log.CleanedOffset > log.LogStartOffset).Select(log => KeyValuePair.Create(log.TopicPartition, log.CleanedOffset)));

    /// <summary>Of each log that does not begin with its first segment.</summary>
    private void WriteLogStartOffsets()
    {
        if (_closed) return;
        var starts = logs().Select(log => (Log: log, Offset: log.LogStartOffset)).ToList();
        Write(
            _logStartOffsets,
            starts.Where(start => start.Offset > start.Log.FirstSegmentOffset).Select(start => KeyValuePair.Create(start.Log.TopicPartition, start.Offset)));
        foreach (var (log, offset) in starts) log.StartWritten(offset);
    }

    private void Write(Checkpoint checkpoint, IEnumerable<KeyValuePair<TopicPartition, long>> offsets)
    {
        if (!_closed) checkpoint.Write(offsets);
    }

    /// <summary>One of the files, and what it holds.</summary>
    private sealed class Checkpoint
    {
        private readonly OffsetCheckpoint _file;

        /// <summary>Never changed, only replaced: it is read without the lock while logs are loaded.</summary>
        private Dictionary<TopicPartition, long>? _written;

        public Checkpoint(LogEnvironment environment, string directory, string name)
        {
            _file = new OffsetCheckpoint(environment.Disk, directory, name, environment.Logger);
            _written = _file.TryRead();
        }

        /// <summary>The file is missing or damaged.</summary>
        public bool IsLost => _written is null;

        public bool Has(TopicPartition partition) => _written?.ContainsKey(partition) ?? false;

        public long Of(TopicPartition partition) => _written?.GetValueOrDefault(partition) ?? 0;

        public void Write(IEnumerable<KeyValuePair<TopicPartition, long>> offsets)
        {
            var next = offsets.ToDictionary();
            _file.Write(next.OrderBy(entry => entry.Key.Topic, StringComparer.Ordinal).ThenBy(entry => entry.Key.Partition));
            _written = next;
        }
    }
}
