using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Keeps the global tables up to date. Each instance of an application has a full copy of them.</summary>
/// <remarks>
/// A restore, a forced cutover or a topic that was created again loses records without tombstones. The tables are then
/// read again, and serve their old rows until that is complete.
/// </remarks>
internal sealed partial class GlobalTables(ApplicationSetup setup)
{
    private static readonly TimeSpan CatchUpPollTimeout = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan HistoryCheckInterval = TimeSpan.FromSeconds(5);

    private readonly List<string> _topics =
    [
        .. setup.GlobalSubtopologies.SelectMany(subtopology => subtopology.Sources)
            .SelectMany(source => source.Topics)
            .Distinct(),
    ];
    private StreamTask? _task;
    private bool _hasRecords;

    public IReadOnlyDictionary<string, IStateStore> Stores =>
        _task?.Stores.ToDictionary(store => store.Key, store => (IStateStore)store.Value) ?? [];

    /// <summary>Reads the topics from their beginning, and continues until it is cancelled.</summary>
    /// <param name="caughtUp">Completed when all records that existed at the start have been read.</param>
    public async Task RunAsync(TaskCompletionSource caughtUp, CancellationToken stopping)
    {
        if (_topics.Count == 0)
        {
            caughtUp.TrySetResult();
            return;
        }

        _task ??= OpenTask();
        while (true)
        {
            // Before the records, so that no fork in between goes unnoticed.
            var histories = await setup.Client.Admin.DescribeLogHistoriesAsync(_topics, stopping);
            histories.ThrowIfFailed();
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            var watching = WaitForChangedLogAsync(histories.Values, ending.Token);
            var reading = ReadTopicsAsync(_task, caughtUp, ending.Token);
            var first = await Task.WhenAny(watching, reading);
            await ending.CancelAsync();
            await Task.WhenAll(watching, reading).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await first;
        }
    }

    private StreamTask OpenTask()
    {
        var context = new TaskContext(
            setup.ApplicationId,
            new TaskId(Subtopology: -1, Partition: 0),
            NoOutput.Instance,
            setup.Options.Time,
            new Dictionary<string, IStateStore>(),
            setup.Dropped);
        var errors = new ErrorHandling(setup.Options.OnUnreadable, setup.Options.OnUnprocessed, _ => { });
        var nodes = setup.GlobalSubtopologies.SelectMany(subtopology => subtopology.Nodes);
        var task = new StreamTask(setup.Topology, nodes, context, errors);
        task.Open();
        return task;
    }

    private async Task WaitForChangedLogAsync(IReadOnlyDictionary<string, LogHistory> known, CancellationToken ending)
    {
        while (true)
        {
            await Task.Delay(HistoryCheckInterval, setup.Options.Time, ending);
            var current = await setup.Client.Admin.DescribeLogHistoriesAsync(_topics, ending);
            if (current.Errors.Count > 0)
            {
                // The tables cannot be read again while a topic is missing or the cluster is unreachable.
                continue;
            }

            // A fork belongs to the whole topic, so any partition shows it.
            var changed = _topics.Find(topic => current[topic].FindDivergence(0, known[topic].Version) is not null);
            if (changed is not null)
            {
                Reloading(setup.Logger, setup.ApplicationId, changed);
                return;
            }
        }
    }

    private async Task ReadTopicsAsync(StreamTask task, TaskCompletionSource caughtUp, CancellationToken ending)
    {
        await using var consumer = setup.Client.CreateConsumer<byte[], byte[]>(
            group: null, setup.SourceConsumerOptions with { OffsetReset = OffsetReset.Earliest });
        if (_hasRecords)
        {
            await ReplaceRowsAsync(task, consumer, ending);
        }
        else
        {
            await ReadExistingRecordsAsync(consumer, records => ApplyRecords(task, records), ending);
        }

        caughtUp.TrySetResult();
        while (true)
        {
            ApplyRecords(task, await consumer.NextBatchAsync(ending));
        }
    }

    /// <summary>Applies only the last record of each key, so that joins never see a key's outdated values.</summary>
    private async Task ReplaceRowsAsync(StreamTask task, Consumer<byte[], byte[]> consumer, CancellationToken ending)
    {
        var lastRecords = _topics.ToDictionary(
            topic => topic, _ => new Dictionary<byte[], ConsumedRecord<byte[], byte[]>>(ByteKeys.Instance));
        await ReadExistingRecordsAsync(consumer, KeepLastRecords, ending);
        var stores = task.Stores.Values.Cast<IReplaceableStore>().ToList();
        stores.ForEach(store => store.BeginReplacement());
        var rows = lastRecords.Values.SelectMany(byKey => byKey.Values).OrderBy(record => record.Offset);
        foreach (var batch in rows.Chunk(setup.SourceConsumerOptions.MaxBatchRecords))
        {
            ApplyRecords(task, batch);
        }

        stores.ForEach(store => store.EndReplacement());
        setup.Changed.Notify();

        void KeepLastRecords(IReadOnlyList<ConsumedRecord<byte[], byte[]>> records)
        {
            foreach (var record in records.Where(record => record.Key is not null))
            {
                lastRecords[record.Topic][record.Key!] = record;
            }
        }
    }

    private async Task ReadExistingRecordsAsync(
        Consumer<byte[], byte[]> consumer,
        Action<IReadOnlyList<ConsumedRecord<byte[], byte[]>>> handle,
        CancellationToken ending)
    {
        var partitions = await ListPartitionsAsync(ending);
        var endOffsets = await consumer.EndOffsetsAsync(partitions, ending);
        var startOffsets = await consumer.BeginningOffsetsAsync(partitions, ending);
        // Subscribe instead of assigning, so that partitions that are added later are read too.
        consumer.Subscribe(_topics);
        var lagging = partitions.Where(partition => startOffsets[partition] < endOffsets[partition]).ToHashSet();
        while (lagging.Count > 0)
        {
            handle(await consumer.NextBatchAsync(CatchUpPollTimeout, ending));
            var finished = consumer.Assignment
                .Where(lagging.Contains)
                .Where(partition => consumer.Position(partition) >= endOffsets[partition])
                .ToList();
            lagging.ExceptWith(finished);
        }
    }

    private async Task<List<TopicPartition>> ListPartitionsAsync(CancellationToken stopping)
    {
        var topics = await setup.Client.Admin.DescribeTopicsAsync(_topics, cancellation: stopping);
        topics.ThrowIfFailed();
        return topics.Values
            .SelectMany(
                topic => topic.Value.Partitions.Select(partition => new TopicPartition(topic.Key, partition.Partition)))
            .ToList();
    }

    private void ApplyRecords(StreamTask task, IReadOnlyList<ConsumedRecord<byte[], byte[]>> records)
    {
        foreach (var record in records)
        {
            if (!task.Partitions.Contains(record.TopicPartition))
            {
                task.AddPartition(record.TopicPartition);
            }

            _hasRecords = true;
            task.Add(record);
        }

        while (task.Process())
        {
        }

        if (records.Count > 0)
        {
            setup.Changed.Notify();
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} reads its global tables again, because the topic {Topic} was "
            + "restored, failed over or created again")]
    private static partial void Reloading(ILogger logger, string application, string topic);

    /// <summary>
    /// Global tables write nothing: they have no child steps, and their source topic is their changelog.
    /// </summary>
    private sealed class NoOutput : IOutput
    {
        public static NoOutput Instance { get; } = new();

        public int PartitionsOf(string topic) => throw new NotSupportedException();

        public void Send<TKey, TValue>(
            string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values) =>
            throw new NotSupportedException();

        public void Log(
            string topic, int partition, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs,
            IReadOnlyList<KeyValuePair<string, byte[]?>> headers) => throw new NotSupportedException();
    }
}
