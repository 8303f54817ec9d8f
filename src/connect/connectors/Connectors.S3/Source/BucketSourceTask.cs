using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>Reads one object after the other. It changes nothing in the store.</summary>
internal sealed class BucketSourceTask(StoreKind kind) : SourceTask
{
    private ISourceTaskContext _context = null!;
    private ConfigValues _config = null!;
    private Bucket? _bucket;
    private ReadPlan _plan = null!;
    private OverlapCheck _overlaps = null!;
    private RestoreNotices _notices = null!;
    private Queue<SinkObject> _pendingObjects = [];
    private IAsyncEnumerator<SourceRecord>? _records;
    private bool _isIdle;

    public override Task StartAsync(ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        _bucket = kind.Open(config);
        _context = context;
        _config = config;
        _plan = new ReadPlan(_bucket, context, config);
        _overlaps = new OverlapCheck(context);
        _notices = new RestoreNotices(context);
        return Task.CompletedTask;
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        var records = new List<SourceRecord>();
        var max = _config.GetInt(SourceConfig.BatchSize);
        while (records.Count == 0)
        {
            _records ??= await OpenNextAsync(cancellation);
            if (_records is not { } open)
            {
                break;
            }

            while (records.Count < max && await open.MoveNextAsync())
            {
                records.Add(open.Current);
            }

            if (records.Count < max)
            {
                _records = null;
                await open.DisposeAsync();
            }
        }

        return records;
    }

    public override async ValueTask DisposeAsync()
    {
        if (_records is not null)
        {
            await _records.DisposeAsync();
        }

        _bucket?.Dispose();
        await base.DisposeAsync();
    }

    /// <summary>All requests to the store happen here, between two objects, so that a retry loses no record.</summary>
    /// <returns>Null if there is nothing to read.</returns>
    private async Task<IAsyncEnumerator<SourceRecord>?> OpenNextAsync(CancellationToken cancellation)
    {
        try
        {
            if (_pendingObjects.Count == 0)
            {
                var delay = _isIdle ? _config.GetMs(kind.PollInterval) : TimeSpan.Zero;
                await Task.Delay(delay, cancellation);
                _isIdle = false;
                _pendingObjects = new Queue<SinkObject>(await _plan.ListUnreadObjectsAsync(cancellation));
                _isIdle = _pendingObjects.Count == 0;
            }

            if (!_pendingObjects.TryPeek(out var sinkObject))
            {
                return null;
            }

            var copy = await ObjectCopy.FetchAsync(_bucket!, sinkObject, cancellation);
            _pendingObjects.Dequeue();
            return ReadRecordsAsync(sinkObject, copy).GetAsyncEnumerator(CancellationToken.None);
        }
        catch (FileNotFoundException)
        {
            // The object was deleted after the listing, so list again.
            _pendingObjects.Clear();
            _isIdle = true;
            return null;
        }
        catch (StoreException e) when (!cancellation.IsCancellationRequested)
        {
            var message = ObjectStore.Capitalize(e.Message);
            throw e.IsTemporary ? new RetriableException(message, e) : new ConnectException(message, e);
        }
    }

    private async IAsyncEnumerable<SourceRecord> ReadRecordsAsync(SinkObject stored, ObjectCopy copy)
    {
        using var owned = copy;
        var partition = ReadPosition.CreateSourcePartition(stored.Series);
        var progress = new ObjectProgress(stored, copy.Offsets, _plan.Positions[stored.Series]);
        if (progress.LacksOffsets)
        {
            _overlaps.Check(stored, progress.Position);
        }

        // Hold each record back until the next one is read, so that the last record's offset can mark the object as
        // fully read.
        StoredRecord? pending = null;
        var hasReportedOverlap = false;
        await foreach (var record in copy.ReadAsync(_context, _config))
        {
            var afterPending = progress.Position;
            if (!progress.TakeNextRecord())
            {
                continue;
            }

            _notices.ReportChanges(record);
            if (progress.HasLateRecord && !hasReportedOverlap)
            {
                hasReportedOverlap = true;
                _overlaps.ReportLateRecords(stored, copy.Offsets!.IsExact);
            }

            if (pending is not null)
            {
                yield return ToSourceRecord(pending, afterPending);
            }

            pending = record;
        }

        progress.Complete();
        _plan.Positions[stored.Series] = progress.Position;
        if (pending is not null)
        {
            yield return ToSourceRecord(pending, progress.Position);
        }

        SourceRecord ToSourceRecord(StoredRecord record, ReadPosition position) =>
            new(partition, position.ToOffset(), stored.Topic, record.Value.Schema, record.Value.Value, record.Key.Schema, record.Key.Value)
            {
                Partition = stored.Partition,
                Headers = record.Headers
            };
    }
}
