using Milena.Client;

namespace Milena.Streams;

/// <summary>Receives the records that a task writes. Keys and values are serialized before a call returns.</summary>
internal interface IOutput
{
    /// <summary>Returns the partition count of a topic.</summary>
    int PartitionsOf(string topic);

    void Send<TKey, TValue>(
        string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values);

    /// <summary>Writes a change of a store to the store's changelog topic.</summary>
    /// <param name="value">Null if the entry was deleted.</param>
    void Log(string topic, int partition, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers);
}
