using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Runs a whole topology for a single caller, which enumerates the results. It uses no consumer group and
/// creates no internal topics. Its state is discarded when the enumeration ends.
/// </summary>
/// <remarks>Records that are already in the topics are processed in timestamp order, across all partitions.</remarks>
/// <param name="application">The name used in messages, and in the names of the in-memory internal topics.</param>
internal sealed class SingleInstanceRun(
    Topology topology, MilenaClient client, string application, StreamsOptions options)
{
    /// <summary>The longest wait for records, so that actions scheduled by the clock still run on time.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(100);

    /// <summary>The number of records that went to the internal topics. It serves as their offset.</summary>
    private long _nextInternalOffset;

    /// <summary>Null until the run has begun.</summary>
    public TaskContext? Context { get; private set; }

    /// <summary>The topics of tables. The run fails if it may have missed a tombstone in one of them.</summary>
    public IReadOnlyCollection<string> Tables { get; init; } = [];

    /// <summary>Finds the start offsets. Leaves no resources open.</summary>
    /// <param name="getOffsetReset">Earliest or latest, for each topic.</param>
    /// <exception cref="StreamsException">A topic is missing.</exception>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> FindStartOffsetsAsync(
        Func<string, OffsetReset> getOffsetReset, CancellationToken cancellation)
    {
        var topics = topology.Nodes.OfType<SourceDefinition>().SelectMany(source => source.Topics)
            .Where(topic => !topology.InternalTopics.ContainsKey(topic)).Distinct().ToList();
        var found = await client.Admin.DescribeTopicsAsync(topics, cancellation: cancellation);
        if (found.Errors.FirstOrDefault() is { Value: { } error } missing)
        {
            if (error.Code == ErrorCode.UnknownTopicOrPartition)
            {
                throw new StreamsException($"The topic {missing.Key} does not exist.", error);
            }

            throw error;
        }

        var fromLatest = new List<TopicPartition>();
        var fromEarliest = new List<TopicPartition>();
        foreach (var (name, topic) in found.Values)
        {
            for (var index = 0; index < topic.Partitions.Count; index++)
            {
                var partitions = getOffsetReset(name) == OffsetReset.Latest ? fromLatest : fromEarliest;
                partitions.Add(new TopicPartition(name, index));
            }
        }

        await using var consumer = client.CreateConsumer<byte[], byte[]>(group: null, options.Consumer);
        var positions = (await consumer.EndOffsetsAsync(fromLatest, cancellation)).ToDictionary();
        foreach (var (partition, offset) in await consumer.BeginningOffsetsAsync(fromEarliest, cancellation))
        {
            positions.Add(partition, offset);
        }

        return positions;
    }

    /// <param name="startOffsets">The next offset to read of each partition.</param>
    /// <param name="results">The queue into which the topology's steps put the results for the reader.</param>
    /// <returns>The queued results, until the run is cancelled.</returns>
    /// <exception cref="StreamsException">A record cannot be processed.</exception>
    public async IAsyncEnumerable<T> RunAsync<T>(
        IReadOnlyDictionary<TopicPartition, long> startOffsets,
        Queue<T> results,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var output = new SingleInstanceOutput();
        var errors = new ErrorHandling(options.OnUnreadable, options.OnUnprocessed, _ => { });
        var context = CreateContext(output);
        Context = context;
        var task = new StreamTask(
            topology,
            Subtopology.SplitTopology(topology).SelectMany(subtopology => subtopology.Nodes),
            context,
            errors);
        await using var consumer = client.CreateConsumer<byte[], byte[]>(group: null, options.Consumer);
        var endOffsets = await consumer.EndOffsetsAsync(startOffsets.Keys, cancellation);
        var lagging = endOffsets.Where(end => end.Value > startOffsets[end.Key]).ToDictionary();
        consumer.Assign(startOffsets);
        foreach (var (partition, offset) in startOffsets)
        {
            task.AddPartition(partition);
            task.GetQueue(partition).BeginAt(offset);
        }

        var deadlines = TombstoneDeadline.CreateAll(
            client.Admin, options.Time, startOffsets.Keys.Where(partition => Tables.Contains(partition.Topic)));
        var queueReservation = context.Memory.CreateSize();
        var readRecords = 0L;
        var readBytes = 0L;
        task.Open();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var monitor = new UpstreamMonitor(
            new ApplicationSetup(topology, application, client, options), () => context.Watermarks.All);
        var monitoring = monitor.RunAsync(ending.Token);
        try
        {
            while (true)
            {
                // Wait for an empty partition until its existing records are read, because they may be earlier than
                // those of the other partitions.
                while (!HasEmptyLaggingPartition(task, lagging))
                {
                    var hasProgressed = ProcessAndPunctuate(task, output, startOffsets);
                    if (!hasProgressed && results.Count == 0 && output.Written.Count == 0)
                    {
                        break;
                    }

                    if (task.NeedsFlush)
                    {
                        task.WriteStores();
                    }

                    while (output.Written.TryDequeue(out var record))
                    {
                        DeliverInternalRecord(task, record);
                    }

                    while (results.TryDequeue(out var result))
                    {
                        yield return result;
                    }
                }

                if (monitoring.IsFaulted)
                {
                    await monitoring;
                }

                if (context.Watermarks.AwaitLookahead)
                {
                    await Task.Delay(MaxWait, options.Time, cancellation);
                    continue;
                }

                var records = await consumer.NextBatchAsync(MaxWait, cancellation);
                foreach (var deadline in deadlines)
                {
                    await deadline.ThrowIfPassedAsync(partition => consumer.Position(partition) ?? 0, cancellation);
                }

                foreach (var (topic, count) in records.CountBy(record => record.Topic))
                {
                    options.OnRead?.Invoke(topic, count);
                }

                foreach (var record in records)
                {
                    readRecords++;
                    readBytes += StoreSize.EstimateEntryBytes(record.Key, record.Value ?? []);
                    task.Add(record);
                }

                // Records pile up while they wait for the earlier records of another partition.
                var averageRecordBytes = readBytes / Math.Max(1, readRecords);
                queueReservation?.Set(CountQueuedRecords(task) * averageRecordBytes);

                foreach (var (partition, _) in lagging.Where(pair => consumer.Position(pair.Key) >= pair.Value)
                    .ToList())
                {
                    lagging.Remove(partition);
                }
            }
        }
        finally
        {
            await ending.CancelAsync();
            await monitoring.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            task.Close();
        }
    }

    private TaskContext CreateContext(SingleInstanceOutput output)
    {
        var dropped = new DroppedRecords(options.Logs.CreateLogger("Milena.Streams"), options.OnDropped);
        var upstreamTopics = TimedTopic.FindAll(topology, options.Upstream?.Topics.Keys)
            .Where(topic => topic.Sink is null);
        var globalStores = new Dictionary<string, IStateStore>();
        return new TaskContext(application, new TaskId(0, 0), output, options.Time, globalStores, dropped)
        {
            Memory = options.SharedState?.Share(options.ReserveMemory)
                ?? new StateMemory(disk: null, maxBytes: 0, options.ReserveMemory),
            Watermarks = new Watermarks([.. upstreamTopics]),
            MaxTimeAheadMs = (long?)options.MaxTimeAhead?.TotalMilliseconds,
        };
    }

    /// <summary>
    /// Processes one record, and then runs the time-driven work. That work is skipped while records are still in an
    /// internal topic, because a watermark must not advance past them.
    /// </summary>
    /// <returns>Whether a record was processed or a scheduled action called.</returns>
    private static bool ProcessAndPunctuate(
        StreamTask task, SingleInstanceOutput output, IReadOnlyDictionary<TopicPartition, long> external)
    {
        var hasProcessed = task.Process();
        if (task.Context.Watermarks.All.Count > 0)
        {
            var hasInternalRecords = output.Written.Count > 0
                || task.Partitions.Any(
                    partition => task.GetQueue(partition).Count > 0 && !external.ContainsKey(partition));
            if (hasInternalRecords)
            {
                return hasProcessed;
            }
        }

        var hasPunctuated = task.Punctuate();
        return hasPunctuated || hasProcessed;
    }

    /// <param name="lagging">The partitions that have more records than were read.</param>
    private static bool HasEmptyLaggingPartition(StreamTask task, Dictionary<TopicPartition, long> lagging)
    {
        if (lagging.Count > 0)
        {
            foreach (var queue in task.Queues)
            {
                if (queue.Count == 0 && lagging.ContainsKey(queue.Partition))
                {
                    return true;
                }
            }
        }

        return false;
    }

    private static long CountQueuedRecords(StreamTask task)
    {
        var count = 0L;
        foreach (var queue in task.Queues)
        {
            count += queue.Count;
        }

        return count;
    }

    private void DeliverInternalRecord(StreamTask task, WrittenRecord record)
    {
        var partition = new TopicPartition(record.Topic, 0);
        task.AddPartition(partition);
        var offset = _nextInternalOffset++;
        var timestamp = DateTimeOffset.FromUnixTimeMilliseconds(record.TimestampMs);
        task.Add(
            new ConsumedRecord<byte[], byte[]>(
                record.Topic, 0, offset, timestamp, record.Key, record.Value, record.Headers));
    }
}
