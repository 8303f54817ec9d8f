using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Keeps the global tables up to date. Each instance of an application has a full copy of them.</summary>
internal sealed class GlobalTables(ApplicationSetup setup)
{
    private static readonly TimeSpan CatchUpPollTimeout = TimeSpan.FromMilliseconds(200);

    private StreamTask? _task;

    public IReadOnlyDictionary<string, IStateStore> Stores =>
        _task?.Stores.ToDictionary(store => store.Key, store => (IStateStore)store.Value) ?? [];

    /// <summary>Reads the topics from their beginning, and continues until it is cancelled.</summary>
    /// <param name="caughtUp">Completed when all records that existed at the start have been read.</param>
    public async Task RunAsync(TaskCompletionSource caughtUp, CancellationToken stopping)
    {
        var nodes = setup.GlobalSubtopologies.SelectMany(subtopology => subtopology.Nodes).ToList();
        if (nodes.Count == 0)
        {
            caughtUp.TrySetResult();
            return;
        }

        var context = new TaskContext(
            setup.ApplicationId,
            new TaskId(Subtopology: -1, Partition: 0),
            NoOutput.Instance,
            setup.Options.Time,
            new Dictionary<string, IStateStore>(),
            setup.Dropped);
        var errors = new ErrorHandling(setup.Options.OnUnreadable, setup.Options.OnUnprocessed, _ => { });
        _task = new StreamTask(setup.Topology, nodes, context, errors);
        _task.Open();
        await using var consumer = setup.Client.CreateConsumer<byte[], byte[]>(
            group: null, setup.SourceConsumerOptions with { OffsetReset = OffsetReset.Earliest });
        var topicNames = nodes.OfType<SourceDefinition>().SelectMany(source => source.Topics).Distinct().ToList();
        var partitions = await ListPartitionsAsync(topicNames, stopping);
        var endOffsets = await consumer.EndOffsetsAsync(partitions, stopping);
        var startOffsets = await consumer.BeginningOffsetsAsync(partitions, stopping);
        // Subscribe instead of assigning, so that partitions that are added later are read too.
        consumer.Subscribe(topicNames);
        var lagging = partitions.Where(partition => startOffsets[partition] < endOffsets[partition]).ToHashSet();
        while (true)
        {
            if (lagging.Count > 0)
            {
                var finished = consumer.Assignment
                    .Where(
                        partition =>
                            lagging.Contains(partition) && consumer.Position(partition) >= endOffsets[partition])
                    .ToList();
                lagging.ExceptWith(finished);
            }

            IReadOnlyList<ConsumedRecord<byte[], byte[]>> records;
            if (lagging.Count == 0)
            {
                caughtUp.TrySetResult();
                records = await consumer.NextBatchAsync(stopping);
            }
            else
            {
                records = await consumer.NextBatchAsync(CatchUpPollTimeout, stopping);
            }

            ApplyRecords(_task, records);
        }
    }

    private async Task<List<TopicPartition>> ListPartitionsAsync(List<string> topicNames, CancellationToken stopping)
    {
        var topics = await setup.Client.Admin.DescribeTopicsAsync(topicNames, cancellation: stopping);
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
