using System.Collections.Concurrent;
using System.Diagnostics;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;
using Milena.Streams;

namespace Milena.Sql.Server.Status;

/// <summary>What the brokers know about a query's results.</summary>
/// <param name="IsBehind">Whether records that have existed for some seconds are not processed.</param>
/// <param name="Cut">The latest; null if the query names none.</param>
internal sealed record CommitStatus(DropTotals Drops, ResultCut? Cut, bool IsBehind, bool LacksInput);

/// <summary>Follows the commits of one query's group, and so the work of all nodes. Thread-safe.</summary>
/// <remarks>Readers share one request to the group's coordinator. Without readers, there is none.</remarks>
/// <param name="maxLag">How long a record may wait until the query counts as behind.</param>
internal sealed class QueryTracker(
    MilenaClient client, string group, Topology topology, TimeSpan maxLag, CancellationToken stopping)
{
    private const int SamplesPerMaxLag = 8;

    private static readonly TimeSpan CacheTime = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CatchUpPollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long after its last reader a query's inputs are sampled at every opportunity.</summary>
    private static readonly TimeSpan ReaderTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Without readers, rare samples still let the first one learn of a lasting lag.</summary>
    private static readonly TimeSpan IdleSampleInterval = TimeSpan.FromSeconds(15);

    private readonly Lock _lock = new();

    /// <summary>The oldest first. It keeps one sample that is older than the maximal lag.</summary>
    private readonly List<InputEnds> _samples = [];
    private readonly ConcurrentDictionary<TopicPartition, Probe> _probes = [];
    private InputEnds? _newest;
    private Check? _check;
    private long? _readAt;
    private Task<bool>? _catchingUp;

    /// <summary>The query's sources and repartition topics.</summary>
    public IReadOnlyList<string> Topics { get; } =
    [
        .. topology.Nodes.OfType<SourceDefinition>()
            .SelectMany(source => source.Topics)
            .Select(topology.CreateTopicNames(group).ResolveTopic),
    ];

    public bool IsSampleDue
    {
        get
        {
            using var _ = _lock.EnterScope();
            var hasReaders = _readAt is { } readAt && Stopwatch.GetElapsedTime(readAt) < ReaderTimeout;
            return hasReaders || _newest is null || _newest.Age >= IdleSampleInterval;
        }
    }

    public void AddSample(InputEnds sample)
    {
        using var _ = _lock.EnterScope();
        _newest = sample;
        if (_samples.Count == 0 || _samples[^1].Age >= maxLag / SamplesPerMaxLag)
        {
            _samples.Add(sample);
        }

        _samples.RemoveRange(0, Math.Max(0, _samples.FindLastIndex(known => known.Age >= maxLag)));
    }

    /// <param name="isStrict">Whether the query is behind as soon as a sample has shown a record.</param>
    /// <returns>Null if the brokers do not tell within the timeout.</returns>
    public async ValueTask<CommitStatus?> ReadAsync(
        Plan query, bool isStrict, TimeSpan timeout, CancellationToken cancellation)
    {
        var check = GetOrStartCheck(query, isStrict);

        // The timeout counts from the start of the request, so that a silent coordinator delays few readers.
        var remaining = timeout - Stopwatch.GetElapsedTime(check.StartedAt);
        return await WaitOrDefaultAsync(check.Result, remaining, cancellation);
    }

    /// <summary>
    /// Whether the query has once processed all its input, through all its steps. The first call finds that out.
    /// </summary>
    public async ValueTask<bool> HasCaughtUpAsync(Plan query, TimeSpan timeout, CancellationToken cancellation)
    {
        Task<bool> catchingUp;
        lock (_lock)
        {
            if (_catchingUp is null or { IsFaulted: true } or { IsCompletedSuccessfully: true, Result: false })
            {
                _catchingUp = Task.Run(() => TryCatchUpAsync(query), CancellationToken.None);
            }

            catchingUp = _catchingUp;
        }

        return await WaitOrDefaultAsync(catchingUp, timeout, cancellation);
    }

    /// <summary>Call it when the query is known to have processed all its input.</summary>
    public void MarkCaughtUp()
    {
        using var _ = _lock.EnterScope();
        _catchingUp = Task.FromResult(true);
        _check = null;
    }

    /// <summary>Counts the offsets that the query has yet to process now.</summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<long> CountLagAsync(CancellationToken cancellation)
    {
        var ends = await InputEnds.FetchAsync(client.Admin, Topics, cancellation);
        var committed = await client.Admin.ListGroupOffsetsAsync(group, cancellation);
        return await CountUnreadAsync(committed, ends, ends, cancellation);
    }

    private static async ValueTask<T?> WaitOrDefaultAsync<T>(
        Task<T> task, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            return await task.WaitAsync(timeout > TimeSpan.Zero ? timeout : TimeSpan.Zero, cancellation);
        }
        catch (TimeoutException)
        {
            return default;
        }
    }

    private Check GetOrStartCheck(Plan query, bool isStrict)
    {
        using var _ = _lock.EnterScope();
        _readAt = Stopwatch.GetTimestamp();
        if (_check is { } last && ReferenceEquals(last.Query, query))
        {
            var isRecent = Stopwatch.GetElapsedTime(last.StartedAt) < CacheTime;
            if (isRecent || !last.Result.IsCompleted)
            {
                return last;
            }
        }

        var newest = _newest;
        var due = isStrict ? newest : _samples.FindLast(sample => sample.Age >= maxLag);
        var result = Task.Run(() => FetchStatusAsync(query, due, newest), CancellationToken.None);
        _check = new Check(query, Stopwatch.GetTimestamp(), result);
        return _check;
    }

    /// <param name="due">The sample that the query should have passed; null if none is old enough.</param>
    /// <returns>Null if the cluster does not respond. Readers are warned of that.</returns>
    private async Task<CommitStatus?> FetchStatusAsync(Plan query, InputEnds? due, InputEnds? newest)
    {
        try
        {
            var committed = await client.Admin.ListGroupOffsetsAsync(group, stopping);
            var drops = DropTotals.Read(committed, query);
            var cut = topology.SingleTask is null ? null : ResultCut.FindLatest(committed.Values);
            if (due is null || newest is null)
            {
                return new CommitStatus(drops, cut, IsBehind: false, LacksInput: false);
            }

            var unread = await CountUnreadAsync(committed, due, newest, stopping);
            var lacksInput = query.Sources.Any(
                source => due.Missing.Contains(source.Topic) && newest.Missing.Contains(source.Topic));
            return new CommitStatus(drops, cut, IsBehind: unread > 0, lacksInput);
        }
        catch (ClientException)
        {
            return null;
        }
    }

    /// <param name="newest">Bounds the offsets of <paramref name="due"/>, whose topics may have been replaced.</param>
    private async Task<long> CountUnreadAsync(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> committed,
        InputEnds due,
        InputEnds newest,
        CancellationToken cancellation)
    {
        var newestEnds = Topics.Distinct().SelectMany(topic => newest.Offsets[topic]).ToDictionary();
        var ranges = new Dictionary<TopicPartition, (long From, long End)>();
        foreach (var (partition, dueEnd) in Topics.SelectMany(topic => due.Offsets[topic]))
        {
            var from = committed.GetValueOrDefault(partition).Offset;
            var end = Math.Min(dueEnd, newestEnds.GetValueOrDefault(partition));
            if (from < end)
            {
                ranges[partition] = (from, end);
            }
        }

        await ProbeNewRangesAsync(ranges, cancellation);
        return ranges.Where(range => _probes[range.Key].HasRecords).Sum(range => range.Value.End - range.Value.From);
    }

    /// <summary>Reads the ranges, because offsets alone do not tell records from transaction markers.</summary>
    private async Task ProbeNewRangesAsync(
        Dictionary<TopicPartition, (long From, long End)> ranges, CancellationToken cancellation)
    {
        var unknown = ranges.Where(range => _probes.GetValueOrDefault(range.Key)?.Range != range.Value).ToDictionary();
        if (unknown.Count == 0)
        {
            return;
        }

        var drained = await UnreadRecords.ProbeOnceAsync(client, unknown, cancellation);
        foreach (var (partition, range) in unknown)
        {
            _probes[partition] = new Probe(range, HasRecords: !drained.Contains(partition));
        }
    }

    private async Task<bool> TryCatchUpAsync(Plan query)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        limit.CancelAfter(CatchUpTimeout);
        try
        {
            var progress = new QueryProgress(client, query, group, CatchUpPollInterval, mayContinue: () => true);
            await progress.TryCatchUpAsync(limit.Token);
            MarkCaughtUp();
            return true;
        }
        catch (Exception e) when (e is OperationCanceledException or ClientException)
        {
            // Readers are warned, and the next one tries again.
            return false;
        }
    }

    private sealed record Check(Plan Query, long StartedAt, Task<CommitStatus?> Result);

    private sealed record Probe((long From, long End) Range, bool HasRecords);
}
