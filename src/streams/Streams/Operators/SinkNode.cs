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

    public override void Open(TaskContext context)
    {
        _output = context.Output;
        var timedTopic = context.Watermarks.WrittenBy(Name);
        _origin = timedTopic is null ? null : new OriginHeaders(timedTopic, context);
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        var topic = topicOf(record);
        var partition = ChoosePartition(topic, record);
        var outgoing = _origin is null ? record : record.WithHeaders(_origin.AddTo(record.Headers));
        _output.Send(topic, partition, outgoing, keys, values);
    }

    /// <returns>Null to leave the choice to the producer.</returns>
    private int? ChoosePartition(string topic, in Record<TKey, TValue> record)
    {
        if (_windowed is not null && record.HasKey)
        {
            return PartitionOf(topic, record.Key);
        }

        return partitioner?.Invoke(topic, record.Key, record.Value, _output.PartitionsOf(topic));
    }

    /// <summary>All windows of a key lie in one partition, so that the next application finds them together.</summary>
    private int? PartitionOf(string topic, TKey key)
    {
        _key.ResetWrittenCount();
        _windowed!.WriteKey(key, _key);
        return Partitioners.Murmur2(topic, _key.WrittenSpan, true, _output.PartitionsOf(topic));
    }
}
