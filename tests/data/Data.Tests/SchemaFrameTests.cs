using System.Buffers;
using Milena.Schemas;

namespace Milena.Data.Tests;

public sealed class SchemaFrameTests
{
    private static readonly Guid SomeGuid = Guid.Parse("00112233-4455-6677-8899-aabbccddeeff");

    /// <summary>The bytes follow Confluent's documentation of the wire format.</summary>
    public static TheoryData<SchemaFormat, SchemaFrame, string> Frames() => new()
    {
        { SchemaFormat.Avro, SchemaFrame.OfId(258), "0000000102" },
        { SchemaFormat.Json, SchemaFrame.OfGuid(SomeGuid), "0100112233445566778899AABBCCDDEEFF" },
        { SchemaFormat.Protobuf, SchemaFrame.OfId(1, 0), "000000000100" },
        { SchemaFormat.Protobuf, SchemaFrame.OfId(1, 1, 0), "0000000001040200" },
        { SchemaFormat.Protobuf, SchemaFrame.OfId(1, 100), "000000000102C801" },
        { SchemaFormat.Protobuf, SchemaFrame.OfGuid(SomeGuid, 2), "0100112233445566778899AABBCCDDEEFF0204" },
    };

    [Theory]
    [MemberData(nameof(Frames))]
    public void A_frame_has_the_bytes_of_confluents_serializers(SchemaFormat format, SchemaFrame frame, string hex)
    {
        var written = new ArrayBufferWriter<byte>();
        frame.Write(written);
        Assert.Equal(hex, Convert.ToHexString(written.WrittenSpan));

        Assert.True(SchemaFrame.TryRead([.. written.WrittenSpan, 7, 7], format, out var read, out var length));
        Assert.Equal(written.WrittenCount, length);
        Assert.Equal((frame.Id, frame.Guid), (read!.Id, read.Guid));
        Assert.Equal(frame.MessageIndexes, read.MessageIndexes);
    }

    [Theory]
    [InlineData("")]
    [InlineData("00000001")]
    [InlineData("0200000001")]
    [InlineData("0100112233445566")]
    [InlineData("0000000001")]
    [InlineData("000000000104")]
    [InlineData("000000000101")]
    [InlineData("0000000001FFFFFFFFFF")]
    [InlineData("0000000001FEFFFFFF0F")]
    public void Truncated_or_malformed_Protobuf_frames_are_rejected(string hex) =>
        Assert.False(SchemaFrame.TryRead(Convert.FromHexString(hex), SchemaFormat.Protobuf, out _, out _));
}
