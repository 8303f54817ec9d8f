using System.Diagnostics;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>Keeps a <see cref="TableCopy"/> up to date with its topic. Thread-safe.</summary>
/// <remarks>A lookup sees every record that was written before it started, and none that was deleted before.</remarks>
internal sealed class FollowedTable : IAsyncDisposable
{
    private static readonly TimeSpan MinAgeAtReload = TimeSpan.FromHours(6);

    private readonly TableCopy _copy;
    private readonly Func<StoredRecord, StoredRecord?> _select;
    private readonly Task<TopicFollower<byte[]>> _opening;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private Task<LogBounds>? _queuedEndOffsetsRequest;
    private Task _runningEndOffsetsRequest = Task.CompletedTask;
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private long _lastLookupAt = Stopwatch.GetTimestamp();
    private int _waitingLookups;

    /// <param name="copy">Empty. It is disposed with this object.</param>
    /// <param name="select">Returns what to keep of a record, or null to skip it. By default, all is kept.</param>
    /// <param name="cuts">Null unless the topic is a view's. All lookups must then run through it.</param>
    public FollowedTable(
        MilenaClient client,
        string topic,
        TableCopy copy,
        Func<StoredRecord, StoredRecord?>? select = null,
        CutReads? cuts = null)
    {
        Cuts = cuts;
        _copy = copy;
        _select = select ?? (record => record);
        _opening = OpenFollowerAsync(client, topic);
    }

    /// <summary>Whether the copy must be reloaded, because an error stopped it or it holds dead records.</summary>
    public bool IsStale => HasFollowerEnded || IsReloadDue;

    /// <inheritdoc cref="TableCopy.Keyless"/>
    public KeylessRecords? Keyless => _copy.Keyless;

    public CutReads? Cuts { get; }

    /// <summary>The time since the last lookup.</summary>
    public TimeSpan IdleFor
    {
        get
        {
            var isInUse = Volatile.Read(ref _waitingLookups) > 0;
            return isInUse ? TimeSpan.Zero : Stopwatch.GetElapsedTime(Volatile.Read(ref _lastLookupAt));
        }
    }

    private bool HasFollowerEnded => _opening is { IsCompletedSuccessfully: true, Result.Ended.IsCompleted: true };

    private bool IsReloadDue => Stopwatch.GetElapsedTime(_startedAt) > MinAgeAtReload && _copy.IsWorthReloading;

    /// <summary>Returns the record for a key or, in a windowed table, one record per window.</summary>
    /// <inheritdoc cref="OpenSnapshotAsync" path="/exception"/>
    public async Task<IReadOnlyList<StoredRecord>> FindAsync(byte[] key, CancellationToken cancellation)
    {
        using var snapshot = await OpenSnapshotAsync(key, reportHidden: null, cancellation);
        return snapshot.InMemory ?? [.. snapshot.Rows];
    }

    /// <summary>Returns what the partitions have of each key of a table without windows; null for nothing.</summary>
    /// <inheritdoc cref="OpenSnapshotAsync" path="/exception"/>
    public async Task<IReadOnlyList<LatestRecords?>> FindLatestAsync(
        IReadOnlyList<byte[]> keys, CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        return [.. keys.Select(_copy.FindLatest)];
    }

    /// <inheritdoc cref="TableCopy.OpenSnapshot" path="/param"/>
    /// <exception cref="ClientException">The cluster does not respond, or the topic is gone.</exception>
    /// <exception cref="TopicReplacedException">The topic was recreated, so this copy must be replaced.</exception>
    /// <exception cref="SqlException">The memory or the disk has failed.</exception>
    public async Task<TableSnapshot> OpenSnapshotAsync(
        byte[]? key, Action<StoredRecord>? reportHidden, CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        return _copy.OpenSnapshot(key, reportHidden);
    }

    /// <summary>An estimate of the number of rows.</summary>
    /// <inheritdoc cref="OpenSnapshotAsync" path="/exception"/>
    public async Task<long> CountAsync(CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        return _copy.Count;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await ((Task)_opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_opening.IsCompletedSuccessfully)
        {
            var follower = await _opening;
            await follower.DisposeAsync();
        }

        _copy.Dispose();
    }

    private async Task<TopicFollower<byte[]>> OpenFollowerAsync(MilenaClient client, string topic)
    {
        var found = await client.Admin.DescribeTopicAsync(topic, cancellation: _stopping.Token);
        var following = new FollowOptions<byte[]>(topic, ApplyRecord)
        {
            Scheduler = ServiceThreads.Scheduler,
            Limit = Cuts?.Limit,
        };
        return new TopicFollower<byte[]>(client, following, found.Id, found.Partitions.Count);
    }

    /// <summary>Waits until every record written before the call has been read.</summary>
    private async Task CatchUpAsync(CancellationToken cancellation)
    {
        Interlocked.Increment(ref _waitingLookups);
        try
        {
            var follower = await _opening.WaitAsync(cancellation);
            var bounds = await QueueEndOffsetsRequestAsync(follower).WaitAsync(cancellation);
            await follower.WaitAsync(bounds.Ends, cancellation);
            _copy.DropBelow(bounds.Starts);
        }
        finally
        {
            Volatile.Write(ref _lastLookupAt, Stopwatch.GetTimestamp());
            Interlocked.Decrement(ref _waitingLookups);
        }
    }

    /// <summary>
    /// Fetches the end offsets. Concurrent lookups share the next request, but never one that has already started,
    /// because its result could miss records written before the lookup.
    /// </summary>
    private Task<LogBounds> QueueEndOffsetsRequestAsync(TopicFollower<byte[]> follower)
    {
        lock (_lock)
        {
            _queuedEndOffsetsRequest ??= Task.Run(() => FetchEndOffsetsAsync(follower, _runningEndOffsetsRequest));
            return _queuedEndOffsetsRequest;
        }
    }

    private async Task<LogBounds> FetchEndOffsetsAsync(TopicFollower<byte[]> follower, Task previousRequest)
    {
        await previousRequest.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            _runningEndOffsetsRequest = _queuedEndOffsetsRequest!;
            _queuedEndOffsetsRequest = null;
        }

        // The start offsets come first: a row below them must not vanish before its replacement is read.
        var starts = follower.GetStartOffsetsAsync(_stopping.Token);
        await Task.WhenAll(VerifyOrEndAsync(follower), starts);
        var ends = Cuts?.Limit.Ends ?? await follower.GetEndOffsetsAsync(pastOpenTransactions: false, _stopping.Token);
        return new LogBounds(await starts, ends);
    }

    /// <summary>Ending the follower also ends its requests, which would wait for a deleted topic.</summary>
    private async Task VerifyOrEndAsync(TopicFollower<byte[]> follower)
    {
        try
        {
            await follower.VerifyTopicIdAsync(_stopping.Token);
        }
        catch (ClientException e)
        {
            follower.End(e);
            throw;
        }
    }

    private void ApplyRecord(ConsumedRecord<byte[], byte[]> record)
    {
        if (_select(record.ToStoredRecord()) is { } selected)
        {
            _copy.Apply(selected);
        }
    }

    private sealed record LogBounds(
        IReadOnlyDictionary<TopicPartition, long> Starts, IReadOnlyDictionary<TopicPartition, long> Ends);
}
