using System.Buffers.Binary;

namespace Milena.Model;

/// <summary>
/// Validates a batch in a single pass before it is appended, and applies the same corrections as Kafka.
/// </summary>
/// <remarks>
/// The validator fixes a wrong maximum timestamp and applies LogAppendTime if the topic uses it; both update the CRC.
/// It recompresses the batch if the topic specifies another codec. Kafka does not check the offset deltas of
/// uncompressed records. This validator rejects gaps with every codec, because lookups rely on the deltas.
/// </remarks>
internal static class BatchValidator
{
    private const int MaxRecordErrorsInMessage = 3;

    /// <summary>The results of one pass over the records of a batch.</summary>
    private struct Walk
    {
        public long MaxTimestamp;
        public int OffsetDeltaOfMaxTimestamp;
        public bool HasInvalidTimestamp;
        public List<RecordError>? Errors;

        public void AddError(int index, string message)
        {
            Errors ??= [];
            Errors.Add(new RecordError(index, message));
        }
    }

    /// <summary>Checks a batch that a producer has sent, and prepares it for the log.</summary>
    /// <param name="batch">Exactly one batch. Its header may be rewritten.</param>
    public static BatchValidation Validate(Span<byte> batch, in BatchRules rules)
    {
        var error = CheckHeader(batch, rules, out var header, out var message);
        if (error != ErrorCode.None)
        {
            return Reject(error, message);
        }

        var records = batch[RecordBatchHeader.Size..];
        if (header.Codec == CompressionCodec.None)
        {
            var result = CheckRecords(records, header, rules, out var walk);
            return result.IsValid ? PrepareForLog(batch, header, records, rules, walk) : result;
        }
        var bound = rules.MaxDecompressedBytes > 0
            ? rules.MaxDecompressedBytes
            : Compression.DecompressedBound(records.Length);
        error = Compression.Decompress(header.Codec, records, bound, out var decompressed, out var reason, isNew: true);
        if (error != ErrorCode.None)
        {
            return Reject(error, reason);
        }

        using (decompressed)
        {
            var result = CheckRecords(decompressed!.Span, header, rules, out var walk);
            return result.IsValid ? PrepareForLog(batch, header, decompressed.Span, rules, walk) : result;
        }
    }

    private static ErrorCode CheckHeader(
        ReadOnlySpan<byte> batch, in BatchRules rules, out RecordBatchHeader header, out string message)
    {
        header = default;
        message = "";
        if (batch.Length <= RecordBatchHeader.MagicAt)
        {
            message = $"The batch of {batch.Length} bytes is shorter than a batch header.";
            return ErrorCode.CorruptMessage;
        }
        var magic = (sbyte)batch[RecordBatchHeader.MagicAt];
        if (magic is 0 or 1)
        {
            message = $"Batches of magic {magic} are no longer accepted; only magic {RecordBatchHeader.CurrentMagic} is.";
            return ErrorCode.InvalidRecord;
        }
        if (RecordBatchHeader.TryRead(batch, out header) != ErrorCode.None || header.SizeInBytes != batch.Length)
        {
            message = $"The batch's magic ({magic}) or length does not fit its {batch.Length} bytes.";
            return ErrorCode.CorruptMessage;
        }
        if (header.BaseOffset != 0 && !rules.FromCoordinator && !rules.KeepsOffsets)
        {
            message = $"The base offset of a produced batch should be 0, but it is {header.BaseOffset}.";
            return ErrorCode.InvalidRecord;
        }
        if (batch.Length > rules.MaxMessageBytes)
        {
            message = $"The batch of {batch.Length} bytes is larger than max.message.bytes ({rules.MaxMessageBytes}).";
            return ErrorCode.MessageTooLarge;
        }
        var crc = RecordBatchHeader.ComputeCrc(batch);
        if (crc != header.Crc)
        {
            message = $"The batch is corrupt: its stored CRC is {header.Crc}, the computed one {crc}.";
            return ErrorCode.CorruptMessage;
        }
        message = FindHeaderProblem(header, rules);
        return message.Length == 0 ? ErrorCode.None : ErrorCode.InvalidRecord;
    }

    /// <returns>An error message, or an empty string if the header is valid.</returns>
    private static string FindHeaderProblem(in RecordBatchHeader header, in BatchRules rules)
    {
        if (!Compression.IsKnown(header.Codec))
        {
            return $"Unknown compression codec {(int)header.Codec}.";
        }

        if (header.LastOffsetDelta < 0)
        {
            return $"The batch's last offset delta is {header.LastOffsetDelta}.";
        }

        var minRecordCount = rules.KeepsOffsets ? 0 : 1;
        if (header.RecordCount < minRecordCount)
        {
            return $"The batch declares {header.RecordCount} records.";
        }

        if (rules.KeepsOffsets && header.IsTransactional)
        {
            return "A batch that keeps its offsets cannot be part of a transaction.";
        }

        var offsetCount = header.LastOffsetDelta + 1L;
        var hasValidOffsetCount = rules.KeepsOffsets ? offsetCount <= int.MaxValue : offsetCount == header.RecordCount;
        if (!hasValidOffsetCount)
        {
            return $"The batch declares {header.RecordCount} records, but its offsets cover {offsetCount}.";
        }
        if (rules.FromCoordinator)
        {
            return "";
        }

        if (header.IsControl)
        {
            return "The batch has the control flag, which only brokers may set.";
        }

        if (header.HasProducerId && header.BaseSequence < 0)
        {
            return $"Invalid sequence number {header.BaseSequence} in a batch with producer id {header.ProducerId}.";
        }
        if (header.HasProducerId && header.ProducerEpoch < 0)
        {
            return $"Invalid epoch {header.ProducerEpoch} in a batch with producer id {header.ProducerId}.";
        }
        return "";
    }

    private static BatchValidation CheckRecords(
        ReadOnlySpan<byte> records, in RecordBatchHeader header, in BatchRules rules, out Walk walk)
    {
        walk = new Walk { MaxTimestamp = RecordBatchHeader.None };
        var checkTimestamps = rules.TimestampType == TimestampType.CreateTime;
        var claimsAppendTime = header.TimestampType == TimestampType.LogAppendTime;
        // The limits may be long.MaxValue, so saturate instead of overflowing.
        var earliest = SubtractSaturating(rules.NowMs, rules.TimestampBeforeMaxMs);
        var latest = AddSaturating(rules.NowMs, rules.TimestampAfterMaxMs);
        // A restored topic may have got its records before it was compacted.
        var needsKeys = rules.Compacted && !rules.KeepsOffsets;
        var check = rules.RecordCheck;
        var reader = new RecordReader(records);
        var lastDelta = -1;
        for (var index = 0; index < header.RecordCount; index++)
        {
            if (!reader.TryRead(out var record))
            {
                if (reader.Failed)
                {
                    return Reject(ErrorCode.InvalidRecord, $"Record {index} of the batch is malformed.");
                }

                return Reject(
                    ErrorCode.InvalidRecord, $"The batch declares {header.RecordCount} records, but holds {index}.");
            }

            var isInOrder = record.OffsetDelta > lastDelta && record.OffsetDelta <= header.LastOffsetDelta;
            var hasValidOffset = rules.KeepsOffsets ? isInOrder : record.OffsetDelta == index;
            if (!hasValidOffset)
            {
                return Reject(
                    ErrorCode.InvalidRecord, $"Record {index} of the batch has the offset delta {record.OffsetDelta}.");
            }
            lastDelta = record.OffsetDelta;
            var timestamp = header.BaseTimestamp + record.TimestampDelta;
            if (timestamp > walk.MaxTimestamp)
            {
                walk.MaxTimestamp = timestamp;
                walk.OffsetDeltaOfMaxTimestamp = record.OffsetDelta;
            }
            if (check is not null && check.FindProblem(record) is { } problem)
            {
                walk.AddError(index, problem);
            }
            else if (needsKeys && !record.HasKey)
            {
                walk.AddError(index, "The record has no key, which a compacted topic needs.");
            }
            else if (checkTimestamps && timestamp != RecordBatchHeader.None)
            {
                if (timestamp >= earliest && timestamp <= latest)
                {
                    continue;
                }

                walk.HasInvalidTimestamp = true;
                walk.AddError(index, DescribeInvalidTimestamp(index, timestamp, isAhead: timestamp > latest, rules));
            }
            else if (claimsAppendTime)
            {
                walk.HasInvalidTimestamp = true;
                walk.AddError(index, "The batch is marked LogAppendTime, which only brokers may do. Send CreateTime.");
            }
        }
        if (!reader.AtEnd)
        {
            return Reject(
                ErrorCode.InvalidRecord, $"Bytes remain after the {header.RecordCount} records of the batch.");
        }

        return walk.Errors is null ? default : Reject(walk);
    }

    private static long SubtractSaturating(long value, long amount) =>
        value < long.MinValue + amount ? long.MinValue : value - amount;

    private static long AddSaturating(long value, long amount) =>
        value > long.MaxValue - amount ? long.MaxValue : value + amount;

    private static string DescribeInvalidTimestamp(int index, long timestamp, bool isAhead, in BatchRules rules)
    {
        if (isAhead)
        {
            return $"Record {index} has the timestamp {timestamp}, more than {rules.TimestampAfterMaxMs} ms ahead of the broker's clock "
                + $"({rules.NowMs}). Check the producer's clock, or raise message.timestamp.after.max.ms.";
        }

        return $"Record {index} has the timestamp {timestamp}, more than {rules.TimestampBeforeMaxMs} ms behind the broker's clock "
            + $"({rules.NowMs}). Check the producer's clock, or raise message.timestamp.before.max.ms.";
    }

    private static BatchValidation PrepareForLog(
        Span<byte> batch,
        in RecordBatchHeader header,
        ReadOnlySpan<byte> uncompressedRecords,
        in BatchRules rules,
        in Walk walk)
    {
        var usesAppendTime = rules.TimestampType == TimestampType.LogAppendTime;
        var maxCreateTime = header.RecordCount == 0 ? header.MaxTimestamp : walk.MaxTimestamp;
        var maxTimestamp = usesAppendTime ? rules.NowMs : maxCreateTime;

        // Never compress a control batch, or one without records: readers do not decompress them.
        var codec = header.Codec;
        if (!header.IsControl && header.RecordCount != 0 && rules.TargetCodec is { } targetCodec)
        {
            codec = targetCodec;
        }

        var unchangedBits = header.Attributes & ~(RecordBatchHeader.CodecMask | RecordBatchHeader.TimestampTypeBit);
        var timestampTypeBit = usesAppendTime ? RecordBatchHeader.TimestampTypeBit : 0;
        var attributes = (short)(unchangedBits | (int)codec | timestampTypeBit);
        PooledBytes? replacement = null;
        if (codec != header.Codec)
        {
            replacement = Recompress(header, attributes, maxTimestamp, codec, uncompressedRecords, rules);
            if (replacement.Length > rules.MaxMessageBytes)
            {
                var size = replacement.Length;
                replacement.Dispose();
                return Reject(
                    ErrorCode.MessageTooLarge,
                    $"The recompressed batch of {size} bytes exceeds {rules.MaxMessageBytes}.");
            }
        }
        else if (attributes != header.Attributes || maxTimestamp != header.MaxTimestamp)
        {
            BinaryPrimitives.WriteInt16BigEndian(batch[RecordBatchHeader.AttributesAt..], attributes);
            RecordBatchHeader.SetMaxTimestamp(batch, maxTimestamp);
        }
        return new BatchValidation
        {
            MaxTimestamp = maxTimestamp,
            OffsetDeltaOfMaxTimestamp = usesAppendTime ? header.LastOffsetDelta : walk.OffsetDeltaOfMaxTimestamp,
            RecordCount = header.RecordCount,
            Replacement = replacement,
        };
    }

    private static PooledBytes Recompress(
        in RecordBatchHeader header,
        short attributes,
        long maxTimestamp,
        CompressionCodec codec,
        ReadOnlySpan<byte> records,
        in BatchRules rules)
    {
        var output = new PooledBytes(RecordBatchHeader.Size + records.Length);
        output.Advance(RecordBatchHeader.Size);
        Compression.Compress(codec, rules.CompressionLevel ?? Compression.DefaultLevel(codec), records, output);
        var rewritten = header with
        {
            BatchLength = output.Length - RecordBatchHeader.LogOverhead,
            Attributes = attributes,
            MaxTimestamp = maxTimestamp,
        };
        rewritten.Write(output.Span);
        RecordBatchHeader.SetCrc(output.Span);
        return output;
    }

    private static BatchValidation Reject(ErrorCode error, string message) =>
        new() { Error = error, Message = message };

    private static BatchValidation Reject(in Walk walk)
    {
        if (walk.HasInvalidTimestamp)
        {
            return new BatchValidation
            {
                Error = ErrorCode.InvalidTimestamp,
                Message = "The batch is refused because of a record's timestamp.",
                RecordErrors = walk.Errors,
            };
        }

        var errors = walk.Errors!;
        var firstErrors = errors.Take(MaxRecordErrorsInMessage).Select(error => $"{error.BatchIndex}: {error.Message}");
        return new BatchValidation
        {
            Error = ErrorCode.InvalidRecord,
            Message = $"The batch is refused because of {errors.Count} error(s) in its records, beginning with: "
                + string.Join("; ", firstErrors),
            RecordErrors = errors,
        };
    }
}
