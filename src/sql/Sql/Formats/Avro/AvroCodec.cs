using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Text;
using Milena.Schemas;
using Milena.Sql.Types;

namespace Milena.Sql.Formats;

/// <summary>Avro's binary encoding. A union of several types is a STRUCT with one field for each, of which one has a value.</summary>
internal sealed class AvroCodec(AvroType schema) : SchemaCodec(new AvroTypes().Of(schema))
{
    public override void Write(object? value, IBufferWriter<byte> destination)
    {
        var to = new AvroEncoder(destination);
        Write(ref to, schema, Type, value);
        to.Flush();
    }

    public override object? Read(ReadOnlySpan<byte> data)
    {
        var from = new AvroDecoder(data);
        var value = Read(ref from, schema, Type);
        return from.Remaining == 0 ? value : throw new FormatException($"{from.Remaining} bytes follow the end of the data.");
    }

    private static void Write(ref AvroEncoder to, AvroType schema, SqlType type, object? value)
    {
        switch (schema.Kind, value)
        {
            case (AvroKind.Union, _):
                WriteBranch(ref to, schema, type, value);
                break;
            case (AvroKind.Null, null):
                to.WriteNull();
                break;
            case (AvroKind.Boolean, bool flag):
                to.WriteBoolean(flag);
                break;
            case (AvroKind.Int or AvroKind.Long, int or long):
                to.WriteLong(Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
            case (AvroKind.Float, float number):
                to.WriteFloat(number);
                break;
            case (AvroKind.Double, double number):
                to.WriteDouble(number);
                break;
            case (AvroKind.String, string text):
                to.WriteString(text);
                break;
            case (AvroKind.Enum, string text) when schema.FindSymbol(text) is var symbol and >= 0:
                to.WriteLong(symbol);
                break;
            case (AvroKind.Bytes, byte[] bytes):
                to.WriteBytes(bytes);
                break;
            case (AvroKind.Bytes, decimal number):
                to.WriteBytes(UnscaledNumbers.Write(number, ((DecimalType)type).Scale).ToByteArray(isBigEndian: true));
                break;
            case (AvroKind.Fixed, byte[] bytes) when bytes.Length == schema.Size:
                to.WriteFixed(bytes);
                break;
            case (AvroKind.Fixed, decimal number):
                to.WriteFixed(Filled(number, ((DecimalType)type).Scale, schema.Size));
                break;
            case (AvroKind.Array or AvroKind.Map, IDictionary<object, object?> map):
                WriteMap(ref to, schema, (MapType)type, map);
                break;
            case (AvroKind.Array, IList list):
                to.BeginItems(list.Count);
                foreach (var item in list)
                {
                    Write(ref to, schema.Parts[0], ((ArrayType)type).Item, item);
                }

                to.EndItems();
                break;
            case (AvroKind.Record, object?[] fields):
                WriteRecord(ref to, schema, (StructType)type, fields);
                break;
            default:
                throw new FormatException(
                    value is null
                        ? $"The type '{schema.BranchName}' needs a value."
                        : $"{Values.TextOf(value, type)} is no value of the type '{schema.BranchName}'.");
        }
    }

    private static void WriteBranch(ref AvroEncoder to, AvroType union, SqlType type, object? value)
    {
        var (branch, inner) = (value is null ? -1 : AvroTypes.FindOnly(union), type);
        if (branch >= 0)
        {
            to.WriteBranch(branch);
            Write(ref to, union.Parts[branch], type, value);
            return;
        }

        if (value is object?[] choice && type is StructType choices && Array.FindIndex(choice, one => one is not null) is var chosen and >= 0)
        {
            branch = Enumerable.Range(0, union.Parts.Count).Where(i => union.Parts[i].Kind != AvroKind.Null).ElementAt(chosen);
            (inner, value) = (choices.Fields[chosen].Type, choice[chosen]);
        }
        else
        {
            (branch, value) = (union.FindBranch("null"), null);
        }

        if (branch < 0)
        {
            throw new FormatException("A value is missing.");
        }

        to.WriteBranch(branch);
        Write(ref to, union.Parts[branch], inner, value);
    }

    private static void WriteMap(ref AvroEncoder to, AvroType schema, MapType type, IDictionary<object, object?> map)
    {
        to.BeginItems(map.Count);
        foreach (var (key, value) in map)
        {
            if (schema.Kind == AvroKind.Map)
            {
                to.WriteString((string)key);
                Write(ref to, schema.Parts[0], type.Value, value);
                continue;
            }

            foreach (var field in schema.Parts[0].Fields)
            {
                Write(ref to, field.Type, field.Name == AvroTypes.Key ? type.Key : type.Value, field.Name == AvroTypes.Key ? key : value);
            }
        }

        to.EndItems();
    }

    private static void WriteRecord(ref AvroEncoder to, AvroType schema, StructType type, object?[] fields)
    {
        if (schema.Fields.Count == 0)
        {
            to.WriteNull();
        }

        foreach (var field in schema.Fields)
        {
            var value = fields[field.Position];
            if (value is null && field.Default is { Kind: not JsonKind.Null })
            {
                to.WriteFixed(field.DefaultData);
                continue;
            }

            try
            {
                Write(ref to, field.Type, type.Fields[field.Position].Type, value);
            }
            catch (FormatException e) when (e.InnerException is null)
            {
                throw new FormatException($"{field.Name}: {e.Message}");
            }
        }
    }

    private static byte[] Filled(decimal number, int scale, int size)
    {
        var digits = UnscaledNumbers.Write(number, scale).ToByteArray(isBigEndian: true);
        var bytes = new byte[size];
        if (digits.Length > size)
        {
            throw new FormatException($"{number.ToString(CultureInfo.InvariantCulture)} does not fit into {size} bytes.");
        }

        bytes.AsSpan().Fill(number < 0 ? byte.MaxValue : byte.MinValue);
        digits.CopyTo(bytes, size - digits.Length);
        return bytes;
    }

    private static object? Read(ref AvroDecoder from, AvroType schema, SqlType type)
    {
        switch (schema.Kind)
        {
            case AvroKind.Null:
                from.ReadNull();
                return null;
            case AvroKind.Boolean:
                return from.ReadBoolean();
            case AvroKind.Int:
                return from.ReadInt();
            case AvroKind.Long:
                return from.ReadLong();
            case AvroKind.Float:
                return from.ReadFloat();
            case AvroKind.Double:
                return from.ReadDouble();
            case AvroKind.String:
                return Encoding.UTF8.GetString(from.ReadString());
            case AvroKind.Enum:
                return schema.Symbols[from.ReadSymbol(schema.Symbols.Count)];
            case AvroKind.Bytes:
                return OfBytes(from.ReadBytes(), type);
            case AvroKind.Fixed:
                if (schema.Size == 0)
                {
                    from.ReadNull();
                }

                return OfBytes(from.ReadFixed(schema.Size), type);
            case AvroKind.Union:
                return ReadBranch(ref from, schema, type);
            case AvroKind.Record:
                return ReadRecord(ref from, schema, (StructType)type);
            default:
                return type is MapType map ? ReadMap(ref from, schema, map) : ReadList(ref from, schema, (ArrayType)type);
        }
    }

    private static object OfBytes(ReadOnlySpan<byte> bytes, SqlType type) =>
        type is DecimalType digits ? UnscaledNumbers.Read(bytes, digits.Scale) : bytes.ToArray();

    private static object? ReadBranch(ref AvroDecoder from, AvroType union, SqlType type)
    {
        var branch = from.ReadBranch(union.Parts.Count);
        if (union.Parts[branch].Kind == AvroKind.Null || AvroTypes.FindOnly(union) >= 0)
        {
            return Read(ref from, union.Parts[branch], type);
        }

        var choices = ((StructType)type).Fields;
        var choice = new object?[choices.Count];
        var chosen = union.Parts.Take(branch).Count(part => part.Kind != AvroKind.Null);
        choice[chosen] = Read(ref from, union.Parts[branch], choices[chosen].Type);
        return choice;
    }

    private static object?[] ReadRecord(ref AvroDecoder from, AvroType schema, StructType type)
    {
        if (schema.Fields.Count == 0)
        {
            from.ReadNull();
        }

        var fields = new object?[schema.Fields.Count];
        for (var i = 0; i < fields.Length; i++)
        {
            fields[i] = Read(ref from, schema.Fields[i].Type, type.Fields[i].Type);
        }

        return fields;
    }

    private static List<object?> ReadList(ref AvroDecoder from, AvroType schema, ArrayType type)
    {
        var list = new List<object?>();
        for (var count = from.ReadBlock(); count > 0; count = from.ReadBlock())
        {
            for (; count > 0; count--)
            {
                list.Add(Read(ref from, schema.Parts[0], type.Item));
            }
        }

        return list;
    }

    private static Dictionary<object, object?> ReadMap(ref AvroDecoder from, AvroType schema, MapType type)
    {
        var map = new Dictionary<object, object?>();
        for (var count = from.ReadBlock(); count > 0; count = from.ReadBlock())
        {
            for (; count > 0; count--)
            {
                object? key = null;
                object? value = null;
                if (schema.Kind == AvroKind.Map)
                {
                    key = Encoding.UTF8.GetString(from.ReadString());
                    value = Read(ref from, schema.Parts[0], type.Value);
                }
                else
                {
                    foreach (var field in schema.Parts[0].Fields)
                    {
                        (key, value) = field.Name == AvroTypes.Key
                            ? (Read(ref from, field.Type, type.Key), value)
                            : (key, Read(ref from, field.Type, type.Value));
                    }
                }

                map[key ?? throw new FormatException("A map has null for a key.")] = value;
            }
        }

        return map;
    }
}
