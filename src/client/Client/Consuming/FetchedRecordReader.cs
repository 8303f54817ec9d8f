using Milena.Model;
using Milena.Platform;

namespace Milena.Client;

/// <summary>Deserializes the records of a fetched batch for the application.</summary>
internal sealed class FetchedRecordReader<TKey, TValue>(ISerde<TKey> keys, ISerde<TValue> values)
{
    /// <summary>The same serdes if they need the record's topic or headers; otherwise null.</summary>
    private readonly IRecordSerde<TKey>? _keyRecordSerde = keys as IRecordSerde<TKey>;
    private readonly IRecordSerde<TValue>? _valueRecordSerde = values as IRecordSerde<TValue>;

    public bool ReadsUncommitted { get; init; }

    /// <param name="preparing">
    /// A task to await before this record can be read, because a serde must fetch something first. The result is valid
    /// only if this is null.
    /// </param>
    /// <exception cref="UnreadableRecordException">The key or value is not what its serde expects.</exception>
    public ConsumedRecord<TKey, TValue> Read(
        TopicPartition partition, in RecordBatchHeader header, in RecordView record, long offset, out Task? preparing)
    {
        var timestamp = DateTimeOffset.FromUnixTimeMilliseconds(GetTimestampMs(header, record));
        var headers = RecordHeaders.CopyFrom(record);
        var keyPart = new RecordPart(partition.Topic, isKey: true, headers);
        var valuePart = new RecordPart(partition.Topic, isKey: false, headers);
        preparing = PrepareSerdes(record, keyPart, valuePart);
        if (preparing is not null)
        {
            return null!;
        }

        var isKey = true;
        try
        {
            var key = record.HasKey ? Deserialize(record.Key, keys, _keyRecordSerde, keyPart) : default;
            isKey = false;
            var value = record.HasValue ? Deserialize(record.Value, values, _valueRecordSerde, valuePart) : default;
            return new ConsumedRecord<TKey, TValue>(
                partition.Topic, partition.Partition, offset, timestamp, key, value, headers)
            {
                HasKey = record.HasKey,
                HasValue = record.HasValue,
                LeaderEpoch = header.LeaderEpoch,
                MayBeAborted = ReadsUncommitted && header.IsTransactional,
            };
        }
        catch (Exception e) when (!Causes.IsOutOfMemory(e))
        {
            var keyBytes = record.HasKey ? record.Key.ToArray() : null;
            var valueBytes = record.HasValue ? record.Value.ToArray() : null;
            var rawRecord = new ConsumedRecord<byte[], byte[]>(
                partition.Topic, partition.Partition, offset, timestamp, keyBytes, valueBytes, headers);
            var expectedType = isKey ? typeof(TKey) : typeof(TValue);
            throw UnreadableRecordException.FromSerdeError(rawRecord, isKey, expectedType, e);
        }
    }

    public static DateTimeOffset ToDateTime(long timestamp) =>
        DateTimeOffset.FromUnixTimeMilliseconds(ClampTimestamp(timestamp));

    public static long GetTimestampMs(in RecordBatchHeader header, in RecordView record)
    {
        if (header.TimestampType == TimestampType.LogAppendTime)
        {
            return ClampTimestamp(header.MaxTimestamp);
        }

        return ClampTimestamp(header.BaseTimestamp + record.TimestampDelta);
    }

    /// <returns>Null if both serdes can read the record now.</returns>
    private Task? PrepareSerdes(in RecordView record, in RecordPart keyPart, in RecordPart valuePart)
    {
        Task? keyPreparation = null;
        if (record.HasKey && _keyRecordSerde is not null)
        {
            keyPreparation = Preparation.StartForRead(record.Key, _keyRecordSerde, keyPart);
        }

        Task? valuePreparation = null;
        if (record.HasValue && _valueRecordSerde is not null)
        {
            valuePreparation = Preparation.StartForRead(record.Value, _valueRecordSerde, valuePart);
        }

        return Preparation.Combine(keyPreparation, valuePreparation);
    }

    private static T Deserialize<T>(
        ReadOnlySpan<byte> bytes, ISerde<T> serde, IRecordSerde<T>? recordSerde, in RecordPart part)
    {
        if (recordSerde is not null)
        {
            return recordSerde.Read(bytes, part);
        }

        return serde.Read(bytes);
    }

    private static long ClampTimestamp(long timestampMs) =>
        Math.Clamp(timestampMs, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds());
}
