using System.Buffers;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Model;
using Milena.Streams.Tests.KafkaJoinParity;
using Milena.Streams.Tests.KafkaParity;

namespace Milena.Streams.Tests.Windows;

/// <summary>
/// One task of a topology that has no more than one part, and what it writes. Its stores write to their topics when it
/// commits, as in an application.
/// </summary>
internal sealed class TaskRun : IOutput
{
    private readonly Dictionary<string, List<(byte[] Key, byte[]? Value, long TimestampMs)>> _changelogs = [];
    private readonly string _name;
    private readonly Topology _topology;
    private readonly StreamTask _task;

    /// <param name="before">The committed state to restore, or null to start empty.</param>
    /// <param name="memory">Where its stores keep their entries; null for the process's memory.</param>
    public TaskRun(string name, Left? before = null, StateMemory? memory = null)
    {
        _name = name;
        _topology = Build(name);
        var context = new TaskContext(
            "test",
            new TaskId(0, 0),
            this,
            TimeProvider.System,
            new Dictionary<string, IStateStore>(),
            new DroppedRecords(NullLogger.Instance))
        {
            Memory = memory ?? new StateMemory(null, 0),
            MaxWaitingBytes = 1 << 20,
        };
        _task = new StreamTask(
            _topology, Subtopology.SplitTopology(_topology).Single().Nodes, context, ErrorHandling.AlwaysFail);
        foreach (var (topic, records) in before?.Changelogs ?? [])
        {
            var store = _task.Stores.Single(pair => topic == $"test-{pair.Key}-changelog").Value;
            foreach (var record in records)
            {
                if (record.Value is null)
                {
                    store.Restore(record.Key, null, record.TimestampMs);
                }
                else
                {
                    store.RestoreBorrowed(record.Key, record.Value, record.TimestampMs);
                }
            }

            _changelogs.Add(topic, [.. records]);
        }

        foreach (var times in before?.Times ?? [])
        {
            TaskTimes.Read(times, context);
        }

        _task.Open();
    }

    /// <summary>All records but those of changelogs.</summary>
    public List<string> Written { get; } = [];

    public static Topology Build(string name)
    {
        if (JoinTopologies.All.TryGetValue(name, out var build))
        {
            return build();
        }

        var builder = new StreamsBuilder();
        Topologies.All[name](builder);
        return builder.Build();
    }

    /// <returns>The committed state, from which another task can resume.</returns>
    public Left Commit()
    {
        _task.EmitHeldUpdates();
        _task.WriteStores();
        return new Left(
            _changelogs.ToDictionary(topic => topic.Key, topic => topic.Value.ToList()),
            [.. _task.Positions.Select(position => position.Value.Metadata)]);
    }

    public void Close() => _task.Close();

    /// <summary>Commits, and goes on in another task.</summary>
    public TaskRun Migrate() => new(_name, Commit());

    /// <summary>Gives each record to those of the topics that the topology reads, in turn.</summary>
    public void Send(IEnumerable<(string Key, string? Value, long TimestampMs)> records)
    {
        var topics = new[] { "a", "b", "c" }.Where(_task.Reads).ToList();
        foreach (var (key, value, timestamp) in records)
        {
            var partition = new TopicPartition(topics[(int)(timestamp % topics.Count)], 0);
            _task.AddPartition(partition);
            _task.Add(new ConsumedRecord<byte[], byte[]>(
                partition.Topic,
                0,
                timestamp,
                DateTimeOffset.FromUnixTimeMilliseconds(timestamp),
                System.Text.Encoding.UTF8.GetBytes(key),
                value is null ? null : System.Text.Encoding.UTF8.GetBytes(value),
                []));
            while (_task.Process())
            {
            }
        }
    }

    public int PartitionsOf(string topic) => 1;

    public void Send<TKey, TValue>(
        string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values) =>
        Written.Add($"{topic} {Text(record.MaybeKey, keys)} {Text(record.MaybeValue, values)} {record.TimestampMs}");

    public void Log(
        string topic,
        int partition,
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte>? value,
        long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        if (!_changelogs.TryGetValue(topic, out var records))
        {
            _changelogs[topic] = records = [];
        }

        // Topics of state stores are compacted: older values of a key may be gone, unless they are part of a history.
        if (!_topology.Stores.Single(store => topic == $"test-{store.Key}-changelog").Value.TopicSettings.ContainsKey(
            "min.compaction.lag.ms"))
        {
            records.RemoveAll(record => record.Key.AsSpan().SequenceEqual(key.Span));
        }

        records.Add((key.ToArray(), value?.ToArray(), timestampMs));
    }

    private static string Text<T>(in Maybe<T> value, ISerde<T> serde)
    {
        if (!value.Has)
        {
            return "null";
        }

        var writer = new ArrayBufferWriter<byte>();
        serde.Write(value.Value, writer);
        return Convert.ToHexString(writer.WrittenSpan);
    }

    /// <param name="Changelogs">The records of each topic of a store.</param>
    /// <param name="Times">Those that were committed with the positions.</param>
    public sealed record Left(
        Dictionary<string, List<(byte[] Key, byte[]? Value, long TimestampMs)>> Changelogs,
        IReadOnlyList<string> Times);
}
