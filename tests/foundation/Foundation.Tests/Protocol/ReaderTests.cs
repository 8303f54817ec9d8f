using System.Buffers.Binary;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Foundation.Tests.Protocol;

/// <summary>The reader's limits for the lengths and counts that a message declares.</summary>
public sealed class ReaderTests
{
    private const int SmallAllocation = 1024;

    [Theory]
    [InlineData(ProtocolReader.MaxElements, true)]
    [InlineData(ProtocolReader.MaxElements + 1, false)]
    public void An_array_has_a_million_elements_at_most(int elements, bool isRead)
    {
        // DeleteGroups v2 is a compact array of compact strings. Each filler byte 1 is an empty string, and the final 0
        // is the number of tagged fields.
        var body = WriteBody(
            (ref ProtocolWriter writer) => writer.WriteUnsignedVarint((uint)elements + 1),
            trailing: elements + 1,
            filler: 1);
        body[^1] = 0;
        var allocated = Allocation.Of(() => Assert.Equal(isRead, DeleteGroupsRequest.TryRead(body, 2, out _)));
        Assert.True(isRead || allocated < SmallAllocation, $"{allocated} bytes were allocated for a refused array");
    }

    [Theory]
    [InlineData(ProtocolReader.MaxTags, true)]
    [InlineData(ProtocolReader.MaxTags + 1, false)]
    public void A_struct_has_ten_thousand_tagged_fields_at_most(int tags, bool isRead)
    {
        var body = WriteBody((ref ProtocolWriter writer) =>
        {
            writer.WriteUnsignedVarint(1);
            writer.WriteUnsignedVarint((uint)tags);
            for (var tag = 0u; tag < tags; tag++)
            {
                writer.WriteUnsignedVarint(tag);
                writer.WriteUnsignedVarint(0);
            }
        });
        var allocated = Allocation.Of(() => Assert.Equal(isRead, DeleteGroupsRequest.TryRead(body, 2, out _)));
        Assert.True(
            allocated < SmallAllocation, $"{allocated} bytes were allocated for tagged fields that are skipped");
    }

    [Theory]
    [InlineData(ProtocolWriter.MaxStringBytes, true)]
    [InlineData(ProtocolWriter.MaxStringBytes + 1, false)]
    public void A_compact_string_has_the_same_length_limit_as_an_int16_prefixed_string(int bytes, bool isRead)
    {
        var body = WriteBody((ref ProtocolWriter writer) =>
        {
            writer.WriteUnsignedVarint(2);
            writer.WriteUnsignedVarint((uint)bytes + 1);
        }, trailing: bytes + 1, filler: (byte)'a');
        body[^1] = 0;
        Assert.Equal(isRead, DeleteGroupsRequest.TryRead(body, 2, out _));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Writing_an_oversized_string_throws(short version)
    {
        using var buffer = new MessageBuffer();
        var request = new DeleteGroupsRequest { GroupsNames = [new string('é', 20_000)] };
        Assert.Throws<InvalidOperationException>(() =>
        {
            var writer = new ProtocolWriter(buffer);
            request.Write(ref writer, version);
        });
    }

    [Theory]
    [InlineData("80")]
    [InlineData("42FC726F")]
    [InlineData("C0AF")]
    [InlineData("EDA080")]
    [InlineData("F4908080")]
    public void Invalid_utf8_is_replaced_as_in_Kafka(string hex)
    {
        byte[] body = [2, (byte)((hex.Length / 2) + 1), .. Convert.FromHexString(hex), 0];
        Assert.True(DeleteGroupsRequest.TryRead(body, 2, out var read));
        Assert.Contains('\uFFFD', Assert.Single(read.GroupsNames));
    }

    [Theory]
    [InlineData(short.MaxValue / 3, true)]
    [InlineData((short.MaxValue / 3) + 1, false)]
    public void A_string_is_rejected_if_replacing_invalid_utf8_would_make_it_too_long(int length, bool accepted)
    {
        // Each invalid byte becomes U+FFFD, which takes three bytes when the string is written to a response.
        byte[] bytes = [.. Enumerable.Repeat((byte)0x80, length)];
        byte[] body = [0, 0, 0, 1, (byte)(length >> 8), (byte)length, .. bytes];
        Assert.Equal(accepted, DeleteGroupsRequest.TryRead(body, 1, out var read));
        Assert.Equal(
            accepted,
            read is not null
                && WriteBody((ref ProtocolWriter writer) => read!.Write(ref writer, 1)).Length
                    == body.Length + (2 * length));
    }

    [Theory]
    [InlineData(int.MinValue)]
    [InlineData(-2)]
    [InlineData(-1)]
    [InlineData(int.MaxValue)]
    public void An_absurd_length_is_refused(int length)
    {
        var body = new byte[64];
        BinaryPrimitives.WriteInt32BigEndian(body, length);
        var allocated = Allocation.Of(() => Assert.False(DeleteGroupsRequest.TryRead(body, 1, out _)));
        Assert.True(allocated < SmallAllocation, $"{allocated} bytes were allocated for a refused array");
    }

    private delegate void Write(ref ProtocolWriter writer);

    private static byte[] WriteBody(Write write, int trailing = 0, byte filler = 0)
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        write(ref writer);
        return [.. buffer.Written.Span, .. Enumerable.Repeat(filler, trailing)];
    }
}
