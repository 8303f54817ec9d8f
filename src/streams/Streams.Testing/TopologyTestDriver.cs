using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams.Testing;

/// <summary>
/// Runs a topology in a test, without a cluster. A record is fully processed when the call that sends it returns. Each
/// topic has one partition.
/// </summary>
public sealed class TopologyTestDriver : IDisposable
{
    /// <summary>How long to wait for an asynchronous step such as MapValuesAsync, in real time.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, Queue<WrittenRecord>> _outputByTopic = [];
    private readonly Dictionary<string, long> _lastOffsetByTopic = [];
    private readonly SingleInstanceOutput _output = new(keepsChangelogs: true);
    private readonly TestClock _clock;
    private readonly SerdeSource _serdes;
    private readonly StreamTask _task;
    private readonly StreamTask _globalTask;

    /// <summary>Opens the steps and stores of a topology. All state is in memory, and starts empty.</summary>
    /// <param name="start">The initial time of the test clock; null for the current time.</param>
    /// <param name="serdes">Used by calls that pass no serde; null for <see cref="SerdeSource.Default"/>.</param>
    public TopologyTestDriver(
        Topology topology, DateTimeOffset? start = null, string applicationId = "test", SerdeSource? serdes = null)
    {
        _clock = new TestClock(start ?? DateTimeOffset.UtcNow);
        _serdes = serdes ?? SerdeSource.Default;
        var subtopologies = Subtopology.SplitTopology(topology);
        var errors = new ErrorHandling(failed => OnUnreadable(failed), _ => ErrorResponse.Fail, _ => { });
        var dropped = new DroppedRecords(NullLogger.Instance);
        var globalContext = new TaskContext(
            applicationId,
            new TaskId(Subtopology: -1, Partition: 0),
            _output,
            _clock,
            new Dictionary<string, IStateStore>(),
            dropped);
        var globalNodes = subtopologies.Where(subtopology => subtopology.IsGlobal)
            .SelectMany(subtopology => subtopology.Nodes);
        _globalTask = new StreamTask(topology, globalNodes, globalContext, errors);

        var globalStores = _globalTask.Stores.ToDictionary(store => store.Key, store => (IStateStore)store.Value);
        var context = new TaskContext(applicationId, new TaskId(0, 0), _output, _clock, globalStores, dropped);
        var taskNodes = subtopologies.Where(subtopology => !subtopology.IsGlobal)
            .SelectMany(subtopology => subtopology.Nodes);
        _task = new StreamTask(topology, taskNodes, context, errors);

        var names = topology.CreateTopicNames(applicationId);
        var changelogTopics = topology.Stores.Values
            .Where(store => store is { IsLogged: true, IsGlobal: false })
            .Select(store => names.GetChangelogTopic(store.Name));
        InternalTopics = [.. topology.InternalTopics.Keys.Select(names.ResolveTopic), .. changelogTopics];

        _globalTask.Open();
        _task.Open();
        ProcessUntilIdle();
    }

    /// <summary>Decides about records that a serde cannot read, as in <see cref="StreamsOptions"/>.</summary>
    public Func<FailedRecord, ErrorResponse> OnUnreadable { get; set; } = _ => ErrorResponse.Fail;

    /// <summary>The time of the test's clock, which only <see cref="Advance"/> moves.</summary>
    public DateTimeOffset Now => _clock.GetUtcNow();

    /// <summary>The topics that the application would create on a cluster: repartition topics and changelogs.</summary>
    public IReadOnlyList<string> InternalTopics { get; }

    /// <summary>The number of dropped records by reason, such as a closed window or a missing key.</summary>
    public IReadOnlyDictionary<string, long> Dropped => _task.Context.DroppedCounts;

    /// <summary>Sends a record to a topic that the topology reads.</summary>
    /// <param name="timestamp">Null for <see cref="Now"/>.</param>
    /// <exception cref="ArgumentException">No source reads the topic.</exception>
    /// <exception cref="StreamsException">The record cannot be processed.</exception>
    public void Send<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        DateTimeOffset? timestamp = null,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null)
    {
        if (!_task.Reads(topic) && !_globalTask.Reads(topic))
        {
            throw new ArgumentException($"The topology does not read the topic '{topic}'.", nameof(topic));
        }

        var record = new Record<TKey, TValue>(key, value, timestamp ?? Now, headers);
        _output.Send(topic, partition: null, record, keys ?? _serdes.For<TKey>(), values ?? _serdes.For<TValue>());
        DeliverToTasks(_output.Written.Dequeue());
        ProcessUntilIdle();
    }

    /// <summary>The next record that the topology has written to a topic; null if there is none.</summary>
    public Record<TKey, TValue>? Read<TKey, TValue>(
        string topic, ISerde<TKey>? keys = null, ISerde<TValue>? values = null)
    {
        if (!_outputByTopic.TryGetValue(topic, out var written) || !written.TryDequeue(out var record))
        {
            return null;
        }

        var key = Deserialize(record.Key, keys, isKey: true);
        var value = Deserialize(record.Value, values, isKey: false);
        return new Record<TKey, TValue>(key, value, record.TimestampMs, record.Headers);

        Maybe<T> Deserialize<T>(byte[]? bytes, ISerde<T>? serde, bool isKey)
        {
            if (bytes is null)
            {
                return default;
            }

            var reader = new SerdeBytes<T>(serde ?? _serdes.For<T>(), topic, isKey);
            return new Maybe<T>(reader.Read(bytes, record.Headers));
        }
    }

    /// <summary>All records that the topology has written to a topic since the last call.</summary>
    public IReadOnlyList<Record<TKey, TValue>> ReadAll<TKey, TValue>(
        string topic, ISerde<TKey>? keys = null, ISerde<TValue>? values = null)
    {
        var records = new List<Record<TKey, TValue>>();
        while (Read(topic, keys, values) is { } record)
        {
            records.Add(record);
        }

        return records;
    }

    /// <summary>Advances the test clock, and runs the scheduled actions that have become due.</summary>
    /// <exception cref="StreamsException">A record emitted by a scheduled action cannot be processed.</exception>
    public void Advance(TimeSpan time)
    {
        _clock.Advance(time);
        _task.Punctuate();
        ProcessUntilIdle();
    }

    /// <summary>A table's store, by the name that it was given.</summary>
    /// <exception cref="StreamsException">The store does not exist, or has different types.</exception>
    public IKeyValueStore<TKey, TValue> KeyValueStore<TKey, TValue>(string name) =>
        _task.Context.Store<KeyValueStore<TKey, TValue>>(name);

    /// <summary>The store of a table with windows, by the name that it was given.</summary>
    /// <exception cref="StreamsException">The store does not exist, or has different types.</exception>
    public IReadOnlyWindowStore<TKey, TValue> WindowStore<TKey, TValue>(string name) =>
        _task.Context.Store<WindowStore<TKey, TValue>>(name);

    /// <summary>The store of a table with sessions, by the name that it was given.</summary>
    /// <exception cref="StreamsException">The store does not exist, or has different types.</exception>
    public IReadOnlySessionStore<TKey, TValue> SessionStore<TKey, TValue>(string name) =>
        _task.Context.Store<SessionStore<TKey, TValue>>(name);

    /// <summary>Closes the topology's processors and stores.</summary>
    public void Dispose()
    {
        _task.Close();
        _globalTask.Close();
    }

    /// <summary>Processes all waiting records, and the records that result from them.</summary>
    private void ProcessUntilIdle()
    {
        while (true)
        {
            while (_output.Written.TryDequeue(out var record))
            {
                if (!_outputByTopic.TryGetValue(record.Topic, out var written))
                {
                    written = new Queue<WrittenRecord>();
                    _outputByTopic[record.Topic] = written;
                }

                written.Enqueue(record);
                if (_task.Reads(record.Topic) || _globalTask.Reads(record.Topic))
                {
                    DeliverToTasks(record);
                }
            }

            // Bring the global stores up to date before the regular task reads them.
            while (_globalTask.Process())
            {
            }

            var hasProcessed = _task.Process();
            if (!hasProcessed)
            {
                var hasCallResult = _task.Context.Calls.Wait(CallTimeout);
                if (!hasCallResult)
                {
                    return;
                }
            }

            _task.Punctuate();
        }
    }

    private void DeliverToTasks(WrittenRecord record)
    {
        var partition = new TopicPartition(record.Topic, 0);
        _lastOffsetByTopic[record.Topic] = _lastOffsetByTopic.GetValueOrDefault(record.Topic, -1) + 1;
        var consumed = new ConsumedRecord<byte[], byte[]>(
            record.Topic, 0, _lastOffsetByTopic[record.Topic],
            DateTimeOffset.FromUnixTimeMilliseconds(record.TimestampMs),
            record.Key,
            record.Value, record.Headers);
        foreach (var task in new[] { _globalTask, _task }.Where(task => task.Reads(record.Topic)))
        {
            task.AddPartition(partition);
            task.Add(consumed);
        }
    }
}
