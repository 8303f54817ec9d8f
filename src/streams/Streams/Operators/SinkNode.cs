using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Chooses the partition of an output record. Return null to partition by key.</summary>
/// <param name="partitions">The partition count of the topic.</param>
public delegate int? StreamPartitioner<in TKey, in TValue>(string topic, TKey key, TValue value, int partitions);

/// <param name="keyCheck">Samples the keys that the application reads back; null for an output topic.</param>
internal sealed class SinkNode<TKey, TValue>(
    Func<Record<TKey, TValue>, string> topicOf,
    ISerde<TKey> keys,
    ISerde<TValue> values,
    StreamPartitioner<TKey, TValue>? partitioner,
    RoundTripCheck<TKey>? keyCheck)
    : Receiver<TKey, TValue>
{
    private readonly IWindowedKeys<TKey>? _windowedKeys = partitioner is null ? keys as IWindowedKeys<TKey> : null;
    private readonly ArrayBufferWriter<byte> _keyBuffer = new();
    private IOutput _output = null!;

    /// <summary>Null unless it writes to a <see cref="TimedTopic"/>.</summary>
    private OriginHeaders? _originHeaders;

    public override void Open(TaskContext context)
    {
        _output = context.Output;
        var timedTopic = context.Watermarks.FindTopicWrittenBy(Name);
        _originHeaders = timedTopic is null ? null : new OriginHeaders(timedTopic, context);
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        var topic = topicOf(record);
        var partition = ChoosePartition(topic, record);
        var outgoing = _originHeaders is null ? record : record.WithHeaders(_originHeaders.AddTo(record.Headers));
        _output.Send(topic, partition, outgoing, keys, values);
        if (record.HasKey)
        {
            keyCheck?.SampleKey(record.Key);
        }
    }

    /// <returns>Null to leave the choice to the producer.</returns>
    private int? ChoosePartition(string topic, in Record<TKey, TValue> record)
    {
        if (_windowedKeys is not null && record.HasKey)
        {
            return PartitionByInnerKey(topic, record.Key);
        }

        return partitioner?.Invoke(topic, record.Key, record.Value, _output.PartitionsOf(topic));
    }

    /// <summary>Partitions by the key without its window, so that all windows of a key go to one partition.</summary>
    private int? PartitionByInnerKey(string topic, TKey key)
    {
        _keyBuffer.ResetWrittenCount();
        _windowedKeys!.WriteKey(key, _keyBuffer);
        return Partitioners.Murmur2(topic, _keyBuffer.WrittenSpan, hasKey: true, _output.PartitionsOf(topic));
    }
}
