using Milena.Client;

namespace Milena.Streams;

/// <summary>Where a task writes to. Keys and values are turned into bytes within the call.</summary>
internal interface IOutput
{
    int PartitionsOf(string topic);

    void Send<TKey, TValue>(
        string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values);

    /// <summary>Writes what has changed in a store.</summary>
    /// <param name="value">Null if the entry is gone.</param>
    void Log(string topic, int partition, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers);
}
