using System.Buffers.Binary;
using Milena.Model;

namespace Milena.Foundation.Tests.Model;

public sealed class BatchValidationTests
{
    private const long Now = 1_700_000_000_000;

    public static TheoryData<CompressionCodec> Codecs() => new(Enum.GetValues<CompressionCodec>());

    [Theory]
    [MemberData(nameof(Codecs))]
    public void A_valid_batch_passes_unchanged(CompressionCodec codec)
    {
        var batch = Batch(codec);
        var before = batch.ToArray();
        var result = BatchValidator.Validate(batch, Rules());
        Assert.True(result.IsValid, result.Message);
        Assert.Equal((Now + 20, 2, 4), (result.MaxTimestamp, result.OffsetDeltaOfMaxTimestamp, result.RecordCount));
        Assert.Null(result.RecordErrors);
        Assert.Null(result.Replacement);
        Assert.Equal(before, batch);
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void A_wrong_maximum_timestamp_is_corrected(CompressionCodec codec)
    {
        var batch = Batch(codec);
        var original = batch.ToArray();
        RecordBatchHeader.SetMaxTimestamp(batch, 77);
        Assert.True(BatchValidator.Validate(batch, Rules()).IsValid);
        Assert.Equal(original, batch);
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Log_append_time_is_stamped(CompressionCodec codec)
    {
        var batch = Batch(codec);
        var result = BatchValidator.Validate(
            batch, Rules() with { TimestampType = TimestampType.LogAppendTime, NowMs = Now + 5000 });
        Assert.True(result.IsValid);
        Assert.Equal((Now + 5000, 3), (result.MaxTimestamp, result.OffsetDeltaOfMaxTimestamp));
        RecordBatchHeader.TryRead(batch, out var header);
        Assert.Equal((TimestampType.LogAppendTime, Now + 5000), (header.TimestampType, header.MaxTimestamp));
        Assert.Equal(RecordBatchHeader.ComputeCrc(batch), header.Crc);
        Assert.Equal(codec, header.Codec);
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void A_topic_with_its_own_codec_gets_a_recompressed_batch(CompressionCodec codec)
    {
        foreach (var target in Enum.GetValues<CompressionCodec>())
        {
            var batch = Batch(codec);
            var result = BatchValidator.Validate(batch, Rules() with { TargetCodec = target });
            Assert.True(result.IsValid, result.Message);
            Assert.Equal(target == codec, result.Replacement is null);
            if (result.Replacement is not { } replacement)
            {
                continue;
            }

            var again = BatchValidator.Validate(replacement.Span, Rules());
            Assert.True(again.IsValid, again.Message);
            RecordBatchHeader.TryRead(replacement.Span, out var header);
            Assert.Equal((target, 4, Now + 20), (header.Codec, header.RecordCount, header.MaxTimestamp));
            replacement.Dispose();
        }
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Any_flipped_byte_after_the_crc_is_corrupt(CompressionCodec codec)
    {
        for (var at = RecordBatchHeader.CrcAt; at < Batch(codec).Length; at++)
        {
            var batch = Batch(codec);
            batch[at] ^= 0x40;
            Assert.Equal(ErrorCode.CorruptMessage, BatchValidator.Validate(batch, Rules()).Error);
        }
    }

    [Fact]
    public void Short_long_and_cut_batches_are_corrupt()
    {
        var batch = Batch(CompressionCodec.None);
        for (var length = 0; length < batch.Length; length++)
        {
            Assert.Equal(ErrorCode.CorruptMessage, BatchValidator.Validate(batch.AsSpan(0, length), Rules()).Error);
        }
        Assert.Equal(ErrorCode.CorruptMessage, BatchValidator.Validate([.. batch, 0], Rules()).Error);
    }

    [Theory]
    [InlineData(0, ErrorCode.InvalidRecord)]
    [InlineData(1, ErrorCode.InvalidRecord)]
    [InlineData(3, ErrorCode.CorruptMessage)]
    [InlineData(255, ErrorCode.CorruptMessage)]
    public void Other_magics_are_refused(byte magic, ErrorCode expected)
    {
        var batch = Batch(CompressionCodec.None);
        batch[RecordBatchHeader.MagicAt] = magic;
        Assert.Equal(expected, BatchValidator.Validate(batch, Rules()).Error);
    }

    [Fact]
    public void The_size_limit_counts_the_header()
    {
        var batch = Batch(CompressionCodec.None);
        Assert.True(BatchValidator.Validate(batch, Rules() with { MaxMessageBytes = batch.Length }).IsValid);
        Assert.Equal(
            ErrorCode.MessageTooLarge,
            BatchValidator.Validate(batch, Rules() with { MaxMessageBytes = batch.Length - 1 }).Error);
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void A_large_highly_compressible_batch_is_accepted(CompressionCodec codec) =>
        Assert.True(BatchValidator.Validate(CreateRepetitiveBatch(codec, mebibytes: 48), Rules()).IsValid);

    // The error code matters: a client splits a batch that is too large, but resends a corrupt one unchanged.
    [Theory]
    [InlineData(CompressionCodec.Gzip)]
    [InlineData(CompressionCodec.Snappy)]
    [InlineData(CompressionCodec.Lz4)]
    [InlineData(CompressionCodec.Zstd)]
    public void Exceeding_the_decompression_limit_returns_MessageTooLarge(CompressionCodec codec) =>
        Assert.Equal(
            ErrorCode.MessageTooLarge,
            BatchValidator.Validate(
                CreateRepetitiveBatch(codec, mebibytes: 2), Rules() with { MaxDecompressedBytes = 2 << 20 }).Error);

    [Theory]
    [InlineData(RecordBatchHeader.RecordCountAt, 3)]
    [InlineData(RecordBatchHeader.RecordCountAt, 5)]
    [InlineData(RecordBatchHeader.RecordCountAt, 0)]
    [InlineData(RecordBatchHeader.RecordCountAt, -1)]
    [InlineData(RecordBatchHeader.LastOffsetDeltaAt, -1)]
    [InlineData(RecordBatchHeader.LastOffsetDeltaAt, int.MaxValue)]
    [InlineData(RecordBatchHeader.LastOffsetDeltaAt, int.MinValue)]
    public void An_inconsistent_record_count_or_last_offset_delta_is_invalid(int at, int value) =>
        Assert.Equal(
            ErrorCode.InvalidRecord,
            ValidateAfterChange(batch => BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(at), value)));

    [Theory]
    [InlineData(5)]
    [InlineData(3)]
    public void A_consistent_header_that_does_not_match_the_records_is_invalid(int count) =>
        Assert.Equal(ErrorCode.InvalidRecord, ValidateAfterChange(batch =>
        {
            BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(RecordBatchHeader.RecordCountAt), count);
            BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(RecordBatchHeader.LastOffsetDeltaAt), count - 1);
        }));

    [Fact]
    public void Header_values_that_clients_must_not_send_are_invalid()
    {
        // In order: the control bit, a non-zero base offset, a producer ID without epoch and sequence, an unknown
        // codec.
        Assert.Equal(
            ErrorCode.InvalidRecord, ValidateAfterChange(batch => batch[RecordBatchHeader.AttributesAt + 1] |= 0x20));
        Assert.Equal(ErrorCode.InvalidRecord, ValidateAfterChange(batch => RecordBatchHeader.SetBaseOffset(batch, 1)));
        Assert.Equal(
            ErrorCode.InvalidRecord,
            ValidateAfterChange(batch => batch.AsSpan(RecordBatchHeader.ProducerIdAt, 8).Clear()));
        Assert.Equal(
            ErrorCode.InvalidRecord, ValidateAfterChange(batch => batch[RecordBatchHeader.AttributesAt + 1] |= 0x07));
    }

    [Fact]
    public void An_undecodable_payload_is_corrupt() =>
        Assert.Equal(
            ErrorCode.CorruptMessage,
            ValidateAfterChange(batch => batch[RecordBatchHeader.AttributesAt + 1] |= (byte)CompressionCodec.Gzip));

    [Fact]
    public void A_gap_in_the_offset_deltas_is_invalid()
    {
        var batch = Batch(CompressionCodec.None);
        var firstRecordLength = batch[RecordBatchHeader.Size] >> 1;
        // A record starts with its length, attributes, timestamp delta and offset delta, here one byte each. Change the
        // second record's offset delta from 1 to 2, which is 4 in zigzag encoding.
        var secondRecordStart = RecordBatchHeader.Size + 1 + firstRecordLength;
        batch[secondRecordStart + 3] = 4;
        RecordBatchHeader.SetCrc(batch);
        Assert.Equal(ErrorCode.InvalidRecord, BatchValidator.Validate(batch, Rules()).Error);
    }

    [Fact]
    public void Restored_records_need_no_key_on_a_compacted_topic()
    {
        var rules = Rules() with { Compacted = true, KeepsOffsets = true };
        Assert.Equal(ErrorCode.None, BatchValidator.Validate(Batch(CompressionCodec.Zstd), rules).Error);
    }

    [Fact]
    public void Each_record_with_a_null_key_is_reported_on_a_compacted_topic()
    {
        var batch = Batch(CompressionCodec.Zstd);
        var result = BatchValidator.Validate(batch, Rules() with { Compacted = true });
        Assert.Equal(ErrorCode.InvalidRecord, result.Error);
        Assert.Equal([1, 3], result.RecordErrors!.Select(error => error.BatchIndex));
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void A_failed_record_check_leaves_the_batch_unchanged(
        CompressionCodec codec)
    {
        var batch = Batch(codec);
        var before = batch.ToArray();
        var rules = Rules() with { TimestampType = TimestampType.LogAppendTime };
        var result = BatchValidator.Validate(batch, rules with { RecordCheck = new KeysWanted() });
        Assert.Equal(ErrorCode.InvalidRecord, result.Error);
        Assert.Equal([1, 3], result.RecordErrors!.Select(error => error.BatchIndex));
        Assert.Equal(before, batch);
        Assert.True(BatchValidator.Validate(batch, rules).IsValid);
    }

    [Fact]
    public void Each_record_with_an_out_of_range_timestamp_is_reported()
    {
        var result = BatchValidator.Validate(
            Batch(CompressionCodec.None), Rules() with { TimestampAfterMaxMs = 9, TimestampBeforeMaxMs = 4 });
        Assert.Equal(ErrorCode.InvalidTimestamp, result.Error);
        Assert.Equal([1, 2, 3], result.RecordErrors!.Select(error => error.BatchIndex));
        var wider = Rules() with { TimestampAfterMaxMs = 20, TimestampBeforeMaxMs = 5 };
        Assert.True(BatchValidator.Validate(Batch(CompressionCodec.None), wider).IsValid);
    }

    [Fact]
    public void A_producer_may_not_claim_log_append_time_without_timestamps()
    {
        using var builder = new RecordBatchBuilder { TimestampType = TimestampType.LogAppendTime };
        var batch = builder.Add(-1, null, null).Build();
        Assert.Equal(ErrorCode.InvalidTimestamp, BatchValidator.Validate(batch, Rules()).Error);
    }

    [Fact]
    public void Random_damage_with_a_right_crc_never_throws()
    {
        var random = new Random(1);
        var accepted = 0;
        for (var round = 0; round < 20_000; round++)
        {
            var batch = Batch((CompressionCodec)random.Next(5));
            for (var flips = random.Next(1, 4); flips > 0; flips--)
            {
                batch[random.Next(RecordBatchHeader.AttributesAt, batch.Length)] = (byte)random.Next(256);
            }
            RecordBatchHeader.SetCrc(batch);
            var result = BatchValidator.Validate(batch, Rules() with { MaxDecompressedBytes = 1 << 20 });
            if (result.IsValid)
            {
                accepted++;
            }
            else
            {
                Assert.NotEmpty(result.Message!);
            }
        }
        Assert.InRange(accepted, 1, 19_999);
    }

    private static BatchRules Rules() => new() { NowMs = Now };

    private static ErrorCode ValidateAfterChange(Action<byte[]> change)
    {
        var batch = Batch(CompressionCodec.None);
        change(batch);
        RecordBatchHeader.SetCrc(batch);
        return BatchValidator.Validate(batch, Rules()).Error;
    }

    private static byte[] CreateRepetitiveBatch(CompressionCodec codec, int mebibytes)
    {
        using var builder = new RecordBatchBuilder { Codec = codec };
        var value = new byte[1 << 20];
        for (var record = 0; record < mebibytes; record++)
        {
            builder.Add(Now, null, value);
        }
        return builder.Build();
    }

    private static byte[] Batch(CompressionCodec codec)
    {
        using var builder = new RecordBatchBuilder { Codec = codec };
        return builder
            .Add(Now, "a"u8.ToArray(), "value"u8.ToArray())
            .Add(Now + 10, null, "value"u8.ToArray(), [KeyValuePair.Create<string, byte[]?>("h", null)])
            .Add(Now + 20, "c"u8.ToArray(), null)
            .Add(Now - 5, null, [])
            .Build();
    }

    private sealed class KeysWanted : IRecordCheck
    {
        public string? FindProblem(in RecordView record) => record.HasKey ? null : "no key";
    }
}
