using Milena.Client;

namespace Milena.Streams;

/// <summary>Creates this instance's tasks. A standby copy is a task that has no thread yet.</summary>
internal sealed class TaskFactory(ApplicationSetup setup, IReadOnlyDictionary<string, IStateStore> globalStores)
{
    public ThreadTask Create(TaskId id)
    {
        var output = new ThreadOutput([.. setup.RepartitionTopics]);
        var context = new TaskContext(setup.ApplicationId, id, output, setup.Options.Time, globalStores, setup.Dropped)
        {
            Memory = setup.Memory,
            Warnings = setup.Warnings,
            Watermarks = new Watermarks(setup.TimedTopics),
            MaxWaitingBytes = setup.Options.CacheBytes,
            HoldsUpdates = !setup.Options.EmitsEagerly && setup.Options.CacheBytes > 0,
            IsAtLeastOnce = !setup.Options.ExactlyOnce,
            CanUndo = setup.Options.CommitsAtFailure,
            Note = setup.Options.CreateNote?.Invoke(id),
            FormatCommitEntry = setup.Options.FormatCommitEntry,
            MaxTimeAheadMs = (long?)setup.Options.MaxTimeAhead?.TotalMilliseconds,
        };
        var errors = new ErrorHandling(
            setup.Options.OnUnreadable,
            setup.Options.OnUnprocessed,
            failed => DeadLetters.Write(output.Producer, setup, failed));
        var nodes = setup.Subtopologies.First(subtopology => subtopology.Id == id.Subtopology).Nodes;
        return new ThreadTask(new StreamTask(setup.Topology, nodes, context, errors), output);
    }
}

/// <summary>A task, and the output that connects it to the thread that runs it.</summary>
internal sealed record ThreadTask(StreamTask Task, ThreadOutput Output)
{
    /// <summary>The changelog offset up to which each store has all changes. Stores without one are empty.</summary>
    public Dictionary<Model.TopicPartition, long> Positions { get; } = [];

    /// <summary>
    /// The ids of the changelog topics at restore time, for stores that may be saved on the local disk.
    /// </summary>
    public Dictionary<Model.TopicPartition, Guid> TopicIds { get; } = [];

    /// <summary>The task's logged stores, by changelog partition.</summary>
    public Dictionary<Model.TopicPartition, IManagedStore> GetLoggedStores(ApplicationSetup setup) =>
        Task.Stores.Where(store => setup.Topology.Stores[store.Key].IsLogged)
        .ToDictionary(
            store => new Model.TopicPartition(setup.Names.GetChangelogTopic(store.Key), Task.Id.Partition),
            store => store.Value);
}

/// <summary>Forwards a task's output to the producer of the thread that runs the task.</summary>
internal sealed class ThreadOutput(HashSet<string> repartitionTopics) : IOutput
{
    private readonly HashSet<string> _topics = [];
    private string? _lastTopic;
    private bool _isLastTopicRepartition;
    private ProducerOutput? _output;
    private Producer? _producer;
    private SingleInstanceOutput? _heldResults;

    /// <summary>Whether results wait for <see cref="Release"/>. After a failure, they are never sent.</summary>
    public bool IsHolding { get; private set; }

    /// <summary>
    /// Whether a send to one of the task's topics has failed. The producer is shared, so the failed record may belong
    /// to another task.
    /// </summary>
    public bool MayHaveLostRecords => _topics.Any(Producer.HasFailedToPost);

    /// <summary>How many records the task has sent to repartition topics.</summary>
    public long RepartitionedCount { get; private set; }

    public Producer Producer => _producer ?? throw CreateNoThreadError();

    private ProducerOutput Output => _output ?? throw CreateNoThreadError();

    /// <summary>Called before the task processes anything.</summary>
    public void AttachToThread(ProducerOutput output, Producer producer)
    {
        _output = output;
        _producer = producer;
    }

    /// <summary>Starts buffering serialized results instead of sending them, until <see cref="Release"/>.</summary>
    public void Hold()
    {
        _heldResults ??= new SingleInstanceOutput();
        IsHolding = true;
    }

    /// <summary>Sends the held results.</summary>
    public void Release()
    {
        while (_heldResults is not null && _heldResults.Written.TryDequeue(out var result))
        {
            var record = new Record<byte[], byte[]>(
                Maybe.Of(result.Key!), Maybe.Of(result.Value!), result.TimestampMs, result.Headers);
            Output.Send(result.Topic, result.Partition, record, Serdes.For<byte[]>(), Serdes.For<byte[]>());
        }

        IsHolding = false;
    }

    public int PartitionsOf(string topic) => Output.PartitionsOf(topic);

    public void Send<TKey, TValue>(
        string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values)
    {
        TrackTopic(topic);
        if (IsHolding)
        {
            _heldResults!.Send(topic, partition, record, keys, values);
        }
        else
        {
            Output.Send(topic, partition, record, keys, values);
        }

        if (_isLastTopicRepartition)
        {
            RepartitionedCount++;
        }
    }

    public void Log(
        string topic, int partition, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        TrackTopic(topic);
        Output.Log(topic, partition, key, value, timestampMs, headers);
    }

    private void TrackTopic(string topic)
    {
        // Most records go to the same topic as the previous record, so skip the set lookup for them.
        if (!ReferenceEquals(topic, _lastTopic))
        {
            _topics.Add(topic);
            _lastTopic = topic;
            _isLastTopicRepartition = repartitionTopics.Contains(topic);
        }
    }

    private static InvalidOperationException CreateNoThreadError() => new("The task writes before a thread runs it.");
}
