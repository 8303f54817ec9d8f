using Google.Protobuf;
using Milena.Data.Integration.Tests.RoundTrips.Ways;

namespace Milena.Data.Integration.Tests.RoundTrips.Judges;

/// <summary>
/// Google's coded streams, led by the shape: the library for .NET has no messages without generated classes.
/// </summary>
internal sealed class GoogleProtobuf(TestNode node) : Way(node)
{
    public override bool Writes(Cell cell) => cell.Format == Format.Protobuf;

    public override bool Reads(Cell cell) => Writes(cell);

    public override object Taken(Cell cell, Shape leaf, object value) => value;

    /// <summary>A message of a decimal or time has its fields by their numbers.</summary>
    public override object Shown(Cell cell, Shape leaf, object value) =>
        IsMessage(leaf)
            ? Spelling.MessageOf(leaf, value).ToDictionary(field => $"{field.Number}", field => (object?)field.Value)
            : value;

    protected override async Task<object?> WriteAsync(Cell cell, Sent row) =>
        await Node.FramedAsync(cell, EncodeMessage(cell.Row, row.Row!).ToByteArray());

    protected override Task<object?> ReadAsync(Cell cell, byte[] bytes)
    {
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
    /// Writes zeros too, and lists unpacked. Milena's writers do neither, and readers have to take both.
    /// </summary>
    private static void WriteField(CodedOutputStream to, int number, Shape shape, object? value)
    {
        switch (shape.Kind, value)
        {
            case (_, null):
                return;
            case (Kind.Optional or Kind.Array, _):
                (value as List<object?> ?? [value]).ForEach(item => WriteField(to, number, shape.Inner!, item));
                return;
            case (Kind.Map, Dictionary<string, object?> map):
                foreach (var (key, item) in map)
                {
                    WriteField(
                        to,
                        number,
                        new(Kind.Bytes),
                        EncodeFields([(1, new(Kind.Text), key), (2, shape.Inner!, item)]).ToByteArray());
                }

                return;
        }

        to.WriteTag(number, WireTypeOf(shape));
        Action write = value switch
        {
            _ when IsMessage(shape) => () => to.WriteBytes(EncodeMessage(shape, value)),
            string symbol when shape.Kind == Kind.Enum => () => to.WriteEnum(Array.IndexOf(Shape.Symbols, symbol)),
            string text => () => to.WriteString(text),
            byte[] bytes => () => to.WriteBytes(ByteString.CopyFrom(bytes)),
            bool flag => () => to.WriteBool(flag),
            float real => () => to.WriteFloat(real),
            double real => () => to.WriteDouble(real),
            _ => () => to.WriteInt64((long)value),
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
        using var from = new CodedInputStream(message);
        while (from.ReadTag() is not 0 and var tag)
        {
            if (WireFormat.GetTagFieldNumber(tag) != number)
            {
                from.SkipLastField();
            }
            else if (WireFormat.GetTagWireType(tag) == WireTypeOf(item))
            {
                items.Add(ReadValue(from, item));
            }
            else
            {
                Assert.Equal(Kind.Array, shape.Kind);
                using var packed = new CodedInputStream(from.ReadBytes().ToByteArray());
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
            _ => ReadValue(new CodedInputStream(new byte[8]), shape),
        };
    }

    private static object ReadValue(CodedInputStream from, Shape shape) => shape.Kind switch
    {
        _ when IsMessage(shape) => ReadMessage(shape, from.ReadBytes().ToByteArray()),
        Kind.Boolean => from.ReadBool(),
        Kind.Float => from.ReadFloat(),
        Kind.Double => from.ReadDouble(),
        Kind.Text => from.ReadString(),
        Kind.Bytes => from.ReadBytes().ToByteArray(),
        Kind.Enum => Shape.Symbols[from.ReadEnum()],
        _ => from.ReadInt64(),
    };
}
