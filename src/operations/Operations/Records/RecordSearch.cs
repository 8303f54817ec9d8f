using System.Diagnostics;
using Milena.Platform;

namespace Milena.Operations.Records;

/// <summary>One search: reads growing ranges of all partitions, and merges what it finds by time.</summary>
internal sealed class RecordSearch(
    RecordQuery query,
    SearchBounds bounds,
    WindowReader windows,
    RecordDecoder decoder,
    IProgress<SearchProgress>? progress,
    MemoryReservation? memory)
{
    /// <summary>The estimated size of the ranges that are read in one go.</summary>
    private const int MaxBytesPerRead = 32 << 20;

    /// <summary>
    /// The first ranges together have about this many records, because the size of records is not known yet.
    /// </summary>
    private const int FirstRecords = 100;

    private const int ReportEveryMs = 250;

    /// <summary>
    /// Estimated memory per input byte: binary data expands when decoded to JSON, and again as UTF-16.
    /// </summary>
    private const long DecodingBytesPerByte = 8;

    private readonly Dictionary<int, PartitionSearch> _partitions =
        bounds.Ranges.ToDictionary(
            range => range.Key,
            range => new PartitionSearch(range.Key, range.Value.From, range.Value.To, query, memory));

    private readonly long _totalOffsets = bounds.Ranges.Values.Sum(range => range.To - range.From);
    private readonly long _startTimestamp = Stopwatch.GetTimestamp();
    private readonly List<ShownRecord> _found = [];
    private long _reportAt;
    private long _foundBytes;
    private long _recordsRead;
    private long _bytesRead;

    private bool HasEnough => query.IsLimitReached(_found.Count, _foundBytes);

    public async Task<RecordPage> RunAsync(CancellationToken cancellation, CancellationToken stop)
    {
        using var cancelOrStop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, stop);
        try
        {
            while (!HasEnough && ChooseNextPartition(_partitions.Values) is { } next)
            {
                if (next.HasMatches)
                {
                    TakeNextRecord(next);
                }
                else
                {
                    await ReadNextRangesAsync(cancelOrStop.Token).ConfigureAwait(ServiceThreads.IsCurrent);
                }
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            foreach (var partition in _partitions.Values)
            {
                partition.Abandon();
            }

            // Return all that was found, although the unsearched part may hold records that sort before them.
            while (!HasEnough
                && ChooseNextPartition(_partitions.Values.Where(partition => partition.HasMatches)) is { } next)
            {
                TakeNextRecord(next);
            }
        }

        var nextOffsets = _partitions.ToDictionary(
            partition => partition.Key, partition => partition.Value.ResumeOffset);
        return new RecordPage(CreateProgress(_found), GetEndReason(), nextOffsets, bounds.Unavailable, bounds.Unstable);
    }

    private SearchEnd GetEndReason()
    {
        if (ChooseNextPartition(_partitions.Values) is null)
        {
            return SearchEnd.Complete;
        }

        return HasEnough ? SearchEnd.Enough : SearchEnd.Stopped;
    }

    /// <summary>Reads the next range of all partitions that have no found record.</summary>
    private Task ReadNextRangesAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var partitionsToRead = _partitions.Values.Where(partition => !partition.HasMatches && !partition.IsSearched)
            .ToList();
        var firstSize = (FirstRecords / _partitions.Count) + 1;
        if (query.Filter.IsEmpty)
        {
            firstSize = Math.Min(firstSize, query.MaxRecords);
        }

        return windows.ReadAsync(
            partitionsToRead.ToDictionary(
                search => search.Partition,
                search => search.Advance(firstSize, MaxBytesPerRead / partitionsToRead.Count)),
            raw => DecodeAndAddAsync(raw, cancellation),
            partition => _partitions[partition].Complete(),
            cancellation);
    }

    private async ValueTask<bool> DecodeAndAddAsync(RawRecord raw, CancellationToken cancellation)
    {
        var decodingBytes = DecodingBytesPerByte * ((raw.Record.Key?.Length ?? 0) + (raw.Record.Value?.Length ?? 0));
        memory?.Grow(decodingBytes);
        var record = await decoder.DecodeAsync(raw, query.KeyFormat, query.ValueFormat, cancellation)
            .ConfigureAwait(ServiceThreads.IsCurrent);
        memory?.Shrink(decodingBytes);
        _recordsRead++;
        _bytesRead += record.Bytes;
        var wantsMore = _partitions[record.Partition].Add(record);
        if (progress is not null && Environment.TickCount64 >= _reportAt)
        {
            _reportAt = Environment.TickCount64 + ReportEveryMs;
            progress.Report(
                CreateProgress(
                [
                    .. _found.Concat(_partitions.Values.SelectMany(partition => partition.Found))
                        .Take(query.MaxRecords),
                ]));
        }

        return wantsMore;
    }

    private void TakeNextRecord(PartitionSearch partition)
    {
        _found.Add(partition.Take());
        _foundBytes += _found[^1].Bytes;
    }

    private SearchProgress CreateProgress(IReadOnlyList<ShownRecord> found)
    {
        var offsetsLeft = _partitions.Values.Sum(partition => partition.RemainingOffsets);
        var searchedShare = 1 - ((double)offsetsLeft / Math.Max(1, _totalOffsets));
        return new(_recordsRead, _bytesRead, searchedShare, Stopwatch.GetElapsedTime(_startTimestamp), found);
    }

    /// <summary>
    /// Chooses the next partition in time order. It either has a found record, or must be searched first.
    /// </summary>
    private PartitionSearch? ChooseNextPartition(IEnumerable<PartitionSearch> searches)
    {
        PartitionSearch? chosen = null;
        foreach (var search in searches.Where(search => search.HasMatches || !search.IsSearched))
        {
            if (search.Time is not { } time)
            {
                return search;
            }

            if (chosen is null || ComesBefore(time, chosen.Time))
            {
                chosen = search;
            }
        }

        return chosen;
    }

    private bool ComesBefore(DateTimeOffset time, DateTimeOffset? other) =>
        query.Start == RecordStart.Newest ? time > other : time < other;
}
