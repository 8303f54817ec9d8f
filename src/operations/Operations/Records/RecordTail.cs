using Milena.Client;
using Milena.Platform;

namespace Milena.Operations.Records;

/// <summary>The records that have arrived since the previous step.</summary>
/// <param name="Records">The records to show, oldest first.</param>
/// <param name="Arrived">The number of records written since the previous step.</param>
/// <param name="Searched">How many of them were read. A topic may be written faster than it can be shown.</param>
public sealed record TailStep(IReadOnlyList<ShownRecord> Records, long Arrived, long Searched);

/// <summary>
/// Tails a topic by polling. Each step reads a bounded number of the newest records, so that tailing a busy topic does
/// not add more load to the cluster.
/// </summary>
public sealed class RecordTail : IAsyncDisposable
{
    /// <summary>The interval between two checks for new records.</summary>
    internal static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    /// <summary>With a filter, the number of records that a step may read for each record that it can show.</summary>
    private const int MaxReadsPerMatch = 100;

    private const int MaxStepBytes = 8 << 20;

    private readonly TopicReader _reader;
    private readonly WindowReader _windows;
    private readonly RecordDecoder _decoder;
    private readonly RecordQuery _query;
    private readonly Dictionary<int, long> _positions;
    private double _averageRecordBytes = 1024;

    internal RecordTail(
        TopicReader reader,
        WindowReader windows,
        RecordDecoder decoder,
        RecordQuery query,
        Dictionary<int, long> positions)
    {
        _reader = reader;
        _windows = windows;
        _decoder = decoder;
        _query = query;
        _positions = positions;
    }

    /// <summary>Waits for new records, for at most two seconds.</summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<TailStep> NextAsync(CancellationToken cancellation = default)
    {
        for (var waited = TimeSpan.Zero; waited < MaxWait; waited += PollInterval)
        {
            var ends = await _reader.ReadEndOffsetsAsync(_query, _positions.Keys, cancellation).ConfigureAwait(false);
            var advancedEnds = ends.Where(end => end.Value > _positions[end.Key]).ToDictionary();
            if (advancedEnds.Count > 0)
            {
                return await _reader.Scheduler.Run(() => ReadStepAsync(advancedEnds, cancellation), cancellation)
                    .ConfigureAwait(false);
            }

            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }

        return new TailStep([], Arrived: 0, Searched: 0);
    }

    public ValueTask DisposeAsync() => _windows.DisposeAsync();

    private async Task<TailStep> ReadStepAsync(Dictionary<int, long> ends, CancellationToken cancellation)
    {
        // Read the newest records, and share the budget equally among the partitions that have new ones.
        var readsPerMatch = _query.Filter.IsEmpty ? 1L : MaxReadsPerMatch;
        var budget = Math.Min(_query.MaxRecords * readsPerMatch, (long)(MaxStepBytes / _averageRecordBytes));
        var recordsPerPartition = Math.Max(1, budget / ends.Count);
        var records = new List<ShownRecord>();
        var searched = 0L;
        var bytes = 0L;
        await _windows.ReadAsync(
            ends.ToDictionary(
                end => end.Key, end => (Math.Max(_positions[end.Key], end.Value - recordsPerPartition), end.Value)),
            async raw =>
            {
                var record = await _decoder.DecodeAsync(raw, _query.KeyFormat, _query.ValueFormat, cancellation)
                    .ConfigureAwait(ServiceThreads.IsCurrent);
                searched++;
                bytes += record.Bytes;
                if (_query.Filter.Accepts(record))
                {
                    records.Add(record.Truncate(_query.MaxText));
                }

                return true;
            },
            _ => { },
            cancellation).ConfigureAwait(ServiceThreads.IsCurrent);
        var arrived = ends.Sum(end => end.Value - _positions[end.Key]);
        foreach (var (partition, end) in ends)
        {
            _positions[partition] = end;
        }

        if (searched > 0)
        {
            _averageRecordBytes = Math.Max(64, (double)bytes / searched);
        }

        return new TailStep(
            [.. records.OrderBy(record => record.Time).TakeLast(_query.MaxRecords)],
            Math.Max(arrived, searched),
            searched);
    }
}
