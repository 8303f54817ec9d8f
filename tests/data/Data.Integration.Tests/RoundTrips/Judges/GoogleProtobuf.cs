using Google.Protobuf;
using Milena.Data.Integration.Tests.RoundTrips.Ways;

namespace Milena.Data.Integration.Tests.RoundTrips.Judges;

/// <summary>
/// Writes and reads Protobuf field by field with Google's coded streams, because Google's .NET library supports whole
/// messages only through generated classes.
/// </summary>
internal sealed class GoogleProtobuf(TestNode node) : Way(node)
{
    public override bool Writes(Cell cell) => cell.Format == Format.Protobuf;

    public override bool Reads(Cell cell) => Writes(cell);

    public override object Taken(Cell cell, Shape leaf, object value) => value;

    /// <summary>Decimals and times are messages, which are read as dictionaries keyed by field number.</summary>
    public override object Shown(Cell cell, Shape leaf, object value) =>
        IsMessage(leaf)
            ? Spelling.MessageOf(leaf, value).ToDictionary(field => $"{field.Number}", field => (object?)field.Value)
            : value;

    protected override async Task<object?> WriteAsync(Cell cell, Sent row) =>
        await Node.AddSchemaPrefixAsync(cell, EncodeMessage(cell.Row, row.Row!).ToByteArray());

    protected override Task<object?> ReadAsync(Cell cell, byte[] bytes)
    {
        // The 5-byte schema ID prefix is followed by the message index, where 0 selects the schema's first message.
        Assert.Equal(0, bytes[5]);
        return Task.FromResult<object?>(ReadMessage(cell.Row, bytes[6..]));
    }

    private static bool IsMessage(Shape shape) => shape.IsTime || shape.Kind is Kind.Decimal or Kind.Struct;

    private static Shape ShapeOf(object value) => new(value is byte[]? Kind.Bytes : Kind.Int64);

    private static ByteString EncodeMessage(Shape shape, object value) => EncodeFields(shape.Kind == Kind.Struct
        ? [(1, shape.Inner!, value.At("V")), (2, Shape.Int32, value.At("Z"))]
        : Spelling.MessageOf(shape, value).Select(field => (field.Number, ShapeOf(field.Value), (object?)field.Value)));

    private static ByteString EncodeFields(IEnumerable<(int Number, Shape Shape, object? Value)> fields)
    {
        using var bytes = new MemoryStream();
        using (var to = new CodedOutputStream(bytes))
        {
            foreach (var (number, shape, value) in fields)
            {
                WriteField(to, number, shape, value);
            }
        }

        return ByteString.CopyFrom(bytes.ToArray());
    }

    /// <summary>
    /// Writes default values explicitly and lists unpacked. Milena's writers do neither, but its readers must accept
    /// both.
    /// </summary>
    private static void WriteField(CodedOutputStream output, int number, Shape shape, object? value)
    {
        switch (shape.Kind, value)
        {
            case (_, null):
                return;
            case (Kind.Optional or Kind.Array, _):
                (value as List<object?> ?? [value]).ForEach(item => WriteField(output, number, shape.Inner!, item));
                return;
            case (Kind.Map, Dictionary<string, object?> map):
                foreach (var (key, item) in map)
                {
                    WriteField(
                        output,
                        number,
                        new(Kind.Bytes),
                        EncodeFields([(1, new(Kind.Text), key), (2, shape.Inner!, item)]).ToByteArray());
                }

                return;
        }

        output.WriteTag(number, WireTypeOf(shape));
        Action write = value switch
        {
            _ when IsMessage(shape) => () => output.WriteBytes(EncodeMessage(shape, value)),
            string symbol when shape.Kind == Kind.Enum => () => output.WriteEnum(Array.IndexOf(Shape.Symbols, symbol)),
            string text => () => output.WriteString(text),
            byte[] bytes => () => output.WriteBytes(ByteString.CopyFrom(bytes)),
            bool flag => () => output.WriteBool(flag),
            float real => () => output.WriteFloat(real),
            double real => () => output.WriteDouble(real),
            _ => () => output.WriteInt64((long)value),
        };
        write();
    }

    private static WireFormat.WireType WireTypeOf(Shape shape) => shape.Kind switch
    {
        Kind.Float => WireFormat.WireType.Fixed32,
        Kind.Double => WireFormat.WireType.Fixed64,
        <= Kind.Int64 or Kind.Enum => WireFormat.WireType.Varint,
        _ => WireFormat.WireType.LengthDelimited,
    };

    private static Dictionary<string, object?> ReadMessage(Shape shape, byte[] bytes) => shape.Kind switch
    {
        Kind.Struct => new() { ["V"] = ReadField(bytes, 1, shape.Inner!), ["Z"] = ReadField(bytes, 2, Shape.Int32) },
        _ => Enumerable.Range(1, 4).ToDictionary(
            number => $"{number}",
            number =>
                ReadField(bytes, number, new(shape.Kind == Kind.Decimal && number == 1 ? Kind.Bytes : Kind.Int64))),
    };

    private static object? ReadField(byte[] message, int number, Shape shape)
    {
        var item =
            shape.Kind switch { Kind.Optional or Kind.Array => shape.Inner!, Kind.Map => new(Kind.Bytes), _ => shape };
        var items = new List<object?>();
        using var input = new CodedInputStream(message);
        while (input.ReadTag() is not 0 and var tag)
        {
            if (WireFormat.GetTagFieldNumber(tag) != number)
            {
                input.SkipLastField();
            }
            else if (WireFormat.GetTagWireType(tag) == WireTypeOf(item))
            {
                items.Add(ReadValue(input, item));
            }
            else
            {
                Assert.Equal(Kind.Array, shape.Kind);
                using var packed = new CodedInputStream(input.ReadBytes().ToByteArray());
                while (!packed.IsAtEnd)
                {
                    items.Add(ReadValue(packed, item));
                }
            }
        }

        return shape.Kind switch
        {
            Kind.Array => items,
            Kind.Map => items.Cast<byte[]>()
                .ToDictionary(
                    entry => (string)ReadField(entry, 1, new(Kind.Text))!, entry => ReadField(entry, 2, shape.Inner!)),
            _ when items.Count > 0 || shape.Kind == Kind.Optional || IsMessage(shape) => items.SingleOrDefault(),
            // An absent scalar field has its default value, which is what zero bytes decode to.
            _ => ReadValue(new CodedInputStream(new byte[8]), shape),
        };
    }

    private static object ReadValue(CodedInputStream input, Shape shape) => shape.Kind switch
    {
        _ when IsMessage(shape) => ReadMessage(shape, input.ReadBytes().ToByteArray()),
        Kind.Boolean => input.ReadBool(),
        Kind.Float => input.ReadFloat(),
        Kind.Double => input.ReadDouble(),
        Kind.Text => input.ReadString(),
        Kind.Bytes => input.ReadBytes().ToByteArray(),
        Kind.Enum => Shape.Symbols[input.ReadEnum()],
        _ => input.ReadInt64(),
    };
}
