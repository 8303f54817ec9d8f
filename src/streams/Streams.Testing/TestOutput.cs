using System.Buffers;
using Milena.Client;

namespace Milena.Streams.Testing;

/// <summary>A record that a topology has written, as bytes.</summary>
internal sealed record CapturedRecord(
    string Topic, int? Partition, byte[]? Key, byte[]? Value, long TimestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers);

/// <summary>Keeps what tasks write.</summary>
internal sealed class TestOutput : IOutput
{
    public Queue<CapturedRecord> Written { get; } = new();

    public int PartitionsOf(string topic) => 1;

    public void Send<TKey, TValue>(string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values) =>
        Written.Enqueue(new CapturedRecord(topic, partition, BytesOf(record.MaybeKey, keys, topic, isKey: true),
            BytesOf(record.MaybeValue, values, topic, isKey: false), record.TimestampMs, record.Headers));

    /// <summary>Tasks in the test driver are never restored. Changelog records are kept only for tests to read.</summary>
    public void Log(
        string topic, int partition, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers) =>
        Written.Enqueue(new CapturedRecord(topic, partition, key.ToArray(), value?.ToArray(), timestampMs, headers));

    private static byte[]? BytesOf<T>(Maybe<T> value, ISerde<T> serde, string topic, bool isKey)
    {
        if (!value.Has)
        {
            return null;
        }

        var writer = new ArrayBufferWriter<byte>();
        new SerdeBytes<T>(serde, topic, isKey).WriteTo(value.Value, writer);
        return writer.WrittenSpan.ToArray();
    }
}
