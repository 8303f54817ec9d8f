using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Coordinators.Runtime;

/// <summary>Encodes and replays the records of coordinator topics.</summary>
/// <remarks>
/// <code>
/// part    bytes 0-1        from byte 2
/// key     type, int16      the key message, in version 0
/// value   version, int16   the value message, in that version
/// </code>
/// </remarks>
public static class CoordinatorRecords
{
    /// <summary>Builds the batch that a step appends: its records, or the marker that ends a transaction.</summary>
    public static byte[] ToBatch(CoordinatorEffects effects, long nowMs, CompressionCodec codec)
    {
        if (effects.Marker is { } marker && effects.Producer is { } producer)
        {
            return RecordBatchBuilder.BuildMarker(marker, nowMs, producer.Id, producer.Epoch);
        }

        return ToBatch(effects.Records, nowMs, codec, effects.Producer);
    }

    /// <summary>Builds a single batch, so that the records are replayed either all or not at all.</summary>
    /// <param name="producer">The producer whose transaction contains the records; null if there is none.</param>
    public static byte[] ToBatch(
        IReadOnlyList<CoordinatorRecord> records,
        long nowMs,
        CompressionCodec codec,
        TransactionalProducer? producer = null)
    {
        using var builder = new RecordBatchBuilder
        {
            Codec = codec,
            ProducerId = producer?.Id ?? RecordBatchHeader.None,
            ProducerEpoch = producer?.Epoch ?? RecordBatchHeader.None,
            IsTransactional = producer is not null,
        };
        foreach (var record in records)
        {
            var (key, value) = Encode(record);
            builder.Add(nowMs, key, value);
        }

        return builder.Build();
    }

    internal static (byte[] Key, byte[]? Value) Encode(CoordinatorRecord record)
    {
        var key = MessageBuffer.Encode(record.Key, version: 0, prefix: record.Key.KeyType);
        if (record.Value is null)
        {
            return (key, null);
        }

        var value = MessageBuffer.Encode(record.Value, record.ValueVersion, prefix: record.ValueVersion);
        return (key, value);
    }

    /// <summary>Replays a range of the log into a state machine.</summary>
    /// <param name="from">The first offset to replay.</param>
    /// <param name="toExclusive">The end of the range. Must be a batch boundary.</param>
    /// <returns>The number of records replayed.</returns>
    public static long Replay(Log log, long from, long toExclusive, ICoordinator coordinator)
    {
        var recordCount = 0L;
        LogReplay.Run(
            log,
            from,
            toExclusive,
            (in RecordBatchHeader header, in RecordView record) =>
            {
                recordCount++;
                var key = record.Key.ToArray();
                var value = record.HasValue ? record.Value.ToArray() : null;
                var time = ToDateTimeOffset(header.BaseTimestamp + record.TimestampDelta);
                coordinator.SetReplayEpoch(header.LeaderEpoch);
                if (header.IsTransactional)
                {
                    coordinator.ReplayInTransaction(new(header.ProducerId, header.ProducerEpoch), key, value, time);
                }
                else
                {
                    coordinator.Replay(key, value, time);
                }
            },
            (in RecordBatchHeader header, in EndTransactionMarker marker) =>
            {
                recordCount++;
                coordinator.ReplayMarker(
                    new(header.ProducerId, header.ProducerEpoch), marker, ToDateTimeOffset(header.BaseTimestamp));
            });
        return recordCount;
    }

    private static DateTimeOffset ToDateTimeOffset(long timestampMs) =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(0, timestampMs));
}
