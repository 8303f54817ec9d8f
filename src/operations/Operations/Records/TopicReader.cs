using System.Diagnostics;
using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Records.Masking;
using Milena.Platform;
using Milena.Schemas;

namespace Milena.Operations.Records;

/// <summary>
/// Reads what is in a topic, without a group: nothing is committed, and no consumer notices. Safe for several threads.
/// </summary>
/// <param name="registry">Null where there is none.</param>
/// <param name="masks">What no record of this reader shows, and no filter sees; null for nothing.</param>
/// <param name="readsWindows">
/// Whether windowed keys are decoded. Otherwise they stay bytes, which can be produced again.
/// </param>
public sealed class TopicReader(
    MilenaClient client, ISchemaRegistry? registry, MaskRules? masks = null, bool readsWindows = false)
{
    /// <summary>
    /// How long a read with an end waits for open transactions. Stream processors commit several times in it.
    /// </summary>
    private static readonly TimeSpan TransactionTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan TransactionPollInterval = TimeSpan.FromMilliseconds(50);

    private readonly RecordDecoder _decoder = new(registry, masks, readsWindows);

    /// <summary>
    /// On a node, the budget for found records; searches then also run on the services' threads. Null elsewhere.
    /// </summary>
    public ServiceMemory? Memory { get; init; }

    /// <summary>The records of single keys, with the same masks.</summary>
    public KeyAccess Keys => new(client.Keys, _decoder);

    internal TaskScheduler Scheduler => Memory is null ? TaskScheduler.Default : ServiceThreads.Scheduler;

    /// <summary>Finds records, until there are enough, the topic ends, or the search is stopped.</summary>
    /// <param name="progress">Called a few times a second.</param>
    /// <param name="stop">
    /// Ends the search with what it has found, whereas <paramref name="cancellation"/> ends it with an exception.
    /// </param>
    /// <exception cref="ClientException">There is no such topic, or the cluster does not respond.</exception>
    /// <exception cref="ArgumentException">The topic has none of the partitions.</exception>
    public async Task<RecordPage> SearchAsync(
        RecordQuery query,
        IProgress<SearchProgress>? progress = null,
        CancellationToken cancellation = default,
        CancellationToken stop = default)
    {
        var bounds = await FindSearchBoundsAsync(query, TransactionTimeout, cancellation).ConfigureAwait(false);
        await using var windows = new WindowReader(client, query.Topic, bounds.Ranges.Count, query.ReadCommitted)
        {
            StallTimeout = client.Cluster.Options.CallTimeout,
        };
        using var reservation = Memory?.Open("The search");
        var search = new RecordSearch(query, bounds, windows, _decoder, progress, reservation);
        return await Scheduler.Run(() => search.RunAsync(cancellation, stop), cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Reads records in offset order, with no order between partitions. <see cref="RecordStart.Newest"/> begins with
    /// the next record written.
    /// </summary>
    /// <param name="follow">
    /// Whether to continue with records written later. Otherwise reading ends at the current end offsets.
    /// </param>
    /// <exception cref="ClientException">There is no such topic, or the cluster does not respond.</exception>
    /// <exception cref="OpenTransactionException">After the last record, if more may lie behind it.</exception>
    public async IAsyncEnumerable<ShownRecord> StreamAsync(
        RecordQuery query, bool follow, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var isFromNow = query is { Start: RecordStart.Newest, From: null };
        var needsEnd = !follow && !isFromNow;
        var (bounds, unavailable, unstable) = await FindSearchBoundsAsync(
            query with { Filter = isFromNow ? RecordFilter.None : query.Filter },
            needsEnd ? TransactionTimeout : TimeSpan.Zero,
            cancellation).ConfigureAwait(false);
        if (unavailable.Count > 0)
        {
            throw new ClientException(
                ErrorCode.LeaderNotAvailable,
                $"Partition {unavailable[0]} of {query.Topic} has no leader that responds.");
        }

        var recordsLeft = query.MaxRecords;
        await using var windows =
            new WindowReader(client, query.Topic, bounds.Count, query.ReadCommitted, reportsDeleted: true)
            {
                StallTimeout = follow ? null : client.Cluster.Options.CallTimeout,
            };
        var ranges = new Dictionary<int, (long From, long To)>();
        foreach (var (partition, bound) in bounds)
        {
            var start = isFromNow ? bound.To : bound.From;
            var end = follow ? long.MaxValue : bound.To;
            ranges[partition] = (start, end);
        }

        await foreach (var raw in windows.StreamAsync(ranges, _ => { }, cancellation).ConfigureAwait(false))
        {
            // What is deleted before the first read leaves no gap: the output begins where the partition now does.
            if (raw.IsDeleted && !isFromNow && raw.Record.Offset == bounds[raw.Record.Partition].From)
            {
                continue;
            }

            var record =
                await _decoder.DecodeAsync(raw, query.KeyFormat, query.ValueFormat, cancellation).ConfigureAwait(false);
            if (query.Filter.Accepts(record))
            {
                yield return record.Truncate(query.MaxText);
                recordsLeft--;
                if (recordsLeft == 0)
                {
                    yield break;
                }
            }
        }

        if (needsEnd && unstable.Count > 0)
        {
            throw new OpenTransactionException(unstable);
        }
    }

    /// <summary>Follows a topic from now on, for a live view that may skip records.</summary>
    /// <exception cref="ClientException">There is no such topic, or the cluster does not respond.</exception>
    public async Task<RecordTail> FollowAsync(RecordQuery query, CancellationToken cancellation = default)
    {
        var (bounds, _, _) = await FindSearchBoundsAsync(
            query with { Start = RecordStart.Newest, From = null, Filter = RecordFilter.None },
            transactionTimeout: TimeSpan.Zero,
            cancellation).ConfigureAwait(false);
        return new RecordTail(
            this, new WindowReader(client, query.Topic, bounds.Count, query.ReadCommitted), _decoder, query,
            bounds.ToDictionary(bound => bound.Key, bound => bound.Value.To));
    }

    /// <summary>One record, whole, whatever has become of its transaction.</summary>
    /// <returns>Null where it is deleted meanwhile.</returns>
    public async Task<ShownRecord?> FindAsync(
        RecordQuery query, int partition, long offset, CancellationToken cancellation = default)
    {
        var page = await SearchAsync(
            query with
            {
                Start = RecordStart.Offset,
                Offset = offset,
                Partitions = [partition],
                Filter = RecordFilter.None,
                ReadCommitted = false,
                MaxRecords = 1,
                MaxText = int.MaxValue,
                From = null
            },
            cancellation: cancellation).ConfigureAwait(false);
        return page.Records is [var record] && record.Offset == offset ? record : null;
    }

    /// <summary>The end offset of each partition that responds.</summary>
    internal async Task<IReadOnlyDictionary<int, long>> ReadEndOffsetsAsync(
        RecordQuery query, IReadOnlyCollection<int> partitions, CancellationToken cancellation) =>
        (await ListOffsetsAsync(query, partitions, OffsetSpec.Latest, cancellation).ConfigureAwait(false))
            .ToDictionary(pair => pair.Key, pair => pair.Value ?? 0);

    private async Task<SearchBounds> FindSearchBoundsAsync(
        RecordQuery query, TimeSpan transactionTimeout, CancellationToken cancellation)
    {
        var bounds = await FindWantedRangesAsync(query with { ReadCommitted = false }, cancellation)
            .ConfigureAwait(false);
        if (!query.ReadCommitted)
        {
            return bounds;
        }

        // The wanted ranges stay as they are, so transactions that begin later cannot prolong the wait.
        var waited = Stopwatch.StartNew();
        while (true)
        {
            var stableEnds = await ReadEndOffsetsAsync(query, bounds.Ranges.Keys, cancellation).ConfigureAwait(false);
            var stable = bounds.CutAt(stableEnds);
            if (stable.Unstable.Count == 0 || waited.Elapsed >= transactionTimeout)
            {
                return stable;
            }

            await Task.Delay(TransactionPollInterval, cancellation).ConfigureAwait(false);
        }
    }

    private async Task<SearchBounds> FindWantedRangesAsync(RecordQuery query, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(query.MaxRecords, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(query.Offset);
        var description =
            await client.Admin.DescribeTopicAsync(query.Topic, cancellation: cancellation).ConfigureAwait(false);
        var existing = description.Partitions.Select(partition => partition.Partition).ToHashSet();
        var partitions = query.Partitions is { Count: > 0 } wanted ? wanted.Distinct().ToList() : [.. existing.Order()];
        var missing = partitions.FirstOrDefault(partition => !existing.Contains(partition), -1);
        if (missing >= 0)
        {
            throw new ArgumentException(
                $"{query.Topic} has no partition {missing}: it has {existing.Count}, from 0 to {existing.Count - 1}.");
        }

        var limits = RecordCondition.LimitsOf(query.Filter.Condition);
        partitions.RemoveAll(partition => !limits.Allows(partition));

        var since = limits.Since;
        if (query.Start == RecordStart.Time && (since is null || since <= query.Time))
        {
            since = query.Time;
        }

        var responses = await Task.WhenAll(
            RequestOffsetsAsync(OffsetSpec.Earliest),
            RequestOffsetsAsync(OffsetSpec.Latest),
            RequestOffsetsAsync(ToOffsetSpec(since))).ConfigureAwait(false);
        var starts = responses[0]!;
        var ends = responses[1]!;
        var offsetsAtSince = responses[2];
        var responded = partitions.ToLookup(
            partition => responses.All(response => response?.ContainsKey(partition) ?? true));

        var ranges = new Dictionary<int, (long From, long To)>();
        foreach (var partition in responded[true])
        {
            var to = ends[partition] ?? 0;
            var from = Math.Min(starts[partition] ?? 0, to);
            var startOffset = query.Start == RecordStart.Offset ? query.Offset : 0;
            NarrowRange(startOffset, to);
            NarrowRange(limits.Offsets.From, limits.Offsets.To);
            if (offsetsAtSince is not null)
            {
                // A broker responds with the first record of that time or a later one, so all records before it are
                // older, in whatever order.
                NarrowRange(offsetsAtSince[partition] ?? to, to);
            }

            if (query.From?.TryGetValue(partition, out var next) is true)
            {
                if (query.Start == RecordStart.Newest)
                {
                    NarrowRange(from, next);
                }
                else
                {
                    NarrowRange(next, to);
                }
            }

            ranges[partition] = (from, to);

            void NarrowRange(long low, long high)
            {
                from = Math.Clamp(low, from, to);
                to = Math.Clamp(high, from, to);
            }
        }

        return new SearchBounds(ranges, [.. responded[false]], Unstable: []);

        async Task<IReadOnlyDictionary<int, long?>?> RequestOffsetsAsync(OffsetSpec? spec) =>
            spec is null
                ? null
                : await ListOffsetsAsync(query, partitions, spec.Value, cancellation).ConfigureAwait(false);
    }

    private static OffsetSpec? ToOffsetSpec(DateTimeOffset? time) => time is null ? null : OffsetSpec.At(time.Value);

    /// <returns>
    /// Omits partitions that do not respond. An offset is null if no record has the requested time or a later one.
    /// </returns>
    private async Task<IReadOnlyDictionary<int, long?>> ListOffsetsAsync(
        RecordQuery query, IReadOnlyCollection<int> partitions, OffsetSpec spec, CancellationToken cancellation)
    {
        var found = await client.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => new TopicPartition(query.Topic, partition), _ => spec),
            query.ReadCommitted,
            cancellation).ConfigureAwait(false);
        return found.Values.ToDictionary(pair => pair.Key.Partition, pair => pair.Value.Offset);
    }
}
