using System.Buffers;
using Milena.Connectors.S3.Iceberg;

namespace Milena.Connectors.S3;

/// <summary>
/// Sorts the records of one partition into objects. All open objects are completed together, so that there is a single
/// offset from which to resume.
/// </summary>
internal sealed class PartitionWriter(SinkDependencies sink) : IDisposable
{
    /// <summary>How many small objects are sent at a time.</summary>
    private const int MaxConcurrency = 16;

    /// <summary>Larger objects are sent one at a time, because each upload needs memory.</summary>
    private const long MaxSmallObjectBytes = 1024 * 1024;

    private readonly Dictionary<string, OpenObject> _openObjects = [];
    private readonly ArrayBufferWriter<byte> _scratch = new();
    private readonly CompletionRules _rules = sink.Rules;
    private readonly PartitionFeed? _icebergFeed = sink.Tables is { } tables ? new(tables) : null;
    private readonly OverwriteCheck _overwrites = new(sink);
    private string? _lastFolder;
    private DateTimeOffset _startedAt;
    private DateTimeOffset _scheduledRotation;
    private long _firstOffset;
    private long _nextOffset;
    private int _recordCount;
    private bool _isCompleting;

    /// <summary>
    /// Whether the open objects end at a fork: a point where this cluster took the partition over from a lost cluster.
    /// A stored object with the same name contains the same records followed by lost ones, so it must not be
    /// overwritten.
    /// </summary>
    private bool _endsAtFork;

    /// <summary>
    /// Whether an earlier task or attempt may have left incomplete multipart uploads for the next objects.
    /// </summary>
    private bool _mayHaveOrphanedParts = true;

    /// <summary>The offset from which records must be read again after a crash; null if all are in the store.</summary>
    public long? FirstUnstoredOffset => _openObjects.Count > 0 ? _firstOffset : null;

    /// <param name="isAgain">Whether this is a retry, so that the task may already have the record.</param>
    /// <exception cref="RetriableException">The store is unavailable. The record must be delivered again.</exception>
    public async ValueTask AddAsync(SinkRecord record, DateTimeOffset now, bool isAgain, CancellationToken cancellation)
    {
        if (_isCompleting)
        {
            await CompleteOpenObjectsAsync(cancellation);
        }

        if (record.Origin.Offset < _nextOffset)
        {
            if (isAgain)
            {
                return;
            }

            // The offset went back, so the topic was deleted and created again.
            await CompleteOpenObjectsAsync(cancellation);
        }

        var hasRepeatableNames = _icebergFeed is null && sink.IsRepeatable;
        if (_openObjects.Count > 0 && hasRepeatableNames && IsAfterFork(record))
        {
            _endsAtFork = true;
            await CompleteOpenObjectsAsync(cancellation);
        }

        var isInTable = _icebergFeed is not null && await _icebergFeed.IsAlreadyInTableAsync(record, cancellation);
        if (!isInTable && await FindPlaceAsync(record, now, cancellation) is { } place)
        {
            await AppendToObjectAsync(record, place, now, cancellation);
        }

        _nextOffset = record.Origin.Offset + 1;
        if (_recordCount >= _rules.Records)
        {
            await CompleteOpenObjectsAsync(cancellation);
        }
    }

    /// <summary>Completes the open objects if their time is up.</summary>
    /// <exception cref="RetriableException">The store is unavailable.</exception>
    public async ValueTask RotateIfDueAsync(DateTimeOffset now, CancellationToken cancellation)
    {
        if (_isCompleting || (_openObjects.Count > 0 && IsTimeUp(now)))
        {
            await CompleteOpenObjectsAsync(cancellation);
        }
    }

    public void Dispose()
    {
        foreach (var openObject in _openObjects.Values)
        {
            openObject.Dispose();
        }

        _openObjects.Clear();
    }

    /// <summary>Whether a fork lies between the first record of the open objects and this one.</summary>
    private bool IsAfterFork(SinkRecord record)
    {
        var recordShift = record.Origin.Offset - record.LogOffset;
        var firstShift = _firstOffset - record.History.ToLogOffset(_firstOffset);
        return recordShift != firstShift;
    }

    /// <returns>The record's folder and time, or null if the record is skipped or rejected.</returns>
    private async ValueTask<Place?> FindPlaceAsync(
        SinkRecord record, DateTimeOffset now, CancellationToken cancellation)
    {
        try
        {
            if (record.Value is null && !sink.Nulls.WritesTombstones)
            {
                await sink.Nulls.SkipOrRejectAsync(record, sink.Context, cancellation);
                return null;
            }

            if (record.Value is null)
            {
                return new Place(sink.Names.GetFolderPath(record, sink.Nulls.Folder), record.Timestamp ?? now);
            }

            var time = sink.UsesRecordTime ? sink.Clock.GetTime(record, now) : now;
            var folder = sink.Partitioner.FolderOf(record, time);
            return new Place(sink.Names.GetFolderPath(record, folder), time);
        }
        catch (DataException e)
        {
            await sink.Context.RejectAsync(record, e, cancellation);
            return null;
        }
    }

    /// <summary>
    /// Whether a wall-clock rotation is due. If the clock was set back, the objects rotate instead of waiting for it to
    /// catch up.
    /// </summary>
    private bool IsTimeUp(DateTimeOffset now)
    {
        var hasLeftPeriod = now >= _scheduledRotation || _rules.GetNextScheduledTime(now) < _scheduledRotation;
        return hasLeftPeriod || (sink.Clock.IsWallclock && (now - _startedAt).Duration() >= _rules.Interval);
    }

    private bool NeedsRotationBefore(SinkRecord record, Place place, DateTimeOffset now)
    {
        if (now >= _scheduledRotation || place.Time - _startedAt >= _rules.Interval)
        {
            return true;
        }

        if (_rules.EndsWithFolder && record.Value is not null && place.Folder != _lastFolder)
        {
            return true;
        }

        if (!_openObjects.TryGetValue(place.Folder, out var open))
        {
            return _openObjects.Count >= _rules.Objects;
        }

        return !sink.Schemas.CanAccept(open.Schema, record.ValueSchema)
            || !open.CanAccept(SchemaChangePolicy.ProjectRecord(open.Schema, record));
    }

    private async ValueTask AppendToObjectAsync(
        SinkRecord record, Place place, DateTimeOffset now, CancellationToken cancellation)
    {
        var needsRotation = _openObjects.Count > 0 && NeedsRotationBefore(record, place, now);
        var open = needsRotation ? null : _openObjects.GetValueOrDefault(place.Folder);
        var isNew = open is null;
        try
        {
            open ??= new OpenObject(
                sink.GetObjectName(record, place.Folder),
                record.Topic,
                record.ValueSchema,
                sink.GetParts(record),
                sink.Area);
            open.Add(SchemaChangePolicy.ProjectRecord(open.Schema, record), sink.GetOffsetForName(record), _scratch);
            if (needsRotation)
            {
                // Complete the old objects only now, so that a record that cannot be written does not complete them.
                await CompleteOpenObjectsAsync(cancellation);
            }
        }
        catch (Exception e)
        {
            if (isNew)
            {
                open?.Dispose();
            }

            if (e is not DataException)
            {
                throw;
            }

            await sink.Context.RejectAsync(record, e, cancellation);
            return;
        }

        if (_openObjects.Count == 0)
        {
            _scheduledRotation = _rules.GetNextScheduledTime(now);
            _firstOffset = record.Origin.Offset;
            _startedAt = place.Time;
            _overwrites.NoteObject(open, record, now);
        }

        _openObjects[place.Folder] = open;
        if (record.Value is not null)
        {
            _lastFolder = place.Folder;
        }

        _recordCount++;
    }

    private async Task CompleteOpenObjectsAsync(CancellationToken cancellation)
    {
        _isCompleting = true;
        try
        {
            if (_icebergFeed is not null)
            {
                await _icebergFeed.AddColumnsAsync(_openObjects.Values, cancellation);
            }
            else
            {
                await _overwrites.CheckAsync(cancellation);
            }

            foreach (var group in _openObjects.Values.Where(openObject => openObject.Bytes <= MaxSmallObjectBytes)
                .Chunk(MaxConcurrency))
            {
                await Task.WhenAll(group.Select(openObject => StoreAsync(openObject, cancellation)));
            }

            foreach (var openObject in _openObjects.Values.Where(candidate => candidate.Bytes > MaxSmallObjectBytes))
            {
                await StoreAsync(openObject, cancellation);
            }

            if (_icebergFeed is not null)
            {
                await _icebergFeed.CommitAsync(_openObjects.Values, cancellation);
            }
        }
        catch
        {
            _mayHaveOrphanedParts = true;
            throw;
        }

        Dispose();
        _isCompleting = false;
        _mayHaveOrphanedParts = false;
        _recordCount = 0;
        _lastFolder = null;
        _endsAtFork = false;
        sink.Context.RequestCommit();
    }

    private async Task StoreAsync(OpenObject open, CancellationToken cancellation)
    {
        if (!_endsAtFork || !await open.ExistsAsync(sink.Store, cancellation))
        {
            await open.StoreAsync(sink.Store, sink.Tags, _mayHaveOrphanedParts, cancellation);
        }

        if (open.HasRoundedIntegers)
        {
            sink.Context.ReportDataLoss(
                $"integers of {open.Topic}",
                "Integers beyond 2^53 are rounded, because their field also has fractions. Give the records a schema.");
        }
    }

    /// <param name="Folder">The full path of the folder.</param>
    private readonly record struct Place(string Folder, DateTimeOffset Time);
}
