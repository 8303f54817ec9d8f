using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Google.Protobuf;

namespace Milena.Remoting.Server;

/// <summary>Writes a Protobuf message field by field.</summary>
internal sealed class ProtobufWriter
{
    private readonly ArrayBufferWriter<byte> _buffer = new();

    public ProtobufWriter Add(int field, ProtobufWriter message) => Add(field, message.ToBytes().Span);

    public ProtobufWriter Add(int field, string text) => Add(field, Encoding.UTF8.GetBytes(text));

    public ProtobufWriter Add(int field, ReadOnlySpan<byte> bytes)
    {
        WriteVarint(WireFormat.MakeTag(field, WireFormat.WireType.LengthDelimited));
        WriteVarint((uint)bytes.Length);
        bytes.CopyTo(_buffer.GetSpan(bytes.Length));
        _buffer.Advance(bytes.Length);
        return this;
    }

    /// <param name="number">Not negative.</param>
    public ProtobufWriter Add(int field, int number)
    {
        WriteVarint(WireFormat.MakeTag(field, WireFormat.WireType.Varint));
        WriteVarint((uint)number);
        return this;
    }

    public ProtobufWriter AddFixed(int field, ulong number)
    {
        WriteVarint(WireFormat.MakeTag(field, WireFormat.WireType.Fixed64));
        BinaryPrimitives.WriteUInt64LittleEndian(_buffer.GetSpan(sizeof(ulong)), number);
        _buffer.Advance(sizeof(ulong));
        return this;
    }

    public ReadOnlyMemory<byte> ToBytes() => _buffer.WrittenMemory;

    private void WriteVarint(uint value)
    {
        const uint moreFollows = 0x80;
        while (value >= moreFollows)
        {
            _buffer.Write([(byte)(value | moreFollows)]);
            value >>= 7;
        }

        _buffer.Write([(byte)value]);
    }
}
