using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Model;
using Milena.Streams;

namespace Milena.Sql.Tests.Views;

/// <summary>Runs the tasks of a topology on topics in memory, in a seeded order, with transactions and kills.</summary>
internal sealed class SimulatedTasks
{
    private const string Application = "app";

    private readonly Topology _topology;
    private readonly Random _random;
    private readonly TimeProvider _time;
    private readonly Dictionary<string, int> _partitions;
    private readonly Dictionary<TopicPartition, List<WrittenRecord>> _logs = [];
    private readonly List<Instance> _tasks = [];

    /// <param name="inputs">
    /// The partition count of each input topic. Other topics that are not internal have one partition.
    /// </param>
    public SimulatedTasks(
        Topology topology, IReadOnlyDictionary<string, int> inputs, Random random, TimeProvider? time = null)
    {
        _time = time ?? TimeProvider.System;
        _topology = topology;
        _random = random;
        _partitions = inputs.ToDictionary();
        var names = topology.CreateTopicNames(Application);
        foreach (var (topic, count) in topology.InternalTopics)
        {
            _partitions[names.ResolveTopic(topic)] = count!.Value;
        }

        foreach (var part in Subtopology.SplitTopology(topology))
        {
            var topics = part.Sources.SelectMany(source => source.Topics).Select(names.ResolveTopic).ToList();
            var partitionsByTask =
                from topic in topics
                from number in Enumerable.Range(0, _partitions[topic])
                group new TopicPartition(topic, number) by topology.GetTaskNumber(number);
            _tasks.AddRange(partitionsByTask.Select(task => new Instance(this, part, task.Key, [.. task])));
        }
    }

    /// <summary>The entries of all stores.</summary>
    public long StateEntries => _tasks.Sum(task => task.StateEntries);

    public long Dropped => _tasks.Sum(task => task.Dropped);

    public List<WrittenRecord> GetOrCreateLog(string topic, int partition = 0)
    {
        var key = new TopicPartition(topic, partition);
        if (!_logs.TryGetValue(key, out var log))
        {
            log = [];
            _logs[key] = log;
        }

        return log;
    }

    /// <summary>Lets some tasks process a few records, commit, or die.</summary>
    public void RunRandomSteps(int steps)
    {
        for (var i = 0; i < steps; i++)
        {
            var task = _tasks[_random.Next(_tasks.Count)];
            task.Process(_random.Next(8));
            switch (_random.Next(10))
            {
                case < 4:
                    task.Commit();
                    break;
                case 4:
                    task.Restart();
                    break;
            }
        }
    }

    public void RestartAll() => _tasks.ForEach(task => task.Restart());

    /// <summary>Processes and commits until nothing changes.</summary>
    public void RunUntilIdle()
    {
        bool hasChanged;
        do
        {
            hasChanged = false;
            foreach (var task in _tasks)
            {
                hasChanged |= task.Process(int.MaxValue);
                hasChanged |= task.Commit();
            }
        }
        while (hasChanged);
    }

    private sealed class Instance : IOutput
    {
        private readonly SimulatedTasks _cluster;
        private readonly Subtopology _part;
        private readonly int _number;
        private readonly SingleInstanceOutput _uncommitted = new(keepsChangelogs: true);
        private readonly DroppedRecords _dropped = new(NullLogger.Instance);
        private Dictionary<TopicPartition, int> _committed;
        private Dictionary<TopicPartition, int> _positions = [];
        private StreamTask _task = null!;

        public Instance(SimulatedTasks cluster, Subtopology part, int number, List<TopicPartition> inputs)
        {
            _cluster = cluster;
            _part = part;
            _number = number;
            _committed = inputs.ToDictionary(input => input, _ => 0);
            Restart();
        }

        public long StateEntries => _task.Stores.Values.OfType<RelationStore>().Sum(store => store.Count);

        public long Dropped => _dropped.Counts.Values.Sum();

        /// <summary>Loses all that is not committed, and restores the stores from their changelogs.</summary>
        public void Restart()
        {
            _uncommitted.Written.Clear();
            _positions = _committed.ToDictionary();
            var context = new TaskContext(
                Application,
                new(_part.Id, _number),
                this,
                _cluster._time,
                new Dictionary<string, IStateStore>(),
                _dropped)
            {
                HoldsUpdates = true,
                MaxWaitingBytes = 1 << 20,
            };
            _task = new StreamTask(_cluster._topology, _part.Nodes, context, ErrorHandling.AlwaysFail);
            foreach (var (name, store) in _task.Stores)
            {
                _cluster.GetOrCreateLog($"{Application}-{name}-changelog", _number)
                    .ForEach(record => store.Restore(record.Key, record.Value, record.TimestampMs));
            }

            _positions.Keys.ToList().ForEach(_task.AddPartition);
            _task.Open();
        }

        /// <returns>Whether there was a record.</returns>
        public bool Process(int maxRecords)
        {
            var count = 0;
            for (; count < maxRecords && _positions.Keys.Where(HasMore).ToList() is { Count: > 0 } ready; count++)
            {
                var input = ready[_cluster._random.Next(ready.Count)];
                var offset = _positions[input]++;
                var log = _cluster.GetOrCreateLog(input.Topic, input.Partition);
                var time = DateTimeOffset.FromUnixTimeMilliseconds(log[offset].TimestampMs);
                _task.Add(
                    new ConsumedRecord<byte[], byte[]>(
                        input.Topic, input.Partition, offset, time, log[offset].Key, log[offset].Value, []));
                _task.Process();
            }

            return count > 0;
        }

        /// <returns>Whether anything was written.</returns>
        public bool Commit()
        {
            _task.EmitHeldUpdates();
            _task.WriteStores();
            _committed = _positions.ToDictionary();
            var hasWritten = _uncommitted.Written.Count > 0;
            while (_uncommitted.Written.TryDequeue(out var record))
            {
                var bytes = (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0);
                Assert.True(bytes <= 1 << 20, $"A record of {record.Topic} is too large for a broker.");
                _cluster.GetOrCreateLog(record.Topic, record.Partition ?? 0).Add(record);
            }

            return hasWritten;
        }

        public int PartitionsOf(string topic) => _cluster._partitions.GetValueOrDefault(topic, 1);

        public void Send<TKey, TValue>(
            string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values) =>
            _uncommitted.Send(topic, partition, record, keys, values);

        public void Log(
            string topic, int partition, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs,
            IReadOnlyList<KeyValuePair<string, byte[]?>> headers) =>
                _uncommitted.Log(topic, partition, key, value, timestampMs, headers);

        private bool HasMore(TopicPartition input) =>
            _positions[input] < _cluster.GetOrCreateLog(input.Topic, input.Partition).Count;
    }
}
