using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Chooses the partition of a record that is written; null leaves it to the key.</summary>
/// <param name="partitions">How many the topic has.</param>
public delegate int? StreamPartitioner<in TKey, in TValue>(string topic, TKey key, TValue value, int partitions);

internal sealed class SinkNode<TKey, TValue>(
    Func<Record<TKey, TValue>, string> topicOf, ISerde<TKey> keys, ISerde<TValue> values, StreamPartitioner<TKey, TValue>? partitioner)
    : Receiver<TKey, TValue>
{
    private readonly IWindowedKeys<TKey>? _windowed = partitioner is null ? keys as IWindowedKeys<TKey> : null;
    private readonly ArrayBufferWriter<byte> _key = new();
    private IOutput _output = null!;

    /// <summary>Null unless it writes to a <see cref="TimedTopic"/>.</summary>
    private OriginHeaders? _origin;

    public override void Open(TaskContext context) =>
        (_output, _origin) = (context.Output, context.Watermarks.WrittenBy(Name) is { } timed ? new OriginHeaders(timed, context) : null);

    public override void Receive(in Record<TKey, TValue> record)
    {
        var topic = topicOf(record);
        var partition = _windowed is not null && record.HasKey
            ? PartitionOf(topic, record.Key)
            : partitioner?.Invoke(topic, record.Key, record.Value, _output.PartitionsOf(topic));
        _output.Send(topic, partition, _origin is null ? record : record.WithHeaders(_origin.AddTo(record.Headers)), keys, values);
    }

    /// <summary>All windows of a key lie in one partition, so that the next application finds them together.</summary>
    private int? PartitionOf(string topic, TKey key)
    {
        _key.ResetWrittenCount();
        _windowed!.WriteKey(key, _key);
        return Partitioners.Murmur2(topic, _key.WrittenSpan, true, _output.PartitionsOf(topic));
    }
}
