using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>
/// Reads the committed records of a schedule partition, from the beginning, into its index. The index changes only
/// during calls to this class, never in the background.
/// </summary>
internal sealed partial class ScheduleReader : IAsyncDisposable
{
    private static readonly ConsumerOptions ReaderOptions = new()
    {
        ReadCommitted = true,
        OffsetReset = OffsetReset.None,
        MaxBatchRecords = 2000,
        MaxWaitingBytes = 4 << 20,
    };

    private readonly MilenaClient _client;
    private readonly SchedulePartition _partition;
    private readonly Horizon? _horizon;
    private readonly ILogger _logger;
    private readonly Consumer<byte[], byte[]> _consumer;
    private readonly CancellationTokenSource _ending = new();
    private Task<IReadOnlyList<ConsumedRecord<byte[], byte[]>>>? _pendingPoll;

    /// <summary>All committed records below this offset are added to the index.</summary>
    private long _position;

    /// <param name="horizon">Null to apply all schedules.</param>
    public ScheduleReader(
        MilenaClient client, SchedulePartition partition, ScheduleIndex index, ILogger logger, Horizon? horizon = null)
    {
        _client = client;
        _partition = partition;
        Index = index;
        _logger = logger;
        _horizon = horizon;
        _consumer = client.CreateConsumer<byte[], byte[]>(options: ReaderOptions);
        _consumer.Assign(partition.Source);
        _consumer.SeekToBeginning(partition.Source);
    }

    public ScheduleIndex Index { get; }

    /// <summary>Applies one fetch, or returns without one when <paramref name="timeout"/> completes.</summary>
    /// <exception cref="ClientException">The partition cannot be read.</exception>
    public async Task ReadAsync(Task timeout)
    {
        await FetchIntoIndexAsync(timeout);
        Index.Merge();
    }

    /// <summary>Applies all records below an offset, waiting for any open transactions in that range.</summary>
    public async Task ReadUpToAsync(long offset, CancellationToken cancellation)
    {
        var cancelled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = cancellation.Register(cancelled.SetResult);
        while (_position < offset)
        {
            await FetchIntoIndexAsync(cancelled.Task);
            cancellation.ThrowIfCancellationRequested();
        }

        Index.Merge();
    }

    public async Task ReadToEndAsync(CancellationToken cancellation) =>
        await ReadUpToAsync(await FindEndAsync(cancellation), cancellation);

    /// <summary>The last stable offset.</summary>
    public async Task<long> FindEndAsync(CancellationToken cancellation) =>
        (await _consumer.EndOffsetsAsync([_partition.Source], cancellation))[_partition.Source];

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await (_pendingPoll ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _consumer.DisposeAsync();
        _ending.Dispose();
    }

    private async Task FetchIntoIndexAsync(Task timeout)
    {
        // A poll that outlasts the timeout is kept for the next call.
        _pendingPoll ??= _consumer.PollAsync(_ending.Token).AsTask();
        var polling = _pendingPoll;
        await Task.WhenAny(polling, timeout);
        if (!polling.IsCompleted)
        {
            return;
        }

        _pendingPoll = null;
        var records = await polling;
        _partition.ThrowIfReplaced(_client);
        if (records.Count > 0)
        {
            var changes = records.Where(record => record.Key is not null)
                .Select(record => (record.Key!, ParseSchedule(record)));
            Index.Add(_horizon?.Filter(changes) ?? changes);
        }

        _position = _consumer.Position(_partition.Source) ?? _position;
    }

    private Schedule? ParseSchedule(ConsumedRecord<byte[], byte[]> record)
    {
        var schedule = Schedule.FromRecord(record);
        if (schedule is null && record.HasValue)
        {
            NoSchedule(_logger, record.TopicPartition, record.Offset);
        }

        return schedule;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Partition}, offset {Offset}: the record has no valid delivery time, and is not delivered")]
    private static partial void NoSchedule(ILogger logger, TopicPartition partition, long offset);
}
