using System.Diagnostics;
using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Schemas;

namespace Milena.Operations.Records;

/// <summary>Reads what is in a topic, without a group: nothing is committed, and no consumer notices. Safe for several threads.</summary>
/// <param name="registry">Null where there is none.</param>
public sealed class TopicReader(MilenaClient client, ISchemaRegistry? registry)
{
    private const int StretchBytes = 32 << 20;

    /// <summary>The size of the first range when there is a filter, which rejects most records.</summary>
    private const int FirstFiltered = 500;

    private readonly RecordDecoder _decoder = new(registry);

    /// <summary>Finds records, and ends when there are enough or the query's bounds are reached.</summary>
    /// <exception cref="ClientException">There is no such topic, or the cluster does not answer.</exception>
    /// <exception cref="ArgumentException">The topic has none of the partitions.</exception>
    public async Task<RecordPage> SearchAsync(RecordQuery query, IProgress<SearchProgress>? progress = null, CancellationToken cancellation = default)
    {
        var since = Stopwatch.GetTimestamp();
        var isBackwards = query.Start == RecordStart.Newest;
        var (bounds, unavailable) = await BoundsAsync(query, cancellation).ConfigureAwait(false);
        var searches = bounds.Select(one => new PartitionSearch(one.Key, one.Value.From, one.Value.To, isBackwards, query.MaxRecords))
            .ToDictionary(one => one.Partition);
        var (found, state, end) = (new List<ShownRecord>(), new SearchProgress(0, 0, 0, null), SearchEnd.Complete);
        await using var windows = new WindowReader(client, query.Topic, searches.Count);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(query.MaxTime);
        while (found.Count < query.MaxRecords)
        {
            if (Choose(searches.Values, isBackwards) is not { } next)
            {
                break;
            }

            if (next.HasFound)
            {
                found.Add(next.Take());
                continue;
            }

            if (state.Bytes >= query.MaxBytes || Stopwatch.GetElapsedTime(since) >= query.MaxTime)
            {
                end = state.Bytes >= query.MaxBytes ? SearchEnd.Bytes : SearchEnd.Time;
                break;
            }

            // Read all partitions that have no found record in one go.
            var empty = searches.Values.Where(one => !one.HasFound && !one.IsSearched).ToList();
            var firstSize = query.Filter.IsEmpty ? Math.Min(query.MaxRecords, (2L * query.MaxRecords / searches.Count) + 1) : FirstFiltered;
            var maxBytes = Math.Min(StretchBytes, Math.Max(1, query.MaxBytes - state.Bytes)) / empty.Count;
            try
            {
                await windows.ReadAsync(
                    empty.ToDictionary(one => one.Partition, one => one.Advance(firstSize, maxBytes)),
                    AddAsync,
                    partition => searches[partition].Complete(),
                    deadline.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                empty.ForEach(one => one.Abandon());
                end = state.Bytes >= query.MaxBytes ? SearchEnd.Bytes : SearchEnd.Time;
                break;
            }

            progress?.Report(state with { Found = found.Count + searches.Values.Count(one => one.HasFound) });
        }

        // Return the records found before a limit was reached, although the unsearched part may hold records that sort before them.
        while (found.Count < query.MaxRecords && Choose(searches.Values.Where(one => one.HasFound), isBackwards) is { } next)
        {
            found.Add(next.Take());
        }

        var isRest = searches.Values.Any(one => one.HasFound || !one.IsSearched);
        return new RecordPage(
            found,
            state with { Found = found.Count },
            isRest && end == SearchEnd.Complete ? SearchEnd.Records : end,
            searches.ToDictionary(one => one.Key, one => one.Value.Next),
            unavailable);

        async ValueTask<bool> AddAsync(RawRecord raw)
        {
            var record = await _decoder.DecodeAsync(raw, query.KeyFormat, query.ValueFormat, deadline.Token).ConfigureAwait(false);
            state = state with { Records = state.Records + 1, Bytes = state.Bytes + record.Bytes, Reached = record.Time };
            if (state.Bytes - StretchBytes >= query.MaxBytes)
            {
                // The records are much larger than estimated from earlier ones. Stop reading.
                await deadline.CancelAsync().ConfigureAwait(false);
            }

            return searches[raw.Record.Partition].Add(record.Cut(query.MaxText), query.Filter.Accepts(record));
        }
    }

    /// <summary>
    /// Reads records in offset order, with no order between partitions. <see cref="RecordStart.Newest"/> begins with the next record written.
    /// </summary>
    /// <param name="follow">Whether to continue with records written later. Otherwise reading ends at the current end offsets.</param>
    /// <exception cref="ClientException">There is no such topic, or the cluster does not answer.</exception>
    public async IAsyncEnumerable<ShownRecord> StreamAsync(
        RecordQuery query, bool follow, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var (bounds, unavailable) = await BoundsAsync(query, cancellation).ConfigureAwait(false);
        if (unavailable.Count > 0)
        {
            throw new ClientException(ErrorCode.LeaderNotAvailable, $"Partition {unavailable[0]} of {query.Topic} has no leader that answers.");
        }

        var left = query.MaxRecords;
        await using var windows = new WindowReader(client, query.Topic, bounds.Count);
        var stretches = bounds.ToDictionary(
            one => one.Key,
            one => (query is { Start: RecordStart.Newest, From: null } ? one.Value.To : one.Value.From, follow ? long.MaxValue : one.Value.To));
        await foreach (var raw in windows.StreamAsync(stretches, _ => { }, cancellation).ConfigureAwait(false))
        {
            var record = await _decoder.DecodeAsync(raw, query.KeyFormat, query.ValueFormat, cancellation).ConfigureAwait(false);
            if (query.Filter.Accepts(record))
            {
                yield return record.Cut(query.MaxText);
                if (--left == 0)
                {
                    yield break;
                }
            }
        }
    }

    /// <summary>Follows a topic from now on, for a live view that may skip records.</summary>
    /// <exception cref="ClientException">There is no such topic, or the cluster does not answer.</exception>
    public async Task<RecordTail> FollowAsync(RecordQuery query, CancellationToken cancellation = default)
    {
        var (bounds, _) = await BoundsAsync(query with { Start = RecordStart.Newest, From = null }, cancellation).ConfigureAwait(false);
        return new RecordTail(
            this, new WindowReader(client, query.Topic, bounds.Count), _decoder, query, bounds.ToDictionary(one => one.Key, one => one.Value.To));
    }

    /// <summary>One record, whole.</summary>
    /// <returns>Null where it is deleted meanwhile.</returns>
    public async Task<ShownRecord?> FindAsync(RecordQuery query, int partition, long offset, CancellationToken cancellation = default)
    {
        var page = await SearchAsync(
            query with
            {
                Start = RecordStart.Offset,
                Offset = offset,
                Partitions = [partition],
                Filter = RecordFilter.None,
                MaxRecords = 1,
                MaxText = int.MaxValue,
                From = null
            },
            null,
            cancellation).ConfigureAwait(false);
        return page.Records is [var record] && record.Offset == offset ? record : null;
    }

    /// <summary>The end offset of each partition that answers.</summary>
    internal async Task<IReadOnlyDictionary<int, long>> EndsAsync(
        string topic, IReadOnlyCollection<int> partitions, CancellationToken cancellation) =>
        (await OffsetsAsync(topic, partitions, OffsetSpec.Latest, cancellation).ConfigureAwait(false))
            .ToDictionary(one => one.Key, one => one.Value ?? 0);

    /// <summary>Chooses the next partition in time order. It either has a found record, or must be searched first.</summary>
    private static PartitionSearch? Choose(IEnumerable<PartitionSearch> searches, bool isBackwards)
    {
        PartitionSearch? chosen = null;
        foreach (var search in searches.Where(search => search.HasFound || !search.IsSearched))
        {
            if (search.Time is not { } time)
            {
                return search;
            }

            if (chosen is null || (isBackwards ? time > chosen.Time : time < chosen.Time))
            {
                chosen = search;
            }
        }

        return chosen;
    }

    private async Task<(
        Dictionary<int, (long From, long To)> Bounds, IReadOnlyList<int> Unavailable)> BoundsAsync(RecordQuery query, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(query.MaxRecords, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(query.Offset);
        var description = await client.Admin.DescribeTopicAsync(query.Topic, cancellation: cancellation).ConfigureAwait(false);
        var all = description.Partitions.Select(partition => partition.Partition).ToHashSet();
        var partitions = query.Partitions is { Count: > 0 } wanted ? wanted.Distinct().ToList() : [.. all.Order()];
        if (partitions.FirstOrDefault(partition => !all.Contains(partition), -1) is >= 0 and var missing)
        {
            throw new ArgumentException($"{query.Topic} has no partition {missing}: it has {all.Count}, from 0 to {all.Count - 1}.");
        }

        var starts = OffsetsAsync(query.Topic, partitions, OffsetSpec.Earliest, cancellation);
        var ends = OffsetsAsync(query.Topic, partitions, OffsetSpec.Latest, cancellation);
        var times = query is { Start: RecordStart.Time, From: null }
            ? OffsetsAsync(query.Topic, partitions, OffsetSpec.At(query.Time), cancellation)
            : null;
        await Task.WhenAll(starts, ends, times ?? Task.CompletedTask).ConfigureAwait(false);
        var bounds = new Dictionary<int, (long From, long To)>();
        foreach (var partition in partitions)
        {
            if (!(await starts.ConfigureAwait(false)).TryGetValue(partition, out var start)
                || !(await ends.ConfigureAwait(false)).TryGetValue(partition, out var end))
            {
                continue;
            }

            var (from, to) = (start ?? 0, end ?? 0);
            if (query.From?.TryGetValue(partition, out var before) is true)
            {
                (from, to) = query.Start == RecordStart.Newest ? (from, Math.Min(to, before)) : (Math.Max(from, before), to);
            }
            else if (query.Start == RecordStart.Offset)
            {
                from = Math.Max(from, query.Offset);
            }
            else if (times is not null)
            {
                from = (await times.ConfigureAwait(false)).GetValueOrDefault(partition) ?? to;
            }

            bounds[partition] = (Math.Min(from, to), to);
        }

        return (bounds, [.. partitions.Where(partition => !bounds.ContainsKey(partition))]);
    }

    /// <returns>Omits partitions that do not answer. An offset is null if no record has the requested time or a later one.</returns>
    private async Task<IReadOnlyDictionary<int, long?>> OffsetsAsync(
        string topic, IReadOnlyCollection<int> partitions, OffsetSpec spec, CancellationToken cancellation)
    {
        var found = await client.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => new TopicPartition(topic, partition), _ => spec), cancellation: cancellation).ConfigureAwait(false);
        return found.Values.ToDictionary(one => one.Key.Partition, one => one.Value.Offset);
    }
}
