using System.Text;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Reads Avro's binary encoding as values of Connect.</summary>
internal static class AvroValueReader
{
    /// <param name="schema">Connect's schema for the type, from <see cref="AvroConnectSchemas"/>.</param>
    /// <exception cref="FormatException">The data is damaged.</exception>
    /// <exception cref="DataException">A value lies outside of what its logical type can hold.</exception>
    public static object? Read(ref AvroDecoder data, AvroType type, Schema schema)
    {
        switch (type.Kind)
        {
            case AvroKind.Null:
                data.ReadNull();
                return null;
            case AvroKind.Boolean:
                return data.ReadBoolean();
            case AvroKind.Int:
                var number = data.ReadInt();
                return schema.Type switch
                {
                    SchemaType.Int8 => checked((sbyte)number),
                    SchemaType.Int16 => checked((short)number),
                    _ => LogicalValues.ToLogical(schema, number),
                };
            case AvroKind.Long:
                return LogicalValues.ToLogical(schema, data.ReadLong());
            case AvroKind.Float:
                return data.ReadFloat();
            case AvroKind.Double:
                return data.ReadDouble();
            case AvroKind.String:
                return Encoding.UTF8.GetString(data.ReadString());
            case AvroKind.Bytes:
                return LogicalValues.ToLogical(schema, data.ReadBytes().ToArray());
            case AvroKind.Fixed:
                if (type.Size == 0)
                {
                    data.ReadNull();
                }

                return LogicalValues.ToLogical(schema, data.ReadFixed(type.Size).ToArray());
            case AvroKind.Enum:
                return type.Symbols[data.ReadSymbol(type.Symbols.Count)];
            case AvroKind.Array when schema.Type == SchemaType.Map:
                return ReadPairs(ref data, type.Parts[0], schema);
            case AvroKind.Array:
                var list = new List<object?>();
                for (var count = data.ReadBlock(); count > 0; count = data.ReadBlock())
                {
                    for (; count > 0; count--)
                    {
                        list.Add(Read(ref data, type.Parts[0], schema.ValueSchema!));
                    }
                }

                return list;
            case AvroKind.Map:
                var map = new Dictionary<object, object?>();
                for (var count = data.ReadBlock(); count > 0; count = data.ReadBlock())
                {
                    for (; count > 0; count--)
                    {
                        var key = Encoding.UTF8.GetString(data.ReadString());
                        map[key] = Read(ref data, type.Parts[0], schema.ValueSchema!);
                    }
                }

                return map;
            case AvroKind.Union:
                return ReadBranch(ref data, type, schema);
            default:
                return ReadRecord(ref data, type, schema);
        }
    }

    private static Struct ReadRecord(ref AvroDecoder data, AvroType type, Schema schema)
    {
        if (type.Fields.Count == 0)
        {
            data.ReadNull();
        }

        var record = new Struct(schema);
        foreach (var field in type.Fields)
        {
            record[field.Name] = Read(ref data, field.Type, schema.Fields[field.Position].Schema);
        }

        return record;
    }

    private static Dictionary<object, object?> ReadPairs(ref AvroDecoder data, AvroType entry, Schema schema)
    {
        var map = new Dictionary<object, object?>();
        for (var count = data.ReadBlock(); count > 0; count = data.ReadBlock())
        {
            for (; count > 0; count--)
            {
                object? key = null;
                object? value = null;
                foreach (var field in entry.Fields)
                {
                    if (field.Name == AvroNames.Key)
                    {
                        key = Read(ref data, field.Type, schema.KeySchema!);
                    }
                    else
                    {
                        value = Read(ref data, field.Type, schema.ValueSchema!);
                    }
                }

                map[key ?? throw new DataException("A map has null for a key.")] = value;
            }
        }

        return map;
    }

    private static object? ReadBranch(ref AvroDecoder data, AvroType union, Schema schema)
    {
        var index = data.ReadBranch(union.Parts.Count);
        var branch = union.Parts[index];
        if (branch.Kind == AvroKind.Null || schema.Name != AvroNames.Union)
        {
            return Read(ref data, branch, schema);
        }

        // The struct has no field for null.
        var field = schema.Fields[union.Parts.Take(index).Count(one => one.Kind != AvroKind.Null)];
        return new Struct(schema) { [field.Name] = Read(ref data, branch, field.Schema) };
    }
}
