namespace Milena.Connectors.Changes;

/// <summary>
/// Delivers the changes of one database. It makes batches and heartbeats, stores offsets, and connects again after a
/// failure.
/// </summary>
internal abstract class ChangeTask : SourceTask
{
    /// <summary>The subject of the status note that says why the server cannot be read.</summary>
    private const string ConnectionSubject = "database";

    /// <summary>How long a poll waits when there are no records.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The minimum time between storing offsets. It is short because a PostgreSQL server that shuts down waits until
    /// all it has sent is confirmed, and a confirmation needs a stored offset.
    /// </summary>
    protected static readonly TimeSpan MinStoreInterval = TimeSpan.FromSeconds(1);

    private CancellationTokenSource _readCancellation = new();
    private ISourceTaskContext _context = null!;
    private ChangeSettings _settings = null!;
    private Envelope _envelope = null!;
    private IChangeSource? _source;
    private IAsyncEnumerator<SourceRecord>? _records;
    private Task<bool>? _pendingRead;

    /// <summary>The records that the source has returned while it was suspended. It will not repeat them.</summary>
    private List<SourceRecord> _heldRecords = [];
    private IReadOnlyDictionary<string, object?>? _offset;
    private IReadOnlyDictionary<string, object?>? _storedOffset;

    /// <summary>
    /// The snapshot progress at the last record taken from the source. The source itself may be one record ahead.
    /// </summary>
    private SnapshotProgress.Stored? _progress;
    private long _nextHeartbeat;
    private long _nextStore;
    private bool _isAtEnd;

    /// <summary>True at first, because the status may still show a note from an earlier run.</summary>
    private bool _isDisconnected = true;
    private bool _hasFailedHeartbeat;

    public override TimeSpan? MaxPollTime => TimeSpan.FromMinutes(5);

    /// <summary>The time between storing offsets.</summary>
    protected virtual TimeSpan StoreInterval => MinStoreInterval;

    /// <summary>The source updates this progress, and the task adds it to the source's offsets.</summary>
    protected SnapshotProgress Progress { get; private set; } = null!;

    /// <summary>Call it from <see cref="SourceTask.StartAsync"/>.</summary>
    /// <param name="open">Makes the source from the stored offset, which is null for the first run.</param>
    protected async Task StartAsync(
        ISourceTaskContext context,
        ChangeSettings settings,
        Func<IReadOnlyDictionary<string, object?>?, IChangeSource> open,
        CancellationToken cancellation)
    {
        _context = context;
        _settings = settings;
        _envelope = new Envelope(settings);
        _offset = await context.FindOffsetAsync(_envelope.Partition, cancellation);
        _storedOffset = _offset;
        Progress = new SnapshotProgress(settings, _offset);
        _progress = Progress.Current;
        _source = open(_offset is { Count: > 0 } ? _offset : null);
        _nextHeartbeat = Environment.TickCount64 + (long)_settings.HeartbeatInterval.TotalMilliseconds;
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        if (_heldRecords is [.., var lastHeld] held)
        {
            _heldRecords = [];
            _offset = lastHeld.SourceOffset;
            return held;
        }

        try
        {
            var isStoreDue = !_context.IsPreview && Environment.TickCount64 >= _nextStore;
            var offsetRecord = isStoreDue ? TakeOffsetRecord() : null;
            if (offsetRecord is not null)
            {
                _nextStore = Environment.TickCount64 + (long)StoreInterval.TotalMilliseconds;
                return [offsetRecord];
            }

            if (IsHeartbeatDue() && _offset is not null)
            {
                _nextHeartbeat = Environment.TickCount64 + (long)_settings.HeartbeatInterval.TotalMilliseconds;
                return [await RunHeartbeatAsync(_offset, cancellation)];
            }

            var records = await ReadBatchAsync(cancellation);
            _settings.Warnings.ReportChanges(_context);
            if (records.Count > 0)
            {
                _offset = records[^1].SourceOffset;
            }

            if (_isDisconnected && (records.Count > 0 || _source!.IsConnected))
            {
                _isDisconnected = false;
                _context.ReportStatus(ConnectionSubject, null);
            }

            return records;
        }
        catch (Exception e) when (e is RetriableException || _source!.IsServerError(e))
        {
            var failure = e as ConnectException ?? _source!.Explain(e);
            await DisconnectAsync();
            _isDisconnected = true;
            _context.ReportFailure(ConnectionSubject, failure.Message);
            throw failure;
        }
    }

    public override async ValueTask DisposeAsync()
    {
        if (_source is not null)
        {
            await DisconnectAsync();
        }

        _readCancellation.Dispose();
        await base.DisposeAsync();
    }

    /// <summary>Closes the connection without losing a record. The next poll connects again.</summary>
    protected async Task SuspendAsync()
    {
        // A source knows its position only after an exception, so read until it notices the cancellation.
        await _readCancellation.CancelAsync();
        try
        {
            while (_records is not null && await (_pendingRead ?? _records.MoveNextAsync().AsTask()))
            {
                _pendingRead = null;
                _heldRecords.Add(TakeCurrentRecord(_records));
            }
        }
        catch (Exception e) when (e is OperationCanceledException or RetriableException || _source!.IsServerError(e))
        {
            // This ends the read. If the server has a lasting fault, the next poll reports it.
        }

        await DisconnectAsync();
        _isDisconnected = true;
    }

    private bool IsHeartbeatDue()
    {
        // Send no heartbeat while disconnected: another run may still be reading, and the heartbeat would overwrite its
        // newer offset.
        var sendsHeartbeats = _settings.HeartbeatInterval > TimeSpan.Zero && !_isDisconnected && !_context.IsPreview;
        return sendsHeartbeats && Environment.TickCount64 >= _nextHeartbeat;
    }

    private async Task<List<SourceRecord>> ReadBatchAsync(CancellationToken cancellation)
    {
        var records = new List<SourceRecord>();
        if (_isAtEnd)
        {
            await Task.Delay(MaxWait, cancellation);
            return records;
        }

        _records ??= _source!.ReadAsync(_readCancellation.Token).GetAsyncEnumerator(CancellationToken.None);
        while (records.Count < _settings.BatchRows || _source!.IsWithinChange)
        {
            _pendingRead ??= _records.MoveNextAsync().AsTask();
            if (records.Count == 0 && !_pendingRead.IsCompleted)
            {
                await Task.WhenAny(_pendingRead, Task.Delay(MaxWait, cancellation));
                cancellation.ThrowIfCancellationRequested();
            }

            if (!_pendingRead.IsCompleted)
            {
                break;
            }

            // Leave a failure for the next poll, so that the records read before it are not lost.
            if (records.Count > 0 && !_pendingRead.IsCompletedSuccessfully)
            {
                break;
            }

            var hasRecord = await _pendingRead;
            _pendingRead = null;
            if (!hasRecord)
            {
                _isAtEnd = true;
                _context.ReportStatus("snapshot", DescribeEndOfRows());
                break;
            }

            records.Add(TakeCurrentRecord(_records));
        }

        return records;
    }

    private SourceRecord TakeCurrentRecord(IAsyncEnumerator<SourceRecord> records)
    {
        _progress = Progress.Current;
        var record = records.Current;
        return _progress is null ? record : record with { SourceOffset = _progress.AddTo(record.SourceOffset) };
    }

    private string DescribeEndOfRows()
    {
        if (_context.IsPreview)
        {
            return "These are all rows. A preview has no changes.";
        }

        return $"All rows were read. With {ChangeConfig.Snapshot}={_settings.Snapshot}, no changes follow.";
    }

    /// <returns>A record that stores the current offset; null if that has not changed since the last call.</returns>
    private SourceRecord? TakeOffsetRecord()
    {
        if (_source!.FindRest() is { } idleOffset)
        {
            _offset = _progress?.AddTo(idleOffset) ?? idleOffset;
        }

        if (_offset is null || ReferenceEquals(_offset, _storedOffset))
        {
            return null;
        }

        _storedOffset = _offset;
        return SourceRecord.OfOffset(_envelope.Partition, _offset);
    }

    private async Task<SourceRecord> RunHeartbeatAsync(
        IReadOnlyDictionary<string, object?> offset, CancellationToken cancellation)
    {
        if (_settings.HeartbeatQuery is { } query)
        {
            try
            {
                await _source!.RunAsync(query, cancellation);
                if (_hasFailedHeartbeat)
                {
                    _hasFailedHeartbeat = false;
                    _context.ReportStatus("heartbeat", null);
                }
            }
            catch (Exception e) when (_source!.IsServerError(e))
            {
                // Report the error without reconnecting. A reconnect would discard the record that was read ahead for
                // the next poll, and the source would not send it again because it counts it as delivered.
                _hasFailedHeartbeat = true;
                _context.ReportStatus("heartbeat", $"{ChangeConfig.HeartbeatQuery} fails: {e.Message}");
            }
        }

        return _envelope.CreateHeartbeat(offset);
    }

    /// <summary>Stops reading and closes the connection. The next poll connects again.</summary>
    private async Task DisconnectAsync()
    {
        await _readCancellation.CancelAsync();
        if (_pendingRead is not null)
        {
            await ((Task)_pendingRead).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _pendingRead = null;
        }

        if (_records is not null)
        {
            await _records.DisposeAsync();
            _records = null;
        }

        await _source!.DisposeAsync();
        _readCancellation.Dispose();
        _readCancellation = new CancellationTokenSource();
    }
}
