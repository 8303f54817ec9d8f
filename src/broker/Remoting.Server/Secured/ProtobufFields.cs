using Google.Protobuf;

namespace Milena.Remoting.Server;

/// <summary>The first fields of a Protobuf message, by number. A missing field has its default.</summary>
internal sealed class ProtobufFields
{
    /// <summary>Higher fields are skipped.</summary>
    private const int MaxField = 4;

    private readonly ByteString?[] _bytes = new ByteString?[MaxField + 1];
    private readonly long[] _numbers = new long[MaxField + 1];

    /// <exception cref="InvalidProtocolBufferException">The message is malformed.</exception>
    public ProtobufFields(ByteString message)
    {
        using var input = message.CreateCodedInput();
        while (!input.IsAtEnd)
        {
            var tag = input.ReadTag();
            var field = WireFormat.GetTagFieldNumber(tag);
            switch (WireFormat.GetTagWireType(tag))
            {
                case WireFormat.WireType.LengthDelimited when field <= MaxField:
                    _bytes[field] = input.ReadBytes();
                    break;
                case WireFormat.WireType.Varint when field <= MaxField:
                    _numbers[field] = input.ReadInt64();
                    break;
                default:
                    input.SkipLastField();
                    break;
            }
        }
    }

    public long GetNumber(int field) => _numbers[field];

    public ByteString GetBytes(int field) => _bytes[field] ?? ByteString.Empty;

    public string GetText(int field) => GetBytes(field).ToStringUtf8();

    /// <exception cref="InvalidProtocolBufferException">The nested message is malformed.</exception>
    public ProtobufFields GetMessage(int field) => new(GetBytes(field));
}
