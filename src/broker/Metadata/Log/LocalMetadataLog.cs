using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Metadata.Log;

/// <summary>
/// A metadata quorum of one: the log is this node's alone, and a record is committed when it has reached the disk.
/// </summary>
/// <remarks>
/// The node becomes leader at startup. Its epoch is one higher than the last epoch in the log or the newest snapshot.
/// </remarks>
public sealed class LocalMetadataLog : IMetadataLog
{
    private sealed record Appended(IReadOnlyList<IMessage> Records, long LastOffset, int Bytes);

    private readonly Storage.Log _log;
    private readonly LogEnvironment _environment;
    private readonly MetadataHistory _history;
    private readonly List<Appended> _uncommitted = [];

    // The log allows one writer at a time, but a snapshot rolls and trims it while the controller appends.
    private readonly Lock _writeLock = new();

    // Guards the queue of appends. A monitor, because a BlockingCollection yields many time slices on a busy machine
    // before it sleeps.
    private readonly object _gate = new();

    private volatile bool _hasEnded;
    private int _epoch;
    private long _bytesSinceSnapshot;
    private LogIOException? _failure;
    private Task _commitLoop = Task.CompletedTask;

    private LocalMetadataLog(Storage.Log log, LogEnvironment environment, MetadataHistory history)
    {
        _log = log;
        _environment = environment;
        _history = history;
    }

    /// <summary>What recovery repaired when the log was opened.</summary>
    public RecoveryReport Recovery => _log.Recovery;

    public long EndOffset => _log.LogEndOffset;

    /// <summary>The first offset that is still in the log; what was below it is in a snapshot.</summary>
    public long StartOffset => _log.LogStartOffset;

    public long BytesSinceSnapshot => Interlocked.Read(ref _bytesSinceSnapshot);

    /// <param name="directory">
    /// The log directory that holds <c>__cluster_metadata-0</c>. The folder is created if missing.
    /// </param>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    public static LocalMetadataLog Open(
        LogDirectory directory, LogEnvironment environment, MetadataLogSettings settings)
    {
        var history = MetadataHistory.Open(directory.FullPath, directory.WasCleanShutdown, environment, settings);
        return new LocalMetadataLog(history.Log, environment, history);
    }

    /// <exception cref="LogIOException">A disk operation failed.</exception>
    /// <exception cref="InvalidDataException">
    /// The log cannot be read to its end, or part of the history is missing. The message says which.
    /// </exception>
    public void Start(IMetadataLogListener listener)
    {
        var restored = _history.Restore();
        if (restored is { } snapshot)
        {
            _epoch = snapshot.Id.Epoch;
            listener.Committed(snapshot.Records, snapshot.Id.EndOffset - 1, snapshot.Id.Epoch, isSnapshot: true);
        }

        var from = restored?.Id.EndOffset ?? 0;
        ReplayLog(listener, from);
        _bytesSinceSnapshot = _log.BytesBetween(from, _log.LogEndOffset);
        _epoch++;
        _log.AssignLeaderEpoch(_epoch);
        _commitLoop = SupervisedLoop.Ends(error => Resign(listener, error))
            .StartThread("milena.metadata", () => RunCommitLoop(listener), CancellationToken.None);
        listener.BecameLeader(_epoch);
    }

    public long Append(int epoch, IReadOnlyList<IMessage> records)
    {
        if (epoch != _epoch)
        {
            throw new NotControllerException($"The quorum is in epoch {_epoch}, not {epoch}.");
        }

        if (_hasEnded)
        {
            throw new NotControllerException("The metadata log is closed.");
        }

        var batch = MetadataRecords.ToBatch(records, _environment.Clock.GetUtcNow().ToUnixTimeMilliseconds());
        var result = WriteBatch(batch, epoch);
        if (result.Error != ErrorCode.None)
        {
            throw new InvalidOperationException($"The metadata log refused its own batch: {result.Error}");
        }

        if (!TryQueueForCommit(new Appended(records, result.LastOffset, batch.Length)))
        {
            throw new NotControllerException("The metadata log ended while it was appended to.");
        }

        return result.LastOffset;
    }

    public void WriteSnapshot(MetadataImage image)
    {
        _history.Write(image);
        lock (_writeLock)
        {
            // Roll here, so that the whole segment can be deleted once a later snapshot covers it.
            _log.Roll();
            _history.ApplyRetention();
        }

        Interlocked.Exchange(ref _bytesSinceSnapshot, _log.BytesBetween(image.Offset + 1, _log.RecoveryPoint));
    }

    public async ValueTask DisposeAsync()
    {
        StopAcceptingAppends();
        await _commitLoop;
        CloseLog();
    }

    private bool TryQueueForCommit(Appended appended)
    {
        lock (_gate)
        {
            if (_hasEnded)
            {
                return false;
            }

            _uncommitted.Add(appended);
            Monitor.Pulse(_gate);
            return true;
        }
    }

    /// <summary>Stops accepting appends. Queued ones are still committed if the disk allows it.</summary>
    private void StopAcceptingAppends()
    {
        lock (_gate)
        {
            _hasEnded = true;
            Monitor.Pulse(_gate);
        }
    }

    private AppendResult WriteBatch(byte[] batch, int epoch)
    {
        try
        {
            lock (_writeLock)
            {
                return _log.Append(batch, epoch);
            }
        }
        catch (LogIOException e)
        {
            // Wake the committing thread, which may be idle: it must report the loss of leadership.
            _failure = e;
            StopAcceptingAppends();
            throw;
        }
    }

    private void CloseLog()
    {
        try
        {
            _log.Close();
        }
        catch (LogIOException)
        {
            // The disk failed earlier, which was reported to the error sink. The committed records are on disk.
            _log.Dispose();
        }
    }

    /// <summary>
    /// After a disk error or a record that cannot be applied, this node's image no longer advances, so the node must
    /// not lead.
    /// </summary>
    private void Resign(IMetadataLogListener listener, Exception cause)
    {
        StopAcceptingAppends();
        listener.LostLeadership(cause);
    }

    /// <summary>
    /// Commits appends in groups, with one flush per group. Runs on a dedicated thread, because flushing blocks.
    /// </summary>
    private void RunCommitLoop(IMetadataLogListener listener)
    {
        while (TakeAppended() is { Length: > 0 } batch)
        {
            _log.Flush();
            foreach (var (records, lastOffset, bytes) in batch)
            {
                Interlocked.Add(ref _bytesSinceSnapshot, bytes);
                listener.Committed(records, lastOffset, _epoch, isSnapshot: false);
            }
        }

        if (_failure is { } failure)
        {
            listener.LostLeadership(failure);
        }
    }

    /// <summary>Waits for appends, and takes all of them.</summary>
    /// <returns>An empty array once the log accepts no more appends and the queue is drained.</returns>
    private Appended[] TakeAppended()
    {
        lock (_gate)
        {
            while (_uncommitted.Count == 0 && !_hasEnded)
            {
                Monitor.Wait(_gate);
            }

            var taken = _uncommitted.ToArray();
            _uncommitted.Clear();
            return taken;
        }
    }

    /// <summary>Passes the records to the listener in their original batches.</summary>
    private void ReplayLog(IMetadataLogListener listener, long from)
    {
        var records = new List<IMessage>();
        var current = default(RecordBatchHeader);
        void NotifyListener()
        {
            if (records.Count > 0)
            {
                listener.Committed([.. records], current.LastOffset, current.LeaderEpoch, isSnapshot: false);
                records.Clear();
            }
        }

        LogReplay.Run(
            _log,
            Math.Max(from, _log.LogStartOffset),
            _log.LogEndOffset,
            (in RecordBatchHeader header, in RecordView record) =>
            {
                if (header.BaseOffset != current.BaseOffset)
                {
                    NotifyListener();
                }

                current = header;
                if (!MetadataRecords.TryDecode(record.Value.ToArray(), out var decoded))
                {
                    throw new InvalidDataException(
                        $"The metadata log holds a record at offset {header.BaseOffset + record.OffsetDelta} that this version cannot read.");
                }

                records.Add(decoded);
            });
        NotifyListener();
        _epoch = Math.Max(_epoch, _log.LeaderEpochs.Latest ?? 0);
    }
}
