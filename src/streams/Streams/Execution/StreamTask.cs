using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Runs one part of a topology for the partitions of one number. One thread at a time.</summary>
/// <remarks>It does no I/O of its own: records are brought to it, and what it writes goes to its <see cref="IOutput"/>.</remarks>
internal sealed class StreamTask
{
    private readonly Dictionary<TopicPartition, PartitionQueue> _queues = [];

    /// <summary>The same, for a quick look at each.</summary>
    private PartitionQueue[] _inOrder = [];
    private readonly List<Node> _nodes = [];
    private readonly Dictionary<string, IManagedStore> _stores = [];

    private readonly List<Changelog> _changelogs = [];
    private readonly Dictionary<SourceDefinition, Node> _sources;
    private readonly TopicNames _names;
    private readonly ErrorHandling _errors;

    /// <summary>The limit that the steps have heard of.</summary>
    private long _limitMs = -1;

    /// <param name="definitions">The steps of one part.</param>
    public StreamTask(Topology topology, IEnumerable<NodeDefinition> definitions, TaskContext context, ErrorHandling errors)
    {
        (Context, _errors, context.Errors) = (context, errors, errors);
        var names = _names = topology.NamesFor(context.ApplicationId);
        var nodes = definitions.ToDictionary(definition => definition, definition => definition.Create(names));
        var isGlobal = nodes.Keys.Any(node => node is GlobalTableDefinition);
        foreach (var store in nodes.Keys.SelectMany(node => node.Stores).Distinct().Select(name => topology.Stores[name]).Where(store => isGlobal || !store.IsGlobal))
        {
            var changelog = store.IsLogged ? new Changelog(context.Output, names.ChangelogOf(store.Name), context.Id.Partition, context.MaxWaitingBytes) : null;
            if (changelog is not null)
            {
                _changelogs.Add(changelog);
            }

            var created = store.Create(context, changelog);
            _stores.Add(store.Name, created);
            context.Add(store.Name, created);
        }

        foreach (var (definition, node) in nodes)
        {
            node.Name = definition.Name;
            definition.Children.ForEach(child => node.Attach(nodes[child]));
            _nodes.Add(node);
        }

        _sources = nodes.Where(node => node.Key is SourceDefinition).ToDictionary(node => (SourceDefinition)node.Key, node => node.Value);
    }

    public TaskId Id => Context.Id;

    public TaskContext Context { get; }

    /// <summary>By name.</summary>
    public IReadOnlyDictionary<string, IManagedStore> Stores => _stores;

    public IReadOnlyCollection<TopicPartition> Partitions => _queues.Keys;

    /// <summary>The records that wait, by partition.</summary>
    public ReadOnlySpan<PartitionQueue> Queues => _inOrder;

    /// <summary>Whether its stores have more to write than may wait for a commit.</summary>
    public bool HasToWrite
    {
        get
        {
            foreach (var changelog in _changelogs)
            {
                if (changelog.IsFull)
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <summary>Whether changes of its stores wait to be written.</summary>
    public bool HasChanges => _changelogs.Exists(changelog => changelog.HasChanges);

    /// <summary>The next offset to read of each partition of which a record was processed, with the times of the task. Where a call of a service runs, it is that of its record.</summary>
    public IEnumerable<KeyValuePair<TopicPartition, CommittedOffset>> Positions
    {
        get
        {
            return _queues.Values.Where(queue => queue.DoneOffset is not null).Select(queue => KeyValuePair.Create(
                queue.Partition,
                Context.Calls.FirstHeld(queue.Partition) is { } held
                    ? new CommittedOffset(held, TaskTimes.Write(Context, Math.Min(queue.DoneTimeMs, Context.Calls.FirstHeldMs)))
                    : new CommittedOffset(queue.DoneOffset!.Value, TaskTimes.Write(Context, queue.DoneTimeMs), queue.DoneEpoch)));
        }
    }

    /// <summary>Called once, when the stores hold what they held before.</summary>
    public void Open()
    {
        Context.Watermarks.Open(Context.StepTimes);
        _nodes.ForEach(node => node.Open(Context));
    }

    /// <returns>Whether a source reads that topic.</returns>
    public bool Reads(string topic) => Find(topic) is not null;

    /// <summary>Has the task read a partition.</summary>
    public void Read(TopicPartition partition)
    {
        var source = Find(partition.Topic) ?? throw new StreamsException($"No source of task {Id} reads the topic {partition.Topic}.");
        if (!_queues.ContainsKey(partition))
        {
            _queues.Add(partition, source.CreateQueue(_sources[source], partition, Context, _errors));
            _queues[partition].Watermark = Context.Watermarks.Add(source, partition);
            _inOrder = [.. _queues.Values];
        }
    }

    /// <summary>Has the task go on without a partition, which was taken from it while others stay.</summary>
    public void Leave(TopicPartition partition)
    {
        _queues.Remove(partition);
        _inOrder = [.. _queues.Values];
    }

    public PartitionQueue QueueOf(TopicPartition partition) => _queues[partition];

    public void Add(ConsumedRecord<byte[], byte[]> record) => _queues[record.TopicPartition].Add(record);

    /// <summary>Goes on with calls of services that have ended. That may be done also while the task waits for records.</summary>
    /// <returns>Whether there were any.</returns>
    public bool GoOnWithCalls() => Context.Calls.GoOn(Context);

    /// <summary>Goes on with calls of services that have ended, and processes the earliest record that waits.</summary>
    /// <returns>False when there is nothing to do, or too many calls run. <see cref="ServiceCalls.Ended"/> says when one has ended.</returns>
    public bool Process()
    {
        var hasGoneOn = GoOnWithCalls();
        if (Context.Calls.AreTooMany)
        {
            return hasGoneOn;
        }

        PartitionQueue? next = null;
        foreach (var queue in _inOrder)
        {
            if (queue.Count > 0 && (next is null || queue.HeadTimestampMs < next.HeadTimestampMs))
            {
                next = queue;
            }
        }

        next?.Process();
        return hasGoneOn || next is not null;
    }

    /// <summary>Does what is due without a record: closes windows whose slowest source has moved on, and calls scheduled actions.</summary>
    /// <returns>Whether a scheduled action was called.</returns>
    public bool Punctuate()
    {
        FollowWatermarks();
        (Context.InHand, Context.Source) = (null, null);
        return Context.Punctuations.CallDue(Context.StreamTimeMs);
    }

    /// <summary>Gives on what tables have held back. It has to be written before <see cref="WriteStores"/> is called.</summary>
    public void Tell()
    {
        // What a table tells may wait in one behind it.
        while (_nodes.Count(node => node.Flush()) > 0)
        {
        }
    }

    /// <summary>Writes the changes of its stores that wait.</summary>
    public void WriteStores() => _changelogs.ForEach(changelog => changelog.Flush());

    /// <param name="keep">Called before the stores are closed, unless they have changes that were not written before this call.</param>
    public void Close(Action? keep = null)
    {
        var written = _changelogs.Sum(changelog => changelog.Written);
        _nodes.ForEach(node => node.Close());
        if (!HasChanges && written == _changelogs.Sum(changelog => changelog.Written))
        {
            keep?.Invoke();
        }

        CloseStores();
    }

    /// <summary>Ends a task that was never opened.</summary>
    public void CloseStores()
    {
        foreach (var store in _stores.Values)
        {
            store.Close();
        }
    }

    /// <summary>Steps close by the new time in turn, and take records by the old one: what has waited in one is not late in the next.</summary>
    private void FollowWatermarks()
    {
        PartitionQueue? timed = null;
        var nextMs = long.MaxValue;
        foreach (var queue in _inOrder)
        {
            if (queue.Watermark is { } watermark)
            {
                watermark.Follow(DoneOffsetOf(queue));
                (timed, nextMs) = (queue, Math.Min(nextMs, watermark.NextMs));
            }
        }

        if (timed is not null && nextMs > _limitMs)
        {
            _limitMs = nextMs;
            // A result that fails may be left out, as if a record had closed its window. Its dead letter has no key and no value.
            var (partition, offset, time) = (timed.Partition, timed.DoneOffset ?? 0, DateTimeOffset.FromUnixTimeMilliseconds(_limitMs));
            var none = new ConsumedRecord<byte[], byte[]>(partition.Topic, partition.Partition, offset, time, null, null, []);
            (Context.InHand, Context.Source, Context.RecordTimeMs) = (none, null, _limitMs);
            _nodes.ForEach(node => node.CloseDue(_limitMs));
        }

        foreach (var queue in _inOrder)
        {
            queue.Watermark?.MoveOn(DoneOffsetOf(queue), Context.StreamTimeMs);
        }
    }

    private long DoneOffsetOf(PartitionQueue queue) => Context.Calls.FirstHeld(queue.Partition) ?? queue.DoneOffset ?? 0;

    private SourceDefinition? Find(string topic) => _sources.Keys.FirstOrDefault(source => source.Reads(topic, _names));
}
