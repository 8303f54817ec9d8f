using System.Buffers;
using Milena.Connectors.S3.Iceberg;

namespace Milena.Connectors.S3;

/// <summary>
/// Sorts the records of one partition into objects. All open objects are completed together, so that there is a single offset from which to resume.
/// </summary>
internal sealed class PartitionWriter(SinkDependencies parts) : IDisposable
{
    /// <summary>How many small objects are sent at a time.</summary>
    private const int MaxConcurrency = 16;

    /// <summary>Larger objects are sent one at a time, because each upload needs memory.</summary>
    private const long SmallBytes = 1024 * 1024;

    private readonly Dictionary<string, OpenObject> _open = [];
    private readonly ArrayBufferWriter<byte> _scratch = new();
    private readonly CompletionRules _rules = parts.Rules;
    private readonly PartitionFeed? _feed = parts.Tables is { } tables ? new(tables) : null;
    private string? _lastFolder;
    private DateTimeOffset _startedAt;
    private DateTimeOffset _due;
    private long _first;
    private long _next;
    private int _count;
    private bool _isCompleting;

    /// <summary>Stored objects with the names of the open ones have the same records, and then lost ones, so they must stay.</summary>
    private bool _endsAtFork;

    /// <summary>An earlier task, or an earlier try, may have sent parts of the next objects.</summary>
    private bool _mayBeLeft = true;

    /// <summary>The offset from which records must be read again after a crash; null if all are in the store.</summary>
    public long? FirstWaiting => _open.Count > 0 ? _first : null;

    /// <param name="isAgain">Whether this is a retry, so that the task may already have the record.</param>
    /// <exception cref="RetriableException">The store is unavailable. The record must be delivered again.</exception>
    public async ValueTask AddAsync(SinkRecord record, DateTimeOffset now, bool isAgain, CancellationToken cancellation)
    {
        if (_isCompleting)
        {
            await CompleteAsync(cancellation);
        }

        if (record.Origin.Offset < _next)
        {
            if (isAgain)
            {
                return;
            }

            // The offset went back, so the topic was deleted and created again.
            await CompleteAsync(cancellation);
        }

        if (_open.Count > 0 && _feed is null && parts.IsRepeatable && IsAfterFork(record))
        {
            _endsAtFork = true;
            await CompleteAsync(cancellation);
        }

        if ((_feed is null || !await _feed.HasAsync(record, cancellation)) && await FindPlaceAsync(record, now, cancellation) is { } place)
        {
            await AddAsync(record, place, now, cancellation);
        }

        _next = record.Origin.Offset + 1;
        if (_count >= _rules.Records)
        {
            await CompleteAsync(cancellation);
        }
    }

    /// <summary>Completes the open objects if their time is up.</summary>
    /// <exception cref="RetriableException">The store is unavailable.</exception>
    public async ValueTask PassTimeAsync(DateTimeOffset now, CancellationToken cancellation)
    {
        if (_isCompleting || (_open.Count > 0 && IsTimeUp(now)))
        {
            await CompleteAsync(cancellation);
        }
    }

    public void Dispose()
    {
        foreach (var openObject in _open.Values)
        {
            openObject.Dispose();
        }

        _open.Clear();
    }

    /// <summary>Whether a fork lies between the first record of the open objects and this one.</summary>
    private bool IsAfterFork(SinkRecord record) => record.Origin.Offset - record.LogOffset != _first - record.History.ToLogOffset(_first);

    /// <returns>Null for a record that is not written.</returns>
    private async ValueTask<Place?> FindPlaceAsync(SinkRecord record, DateTimeOffset now, CancellationToken cancellation)
    {
        try
        {
            if (record.Value is null && !parts.Nulls.AreWritten)
            {
                await parts.Nulls.PassOverAsync(record, parts.Context, cancellation);
                return null;
            }

            var time = record.Value is null ? record.Timestamp ?? now : parts.Clock.TimeOf(record, now);
            var folder = record.Value is null ? parts.Nulls.Folder : parts.Partitioner.FolderOf(record, time);
            return new Place(parts.Names.FolderOf(record, folder), time);
        }
        catch (DataException e)
        {
            await parts.Context.RejectAsync(record, e, cancellation);
            return null;
        }
    }

    /// <summary>These rotations follow the wall clock. If it is set back, they end the objects instead of waiting for it.</summary>
    private bool IsTimeUp(DateTimeOffset now)
    {
        var hasLeftPeriod = now >= _due || _rules.NextTime(now) < _due;
        return hasLeftPeriod || (parts.Clock.IsWallclock && (now - _startedAt).Duration() >= _rules.Interval);
    }

    private bool EndsBefore(SinkRecord record, Place place, DateTimeOffset now)
    {
        var isOpen = _open.TryGetValue(place.Folder, out var open);
        return now >= _due
            || place.Time - _startedAt >= _rules.Interval
            || (_rules.EndsWithFolder && record.Value is not null && place.Folder != _lastFolder)
            || (isOpen
                ? !parts.Schemas.Takes(open!.Schema, record.ValueSchema) || !open.Takes(SchemaChangePolicy.Fit(open.Schema, record))
                : _open.Count >= _rules.Objects);
    }

    private async ValueTask AddAsync(SinkRecord record, Place place, DateTimeOffset now, CancellationToken cancellation)
    {
        var ends = _open.Count > 0 && EndsBefore(record, place, now);
        var open = ends ? null : _open.GetValueOrDefault(place.Folder);
        var isNew = open is null;
        try
        {
            open ??= new OpenObject(parts.NameOf(record, place.Folder), record.Topic, record.ValueSchema, parts.PartsOf(record), parts.Area);
            open.Add(SchemaChangePolicy.Fit(open.Schema, record), _scratch);
            if (ends)
            {
                // Complete the old objects only now, so that a record that cannot be written does not complete them.
                await CompleteAsync(cancellation);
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

            await parts.Context.RejectAsync(record, e, cancellation);
            return;
        }

        if (_open.Count == 0)
        {
            (_first, _startedAt, _due) = (record.Origin.Offset, place.Time, _rules.NextTime(now));
        }

        _open[place.Folder] = open;
        _lastFolder = record.Value is null ? _lastFolder : place.Folder;
        _count++;
    }

    private async Task CompleteAsync(CancellationToken cancellation)
    {
        _isCompleting = true;
        try
        {
            await (_feed?.AddColumnsAsync(_open.Values, cancellation) ?? Task.CompletedTask);
            foreach (var group in _open.Values.Where(openObject => openObject.Bytes <= SmallBytes).Chunk(MaxConcurrency))
            {
                await Task.WhenAll(group.Select(openObject => StoreAsync(openObject, cancellation)));
            }

            foreach (var openObject in _open.Values.Where(candidate => candidate.Bytes > SmallBytes))
            {
                await StoreAsync(openObject, cancellation);
            }

            await (_feed?.CommitAsync(_open.Values, cancellation) ?? Task.CompletedTask);
        }
        catch
        {
            _mayBeLeft = true;
            throw;
        }

        Dispose();
        _isCompleting = false;
        _mayBeLeft = false;
        _count = 0;
        _lastFolder = null;
        _endsAtFork = false;
        parts.Context.RequestCommit();
    }

    private async Task StoreAsync(OpenObject open, CancellationToken cancellation)
    {
        if (!_endsAtFork || !await open.ExistsAsync(parts.Store, cancellation))
        {
            await open.StoreAsync(parts.Store, parts.Tags, _mayBeLeft, cancellation);
        }
    }

    /// <param name="Folder">The full path of the folder.</param>
    private readonly record struct Place(string Folder, DateTimeOffset Time);
}
