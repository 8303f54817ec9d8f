using System.Buffers;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Protobuf's binary encoding.</summary>
internal sealed class ProtobufCodec(ProtoRow row) : SchemaCodec(row.Type)
{
    public override void Write(object? value, IBufferWriter<byte> destination)
    {
        using var encoder = new ProtoEncoder();
        new ProtoRowWriter(encoder).Write(row, value as object?[] ?? throw new FormatException("Protobuf has messages only."));
        destination.Write(encoder.Written);
    }

    public override object? Read(ReadOnlySpan<byte> data) => ProtoRowReader.Read(row, data, 0);
}
