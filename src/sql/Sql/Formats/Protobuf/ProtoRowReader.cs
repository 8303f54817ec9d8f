using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Milena.Schemas;
using Milena.Sql.Types;

namespace Milena.Sql.Formats;

/// <summary>Reads messages as rows.</summary>
internal static class ProtoRowReader
{
    private const int MsPerSecond = 1000;
    private const int NanosecondsPerMs = 1_000_000;

    private static readonly int Epoch = DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;

    /// <param name="depth">The nesting depth of the message.</param>
    /// <exception cref="FormatException">The data is damaged, or a value lies outside of what its type holds.</exception>
    public static object?[] Read(ProtoRow row, ReadOnlySpan<byte> data, int depth)
    {
        var values = new object?[row.Columns.Count];
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            Check(decoder.TryReadTag(out var number, out var wire));
            var position = row.Find(number);
            if (position < 0 || !row.Columns[position].Shape.Accepts(wire))
            {
                Check(decoder.TrySkip(number, wire, depth));
                continue;
            }

            var column = row.Columns[position];
            if (column.Member >= 0)
            {
                // The last member of a oneof is the one that counts.
                for (var i = 0; i < values.Length; i++)
                {
                    values[i] = row.Columns[i].Member >= 0 && row.Columns[i].Place == column.Place ? null : values[i];
                }
            }

            if (column.IsMap)
            {
                var entry = Read(column.Row!, ContentOf(ref decoder, number, wire, depth), depth + 1);
                ((Dictionary<object, object?>)(values[position] ??= new Dictionary<object, object?>()))[
                    entry[0] ?? throw new FormatException("A map has an entry without a key.")] = entry[1];
            }
            else if (column.IsList)
            {
                ReadItems(column, ref decoder, wire, depth, (List<object?>)(values[position] ??= new List<object?>()));
            }
            else
            {
                values[position] = ReadValue(column, ref decoder, wire, depth);
            }
        }

        return Fill(row, values);
    }

    private static void Check(bool isRead)
    {
        if (!isRead)
        {
            throw new FormatException("The Protobuf data is damaged, or nested too deeply.");
        }
    }

    private static object?[] Fill(ProtoRow row, object?[] values)
    {
        var filled = new object?[row.Type.Fields.Count];
        for (var i = 0; i < values.Length; i++)
        {
            var column = row.Columns[i];
            if (column.Member < 0)
            {
                filled[column.Place] = values[i] ?? Missing(column);
            }
            else if (values[i] is { } value)
            {
                var union = new object?[((StructType)row.Type.Fields[column.Place].Type).Fields.Count];
                union[column.Member] = value;
                filled[column.Place] = union;
            }
        }

        return filled;
    }

    /// <summary>The value of a field that is absent from the data. Protobuf omits empty and zero values, unless the field tracks presence.</summary>
    private static object? Missing(ProtoColumn column) => column switch
    {
        { IsMap: true } => new Dictionary<object, object?>(),
        { IsList: true } => new List<object?>(),
        _ when column.Shape.HasPresence => null,
        { Content: ProtoContent.Text } => column.Shape.DefaultText,
        { Content: ProtoContent.Bytes } => Array.Empty<byte>(),
        { Content: ProtoContent.Scalar } => ValueOf(column, column.Shape.Default),
        _ => null,
    };

    private static ReadOnlySpan<byte> ContentOf(ref ProtoDecoder decoder, int number, ProtoWire wire, int depth)
    {
        Check(depth < ProtoDecoder.MaxDepth & decoder.TryReadContent(number, wire, depth, out var content));
        return content;
    }

    private static void ReadItems(ProtoColumn column, ref ProtoDecoder decoder, ProtoWire wire, int depth, List<object?> to)
    {
        if (column.Content != ProtoContent.Scalar || wire != ProtoWire.Length)
        {
            to.Add(ReadValue(column, ref decoder, wire, depth));
            return;
        }

        var packed = new ProtoDecoder(ContentOf(ref decoder, column.Shape.Number, wire, depth));
        while (!packed.IsAtEnd)
        {
            Check(packed.TryReadBits(column.Shape.Wire, out var bits));
            to.Add(ValueOf(column, bits));
        }
    }

    private static object? ReadValue(ProtoColumn column, ref ProtoDecoder decoder, ProtoWire wire, int depth)
    {
        if (column.Content == ProtoContent.Scalar)
        {
            Check(decoder.TryReadBits(wire, out var bits));
            return ValueOf(column, bits);
        }

        var content = ContentOf(ref decoder, column.Shape.Number, wire, depth);
        switch (column.Content)
        {
            case ProtoContent.Text:
                Check(Utf8.IsValid(content));
                return Encoding.UTF8.GetString(content);
            case ProtoContent.Bytes:
                return content.ToArray();
            case ProtoContent.Row:
                return Read(column.Row!, content, depth + 1);
            case ProtoContent.Wrapper:
                return Read(column.Row!, content, depth + 1)[0];
            case ProtoContent.Decimal:
                return ReadDecimal(content, (DecimalType)column.Type);
        }

        var numbers = ReadNumbers(content);
        try
        {
            return column.Content switch
            {
                ProtoContent.Date =>
                    (object)(new DateOnly(checked((int)numbers[1]), checked((int)numbers[2]), checked((int)numbers[3])).DayNumber - Epoch),
                ProtoContent.TimeOfDay =>
                    checked((int)((((((numbers[1] * 60) + numbers[2]) * 60) + numbers[3]) * MsPerSecond) + (numbers[4] / NanosecondsPerMs))),
                _ => checked((numbers[1] * MsPerSecond) + (numbers[2] / NanosecondsPerMs)),
            };
        }
        catch (Exception e) when (e is ArgumentOutOfRangeException or OverflowException)
        {
            throw new FormatException($"{column.Shape.Name} has no valid {column.Type}.", e);
        }
    }

    /// <summary>The first fields of a message that has numbers only.</summary>
    private static long[] ReadNumbers(ReadOnlySpan<byte> data)
    {
        var numbers = new long[5];
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            Check(decoder.TryReadTag(out var number, out var wire));
            if (number < numbers.Length && wire == ProtoWire.Varint)
            {
                Check(decoder.TryReadVarint(out var bits));
                numbers[number] = (long)bits;
            }
            else
            {
                Check(decoder.TrySkip(number, wire, 0));
            }
        }

        return numbers;
    }

    private static decimal ReadDecimal(ReadOnlySpan<byte> data, DecimalType type)
    {
        ReadOnlySpan<byte> unscaled = [];
        var scale = 0;
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            Check(decoder.TryReadTag(out var number, out var wire));
            if (number == 1 && wire == ProtoWire.Length)
            {
                Check(decoder.TryReadContent(number, wire, 0, out unscaled));
            }
            else if (number == 3 && wire == ProtoWire.Varint)
            {
                Check(decoder.TryReadVarint(out var bits));
                scale = (int)bits;
            }
            else
            {
                Check(decoder.TrySkip(number, wire, 0));
            }
        }

        return Casts.Fit(UnscaledNumbers.Read(unscaled, scale), type);
    }

    private static object ValueOf(ProtoColumn column, ulong bits) => column.Shape.Kind switch
    {
        ProtoKind.Double => BitConverter.UInt64BitsToDouble(bits),
        ProtoKind.Float => BitConverter.UInt32BitsToSingle((uint)bits),
        ProtoKind.Bool => bits != 0,
        ProtoKind.Enum => column.Shape.Enum!.NameOf((int)bits) ?? ((int)bits).ToString(CultureInfo.InvariantCulture),
        ProtoKind.UInt32 or ProtoKind.Fixed32 => (long)(uint)bits,
        ProtoKind.SInt32 => (int)((uint)bits >> 1) ^ -(int)(bits & 1),
        ProtoKind.SInt64 => (long)(bits >> 1) ^ -(long)(bits & 1),
        ProtoKind.Int32 or ProtoKind.SFixed32 => (int)bits,
        _ => (object)(long)bits,
    };
}
