using System.Text;

namespace Milena.Schemas;

/// <summary>Decodes Avro binary data into .NET values, represented as the <see cref="ValueForm"/> defines.</summary>
internal ref struct AvroValueReader(ReadOnlySpan<byte> data, ValueForm form)
{
    private AvroDecoder _decoder = new(data);

    /// <param name="type">The type that <see cref="AvroTypes"/> gives to <paramref name="schema"/>.</param>
    /// <exception cref="FormatException">The data is damaged, or has a value that the form cannot hold.</exception>
    public static object? ReadAll(ReadOnlySpan<byte> data, AvroType schema, DataType type, ValueForm form)
    {
        var value = ReadFirst(data, schema, type, form, out var length);
        if (length != data.Length)
        {
            throw new FormatException($"{data.Length - length} bytes follow the end of the data.");
        }

        return value;
    }

    /// <summary>Reads the value at the start of the data. Others may follow it.</summary>
    /// <inheritdoc cref="ReadAll"/>
    public static object? ReadFirst(
        ReadOnlySpan<byte> data, AvroType schema, DataType type, ValueForm form, out int length)
    {
        var reader = new AvroValueReader(data, form);
        var value = reader.Read(schema, type);
        length = data.Length - reader._decoder.Remaining;
        return value;
    }

    /// <summary>Reads a value of a primitive type, or an enum as its symbol. Ignores logical types.</summary>
    /// <exception cref="FormatException">The data is damaged.</exception>
    public static object? ReadScalar(AvroType schema, ref AvroDecoder decoder)
    {
        if (schema.Kind == AvroKind.Null)
        {
            decoder.ReadNull();
            return null;
        }

        return schema.Kind switch
        {
            AvroKind.Boolean => decoder.ReadBoolean(),
            AvroKind.Int => decoder.ReadInt(),
            AvroKind.Long => decoder.ReadLong(),
            AvroKind.Float => decoder.ReadFloat(),
            AvroKind.Double => decoder.ReadDouble(),
            AvroKind.String => Encoding.UTF8.GetString(decoder.ReadString()),
            AvroKind.Bytes => decoder.ReadBytes().ToArray(),
            AvroKind.Enum => schema.Symbols[decoder.ReadSymbol(schema.Symbols.Count)],
            _ => throw new ArgumentException($"{schema.Kind} is not a scalar type.", nameof(schema)),
        };
    }

    private object? Read(AvroType schema, DataType type)
    {
        switch (schema.Kind)
        {
            case AvroKind.Int when type.Kind != DataKind.Int32:
                return form.OfNumber(type, _decoder.ReadInt());
            case AvroKind.Long when type.Kind != DataKind.Int64:
                return form.OfNumber(type, _decoder.ReadLong());
            case AvroKind.Bytes:
                return ConvertBytes(_decoder.ReadBytes(), type);
            case AvroKind.Fixed:
                if (schema.Size == 0)
                {
                    _decoder.ReadNull();
                }

                return ConvertBytes(_decoder.ReadFixed(schema.Size), type);
            case AvroKind.Union:
                return ReadBranch(schema, type);
            case AvroKind.Record:
                return ReadRecord(schema, type);
            case AvroKind.Array or AvroKind.Map:
                return type.Kind == DataKind.Map ? ReadMap(schema, type) : ReadList(schema.Parts[0], type.Item!);
            default:
                return ReadScalar(schema, ref _decoder);
        }
    }

    private readonly object ConvertBytes(ReadOnlySpan<byte> bytes, DataType type) =>
        type.Kind == DataKind.Decimal ? form.OfDecimal(type, bytes, scale: null) : bytes.ToArray();

    private object? ReadBranch(AvroType union, DataType type)
    {
        var index = _decoder.ReadBranch(union.Parts.Count);
        var branch = union.Parts[index];
        if (branch.Kind == AvroKind.Null || type.Kind != DataKind.Choice)
        {
            return Read(branch, type);
        }

        // A choice is a struct with one field per non-null branch, so the branches after null shift down by one.
        var nullBranch = union.FindBranch("null");
        var fieldIndex = nullBranch >= 0 && nullBranch < index ? index - 1 : index;
        var choice = new object?[type.Fields.Count];
        choice[fieldIndex] = Read(branch, type.Fields[fieldIndex].Type);
        return form.OfFields(type, choice);
    }

    private object ReadRecord(AvroType record, DataType type)
    {
        if (record.Fields.Count == 0)
        {
            _decoder.ReadNull();
        }

        var fields = new object?[record.Fields.Count];
        for (var i = 0; i < fields.Length; i++)
        {
            fields[i] = Read(record.Fields[i].Type, type.Fields[i].Type);
        }

        return form.OfFields(type, fields);
    }

    private List<object?> ReadList(AvroType item, DataType type)
    {
        var list = new List<object?>();
        for (var count = _decoder.ReadBlock(); count > 0; count = _decoder.ReadBlock())
        {
            for (; count > 0; count--)
            {
                list.Add(Read(item, type));
            }
        }

        return list;
    }

    /// <param name="schema">A map, or an array of records with a key and a value.</param>
    private Dictionary<object, object?> ReadMap(AvroType schema, DataType type)
    {
        var map = new Dictionary<object, object?>();
        var item = schema.Parts[0];
        for (var count = _decoder.ReadBlock(); count > 0; count = _decoder.ReadBlock())
        {
            for (; count > 0; count--)
            {
                object? key, value;
                if (schema.Kind == AvroKind.Map)
                {
                    key = Encoding.UTF8.GetString(_decoder.ReadString());
                    value = Read(item, type.Item!);
                }
                else if (item.Fields[0].Name == AvroNames.Key)
                {
                    key = Read(item.Fields[0].Type, type.Key!);
                    value = Read(item.Fields[1].Type, type.Item!);
                }
                else
                {
                    value = Read(item.Fields[0].Type, type.Item!);
                    key = Read(item.Fields[1].Type, type.Key!);
                }

                map[key ?? throw new FormatException("A map has null for a key.")] = value;
            }
        }

        return map;
    }
}
