using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>A record that a topology has written, as bytes.</summary>
internal sealed record WrittenRecord(
    string Topic,
    int? Partition,
    byte[]? Key,
    byte[]? Value,
    long TimestampMs,
    IReadOnlyList<KeyValuePair<string, byte[]?>> Headers);

/// <summary>
/// Holds written records in memory, for a <see cref="SingleInstanceRun"/>, a <see cref="ThreadOutput"/> or the test
/// driver.
/// </summary>
/// <param name="keepsChangelogs">
/// Whether to hold changelog records too. Only tests read them: no store is restored from here.
/// </param>
internal sealed class SingleInstanceOutput(bool keepsChangelogs = false) : IOutput
{
    public Queue<WrittenRecord> Written { get; } = new();

    public int PartitionsOf(string topic) => 1;

    public void Send<TKey, TValue>(
        string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values)
    {
        var key = Serialize(record.MaybeKey, keys, topic, isKey: true);
        var value = Serialize(record.MaybeValue, values, topic, isKey: false);
        Written.Enqueue(new WrittenRecord(topic, partition, key, value, record.TimestampMs, record.Headers));
    }

    public void Log(
        string topic, int partition, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        if (keepsChangelogs)
        {
            Written.Enqueue(new WrittenRecord(topic, partition, key.ToArray(), value?.ToArray(), timestampMs, headers));
        }
    }

    private static byte[]? Serialize<T>(Maybe<T> value, ISerde<T> serde, string topic, bool isKey)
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
