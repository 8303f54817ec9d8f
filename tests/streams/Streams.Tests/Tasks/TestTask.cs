using System.Buffers;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Streams.Tests.Tasks;

/// <summary>Runs a topology in one task, step by step. Keys and values are texts.</summary>
internal sealed class TestTask : IOutput, IDisposable
{
    private readonly Dictionary<string, long> _offsets = [];

    /// <param name="heldBytes">
    /// The maximum size of the changelog writes and table updates that are buffered until a commit.
    /// </param>
    /// <param name="hasWatermarks">
    /// Whether windows behind repartition topics wait for their writers, as on a cluster.
    /// </param>
    public TestTask(Topology topology, ErrorHandling? errors = null, long heldBytes = 0, bool hasWatermarks = false)
    {
        var dropped = new DroppedRecords(NullLogger.Instance);
        var context = new TaskContext(
            "test", new TaskId(0, 0), this, TimeProvider.System, new Dictionary<string, IStateStore>(), dropped)
        {
            MaxWaitingBytes = heldBytes,
            HoldsUpdates = heldBytes > 0,
            Watermarks = new Watermarks(hasWatermarks ? TimedTopic.FindAll(topology) : []),
        };
        Task = new StreamTask(topology, topology.Nodes, context, errors ?? ErrorHandling.AlwaysFail);
    }

    public StreamTask Task { get; }

    /// <summary>Records that the task has not taken yet.</summary>
    public int Waiting => Task.Partitions.Sum(partition => Task.GetQueue(partition).Count);

    /// <summary>What was written to topics, as topic, key and value.</summary>
    public List<(string Topic, string? Key, string? Value)> Sent { get; } = [];

    /// <summary>What was written to the topics of stores.</summary>
    public List<(string Topic, byte[] Key, byte[]? Value, long TimestampMs)> Logged { get; } = [];

    /// <summary>The partitions that the task has chosen itself, in the order of <see cref="Sent"/>.</summary>
    public List<int?> ChosenPartitions { get; } = [];

    /// <summary>The partition count of each output topic.</summary>
    public int Partitions { get; init; } = 1;

    public int PartitionsOf(string topic) => Partitions;

    public void Send<TKey, TValue>(
        string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values)
    {
        var key = BytesOf(record.MaybeKey, keys);
        var value = BytesOf(record.MaybeValue, values);
        if (Task.Reads(topic))
        {
            Add(topic, key, value, record.TimestampMs, record.Headers);
        }
        else
        {
            ChosenPartitions.Add(partition);
            Sent.Add((topic, Decode(key), Decode(value)));
        }
    }

    public void Log(
        string topic,
        int partition,
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte>? value,
        long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers) =>
        Logged.Add((topic, key.ToArray(), value?.ToArray(), timestampMs));

    /// <summary>Brings a record to the task, which does not process it yet.</summary>
    public void Add(string topic, string? key, string? value, long timestampMs = 0) =>
        Add(topic, Encode(key), Encode(value), timestampMs, []);

    /// <summary>Processes records until the task would have to wait.</summary>
    public void Run()
    {
        while (Task.Process())
        {
            Task.Punctuate();
        }
    }

    /// <summary>Waits until a call has ended, and goes on from there.</summary>
    public void RunAfterNextCall()
    {
        Assert.True(Task.Context.Calls.Wait(Wait.Timeout), "No call runs.");
        Run();
    }

    public void Dispose() => Task.Close();

    private void Add(
        string topic,
        byte[]? key,
        byte[]? value,
        long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        Task.AddPartition(new TopicPartition(topic, 0));
        var offset = _offsets.GetValueOrDefault(topic, -1) + 1;
        _offsets[topic] = offset;
        Task.Add(
            new ConsumedRecord<byte[], byte[]>(
                topic, 0, offset, DateTimeOffset.FromUnixTimeMilliseconds(timestampMs), key, value, headers));
    }

    private static byte[]? Encode(string? text) => text is null ? null : Encoding.UTF8.GetBytes(text);

    private static string? Decode(byte[]? bytes) => bytes is null ? null : Encoding.UTF8.GetString(bytes);

    private static byte[]? BytesOf<T>(Maybe<T> value, ISerde<T> serde)
    {
        if (!value.Has)
        {
            return null;
        }

        var writer = new ArrayBufferWriter<byte>();
        serde.Write(value.Value, writer);
        return writer.WrittenSpan.ToArray();
    }
}
