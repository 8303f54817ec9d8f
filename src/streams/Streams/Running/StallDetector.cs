using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Finds how long tasks of an application have had records to read without committing any.</summary>
/// <remarks>
/// The detector queries only the brokers, so it sees the tasks of all instances, whatever blocks them. Progress is
/// measured per task, not per partition, because a healthy task leaves one partition unread while another has earlier
/// records. Not thread-safe.
/// </remarks>
/// <param name="options">
/// The application's options, for the clock and for the start offsets of partitions without a committed offset.
/// </param>
internal sealed class StallDetector(
    MilenaClient client, Topology topology, string applicationId, StreamsOptions options)
{
    /// <summary>For each partition, the last range that held only transaction markers and aborted records.</summary>
    private readonly Dictionary<TopicPartition, Input> _emptyRanges = [];
    private Dictionary<TaskId, TaskState> _tasks = [];

    /// <summary>The offsets of a partition that a task has not committed.</summary>
    private sealed record Input(TaskId Task, TopicPartition Partition, long Position, long End);

    /// <param name="Position">The sum of the task's committed offsets.</param>
    /// <param name="WaitingSince">When an unread record was first seen at this position; null if none was.</param>
    private sealed record TaskState(long Position, long? WaitingSince);

    /// <summary>
    /// Forgets the earlier checks. Call it after progress that commits nothing, such as restoring state.
    /// </summary>
    public void Reset() => _tasks.Clear();

    /// <returns>
    /// The longest time for which a task has had input but made no progress, as observed by the calls so far.
    /// </returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<TimeSpan> MeasureStallAsync(CancellationToken cancellation)
    {
        var now = options.Time.GetTimestamp();
        var tasks = new Dictionary<TaskId, TaskState>();
        var allInputs = await ListInputsAsync(cancellation);
        foreach (var inputs in allInputs.GroupBy(input => input.Task))
        {
            var state = new TaskState(inputs.Sum(input => input.Position), WaitingSince: null);
            if (_tasks.TryGetValue(inputs.Key, out var previous) && previous.Position == state.Position
                && await HasUnreadRecordsAsync(inputs, cancellation))
            {
                state = state with { WaitingSince = previous.WaitingSince ?? now };
            }

            tasks[inputs.Key] = state;
        }

        _tasks = tasks;
        var stalledSince = tasks.Values.Min(task => task.WaitingSince) ?? now;
        return options.Time.GetElapsedTime(stalledSince, now);
    }

    private async Task<List<Input>> ListInputsAsync(CancellationToken cancellation)
    {
        var tasks = await MapPartitionsToTasksAsync(cancellation);
        var latest = tasks.Keys.ToDictionary(partition => partition, _ => OffsetSpec.Latest);
        var ends = await client.Admin.ListOffsetsAsync(latest, readCommitted: true, cancellation: cancellation);
        var committed = await client.Admin.ListGroupOffsetsAsync(applicationId, cancellation);
        var positions = committed.ToDictionary(pair => pair.Key, pair => pair.Value.Offset);
        if (options.FirstOffsets is not null && !tasks.Keys.All(positions.ContainsKey))
        {
            foreach (var (partition, offset) in await options.FirstOffsets(cancellation))
            {
                positions.TryAdd(partition, offset);
            }
        }

        List<Input> inputs = [];
        foreach (var (partition, listed) in ends.Values)
        {
            var end = listed.Offset ?? 0;
            var start = options.OffsetReset == OffsetReset.Earliest ? 0 : end;
            inputs.Add(new Input(tasks[partition], partition, positions.GetValueOrDefault(partition, start), end));
        }

        return inputs;
    }

    /// <summary>Leaves out partitions without a leader, for which a request would wait until its timeout.</summary>
    private async Task<Dictionary<TopicPartition, TaskId>> MapPartitionsToTasksAsync(CancellationToken cancellation)
    {
        var names = topology.CreateTopicNames(applicationId);
        var tasks = new Dictionary<TopicPartition, TaskId>();
        foreach (var subtopology in Subtopology.SplitTopology(topology))
        {
            var sources = subtopology.Sources.SelectMany(source => source.Topics).Select(names.ResolveTopic).Distinct();
            var topics = await client.Admin.DescribeTopicsAsync(sources, cancellation: cancellation);
            foreach (var topic in topics.Values.Values)
            {
                foreach (var partition in topic.Partitions.Where(partition => partition.Leader is not null))
                {
                    tasks[new TopicPartition(topic.Name, partition.Partition)] = new TaskId(
                        subtopology.Id, topology.GetTaskNumber(partition.Partition));
                }
            }
        }

        return tasks;
    }

    /// <summary>
    /// Reads the uncommitted ranges, because offsets alone do not tell records from transaction markers.
    /// </summary>
    private async Task<bool> HasUnreadRecordsAsync(IEnumerable<Input> inputs, CancellationToken cancellation)
    {
        foreach (var input in inputs)
        {
            var isKnownEmpty = input.Position >= input.End || input == _emptyRanges.GetValueOrDefault(input.Partition);
            if (isKnownEmpty)
            {
                continue;
            }

            await using var consumer = client.CreateConsumer<byte[], byte[]>(options: UnreadRecords.ProbeOptions);
            var starts = await client.Admin.ListOffsetsAsync(
                new Dictionary<TopicPartition, OffsetSpec> { [input.Partition] = OffsetSpec.Earliest },
                cancellation: cancellation);
            var position = Math.Max(input.Position, starts[input.Partition].Offset ?? 0);
            consumer.Assign(new Dictionary<TopicPartition, long> { [input.Partition] = position });
            while (position < input.End)
            {
                var records = await consumer.PollAsync(cancellation);
                if (records.Count > 0)
                {
                    return true;
                }

                position = consumer.Position(input.Partition) ?? position;
            }

            _emptyRanges[input.Partition] = input;
        }

        return false;
    }
}
