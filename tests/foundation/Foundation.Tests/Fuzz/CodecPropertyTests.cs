using FsCheck;
using Milena.Model;
using static Milena.Foundation.Tests.Fuzz.PropertyCheck;

namespace Milena.Foundation.Tests.Fuzz;

/// <summary>Properties of compression, varints and record batches.</summary>
public sealed class CodecPropertyTests
{
    private const int LargeBound = 1 << 20;

    public static TheoryData<CompressionCodec> Codecs => [.. Enum.GetValues<CompressionCodec>()];

    public static TheoryData<CompressionCodec> FramedCodecs => [CompressionCodec.Gzip, CompressionCodec.Zstd];

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Data_unpacks_exactly_if_it_fits_the_bound(CompressionCodec codec) =>
        ForAll<(NonEmptyArray<byte> Piece, byte Repeats)>(input =>
        {
            byte[] data = [.. Enumerable.Repeat(input.Piece.Get, input.Repeats + 1).SelectMany(piece => piece)];
            var packed = Pack(codec, data);

            Assert.Equal((ErrorCode.None, Convert.ToHexString(data)), Unpack(codec, packed, data.Length));
            Assert.Equal(ErrorCode.MessageTooLarge, Unpack(codec, packed, data.Length - 1).Error);
        });

    [Theory]
    [MemberData(nameof(FramedCodecs))]
    public void Concatenated_frames_unpack_to_their_concatenated_data(CompressionCodec codec) =>
        ForAll<(byte[] First, byte[] Second)>(data => Assert.Equal(
            (ErrorCode.None, Convert.ToHexString([.. data.First, .. data.Second])),
            Unpack(codec, [.. Pack(codec, data.First), .. Pack(codec, data.Second)], LargeBound)));

    [Theory]
    [MemberData(nameof(FramedCodecs))]
    public void A_frame_that_is_cut_off_is_corrupt(CompressionCodec codec) => ForAll<(byte[] Data, byte Cut)>(input =>
    {
        var packed = Pack(codec, input.Data);
        var length = 1 + (input.Cut % (packed.Length - 1));

        Assert.Equal(ErrorCode.CorruptMessage, Unpack(codec, packed[..length], LargeBound).Error);
    });

    [Fact]
    public void A_stored_gzip_stream_without_its_trailer_stays_readable() => ForAll<byte[]>(data =>
    {
        var packed = Pack(CompressionCodec.Gzip, data)[..^8];

        Assert.True(Compression.TryDecompress(CompressionCodec.Gzip, packed, LargeBound, out var output, out _));
        using var unpacked = output!;
        Assert.Equal(data, unpacked.Span.ToArray());
    });

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Any_bytes_after_a_valid_start_give_data_or_an_error_code(CompressionCodec codec) =>
        ForAll<(byte[] Data, byte Kept, byte[] Tail)>(input => Assert.Contains(
            Unpack(codec, [.. Pack(codec, input.Data).Take(input.Kept), .. input.Tail], LargeBound).Error,
            new[] { ErrorCode.None, ErrorCode.CorruptMessage, ErrorCode.MessageTooLarge }));

    [Fact]
    public void A_varint_round_trips_and_none_of_its_prefixes_is_one() =>
        ForAll<(DoNotSize<long> Bits, byte Shift)>(input =>
        {
            var number = input.Bits.Item >> (input.Shift % 64);
            var bytes = new byte[Varint.MaxBytes64];
            var size = Varint.WriteInt64(bytes, number);
            var end = 0;
            var end32 = 0;
            var endOfPrefix = 0;

            Assert.True(Varint.TryReadInt64(bytes, ref end, out var read));
            Assert.Equal((number, size, size), (read, end, Varint.SizeOfInt64(number)));
            Assert.False(Varint.TryReadInt64(bytes.AsSpan(0, size - 1), ref endOfPrefix, out _));
            if (number is >= int.MinValue and <= int.MaxValue)
            {
                Assert.True(Varint.TryReadInt32(bytes, ref end32, out var read32));
                Assert.Equal(number, read32);
            }
        });

    [Theory]
    [MemberData(nameof(Codecs))]
    public void A_built_batch_is_valid_and_has_its_records(CompressionCodec codec) =>
        ForAll<NonEmptyArray<(ushort TimestampMs, byte[] Key, bool HasKey, byte[] Value)>>(records =>
        {
            using var builder = new RecordBatchBuilder { Codec = codec };
            foreach (var record in records.Get)
            {
                builder.Add(record.TimestampMs, record.HasKey ? record.Key : null, record.Value);
            }

            var batch = builder.Build();
            var validation = BatchValidator.Validate(batch, new BatchRules { NowMs = ushort.MaxValue });
            using var replacement = validation.Replacement;
            Assert.True(validation.IsValid, validation.Message);

            var reader = new RecordReader(
                Convert.FromHexString(Unpack(codec, batch[RecordBatchHeader.Size..], LargeBound).Hex));
            foreach (var record in records.Get)
            {
                Assert.True(reader.TryRead(out var read));
                Assert.Equal(record.TimestampMs, records.Get[0].TimestampMs + read.TimestampDelta);
                Assert.Equal(record.HasKey ? record.Key : null, read.HasKey ? read.Key.ToArray() : null);
                Assert.Equal(record.Value, read.Value.ToArray());
            }

            Assert.True(reader.AtEnd);
        });

    private static byte[] Pack(CompressionCodec codec, byte[] data)
    {
        using var packed = new PooledBytes(16);
        Compression.Compress(codec, Compression.DefaultLevel(codec), data, packed);
        return packed.Span.ToArray();
    }

    private static (ErrorCode Error, string Hex) Unpack(CompressionCodec codec, byte[] packed, int bound)
    {
        var error = Compression.Decompress(codec, packed, bound, out var output, out _, isNew: true);
        using (output)
        {
            return (error, output is null ? "" : Convert.ToHexString(output.Span));
        }
    }
}
