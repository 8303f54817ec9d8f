using Milena.Model;

namespace Milena.Client;

/// <summary>Makes records for the application out of those in a batch.</summary>
internal sealed class FetchedRecordReader<TKey, TValue>(ISerde<TKey> keys, ISerde<TValue> values)
{
    /// <summary>The same serdes if they need the record's topic or headers; otherwise null.</summary>
    private readonly IRecordSerde<TKey>? _keysOfRecords = keys as IRecordSerde<TKey>;
    private readonly IRecordSerde<TValue>? _valuesOfRecords = values as IRecordSerde<TValue>;

    /// <param name="preparing">
    /// A task to await before this record can be read, because a serde must fetch something first. The result is valid only if this is null.
    /// </param>
    /// <exception cref="UnreadableRecordException">The key or value is not what its serde expects.</exception>
    public ConsumedRecord<TKey, TValue> Read(
        TopicPartition partition, in RecordBatchHeader header, in RecordView record, long offset, out Task? preparing)
    {
        var timestamp = DateTimeOffset.FromUnixTimeMilliseconds(TimestampMsOf(header, record));
        var headers = RecordHeaders.Of(record);
        var ofKey = new RecordPart(partition.Topic, isKey: true, headers);
        var ofValue = new RecordPart(partition.Topic, isKey: false, headers);
        preparing = Preparation.Both(
            record.HasKey && _keysOfRecords is not null ? Preparation.OfReading(record.Key, _keysOfRecords, ofKey) : null,
            record.HasValue && _valuesOfRecords is not null ? Preparation.OfReading(record.Value, _valuesOfRecords, ofValue) : null);
        if (preparing is not null)
        {
            return null!;
        }

        var isKey = true;
        try
        {
            var key = !record.HasKey ? default : _keysOfRecords is not null ? _keysOfRecords.Read(record.Key, ofKey) : keys.Read(record.Key);
            isKey = false;
            var value = !record.HasValue ? default : _valuesOfRecords is not null
                ? _valuesOfRecords.Read(record.Value, ofValue)
                : values.Read(record.Value);
            return new ConsumedRecord<TKey, TValue>(partition.Topic, partition.Partition, offset, timestamp, key, value, headers)
            {
                HasKey = record.HasKey,
                HasValue = record.HasValue,
                LeaderEpoch = header.LeaderEpoch,
            };
        }
        catch (Exception e) when (!Causes.IsOutOfMemory(e))
        {
            var bytes = new ConsumedRecord<byte[], byte[]>(
                partition.Topic, partition.Partition, offset, timestamp, record.HasKey ? record.Key.ToArray() : null,
                record.HasValue ? record.Value.ToArray() : null, headers);
            throw UnreadableRecordException.Of(bytes, isKey, isKey ? typeof(TKey) : typeof(TValue), e);
        }
    }

    public static DateTimeOffset TimeOf(long timestamp) => DateTimeOffset.FromUnixTimeMilliseconds(Clamp(timestamp));

    public static long TimestampMsOf(in RecordBatchHeader header, in RecordView record) =>
        Clamp(header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp : header.BaseTimestamp + record.TimestampDelta);

    private static long Clamp(long timestampMs) => Math.Clamp(timestampMs, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds());
}
