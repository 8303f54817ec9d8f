using System.Text.Json;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Formats;

/// <summary>
/// Writes a Connect schema as an Avro schema, with the names that Confluent's converter uses. An instance writes one
/// schema.
/// </summary>
/// <remarks>
/// Subclasses decide on names, defaults and the order of properties: registries and stored objects depend on their
/// exact text.
/// </remarks>
internal abstract class AvroSchemaWriter
{
    private readonly Dictionary<string, Schema> _declaredTypes = [];
    private int _unnamedStructCount;

    /// <summary>How many names <see cref="NextMapEntryName"/> has returned.</summary>
    protected int MapEntryCount { get; private set; }

    /// <exception cref="DataException">
    /// Avro cannot represent the schema, for example because two different structs share a name.
    /// </exception>
    public string Write(Schema schema) => JsonWriting.ToText(json => Write(json, schema));

    /// <summary>Avro maps have string keys. Other maps are written as arrays of key-value records.</summary>
    protected static bool IsAvroMap(Schema schema) =>
        schema.KeySchema is { Type: SchemaType.String, IsOptional: false };

    protected static string GetPrimitiveTypeName(SchemaType type) => type switch
    {
        SchemaType.Int8 or SchemaType.Int16 or SchemaType.Int32 => "int",
        SchemaType.Int64 => "long",
        SchemaType.Float32 => "float",
        SchemaType.Float64 => "double",
        _ => type.ToString().ToLowerInvariant(),
    };

    /// <summary>Marks a date, a time or a timestamp. Writes nothing for other types.</summary>
    protected static void WriteTemporalType(Utf8JsonWriter json, Schema schema)
    {
        var logicalType = schema.Name switch
        {
            LogicalTypes.Date => AvroNames.DateType,
            LogicalTypes.Time => AvroNames.TimeMillis,
            LogicalTypes.Timestamp => AvroNames.TimestampMillis,
            _ => null,
        };
        json.WriteUnlessNull(AvroNames.LogicalType, logicalType);
    }

    /// <returns>The full name of the record or enum; null for other types.</returns>
    protected abstract string? NameOf(Schema schema);

    /// <summary>
    /// Writes the properties that follow a type's definition: its logical type and Connect's metadata.
    /// </summary>
    protected abstract void WriteProperties(Utf8JsonWriter json, Schema schema);

    /// <summary>
    /// Defines the key-value record of a map. Each map gets its own record, because key and value types may differ
    /// between maps.
    /// </summary>
    protected abstract void WriteMapEntry(Utf8JsonWriter json, Schema map, Field[] fields);

    /// <summary>Writes a type, in a union with null if it is optional.</summary>
    protected virtual void Write(Utf8JsonWriter json, Schema schema)
    {
        if (!schema.IsOptional)
        {
            WriteType(json, schema);
            return;
        }

        json.WriteStartArray();
        json.WriteStringValue("null");
        WriteType(json, schema);
        json.WriteEndArray();
    }

    /// <summary>A named type is defined at its first use, and referred to by name after that.</summary>
    protected virtual void WriteType(Utf8JsonWriter json, Schema schema)
    {
        var name = NameOf(schema);
        if (name is not null && !TryDeclare(name, schema))
        {
            json.WriteStringValue(name);
            return;
        }

        json.WriteStartObject();
        WriteDefinition(json, schema, name);
        WriteProperties(json, schema);
        json.WriteEndObject();
    }

    protected virtual void WriteDefinition(Utf8JsonWriter json, Schema schema, string? name)
    {
        switch (schema.Type)
        {
            case SchemaType.Struct:
                WriteRecord(json, name!, schema.Fields);
                break;
            case SchemaType.Array:
                json.WriteString("type", "array");
                json.WritePropertyName("items");
                Write(json, schema.ValueSchema ?? throw new DataException("An array's schema does not say of what."));
                break;
            case SchemaType.Map when schema.KeySchema is null || schema.ValueSchema is null:
                throw new DataException("A map's schema does not say of what.");
            case SchemaType.Map when IsAvroMap(schema):
                json.WriteString("type", "map");
                json.WritePropertyName("values");
                Write(json, schema.ValueSchema);
                break;
            case SchemaType.Map:
                json.WriteString("type", "array");
                json.WriteStartObject("items");
                WriteMapEntry(
                    json,
                    schema,
                    [new Field(AvroNames.Key, schema.KeySchema), new Field(AvroNames.Value, schema.ValueSchema)]);
                json.WriteEndObject();
                break;
            default:
                json.WriteString("type", GetPrimitiveTypeName(schema.Type));
                break;
        }
    }

    protected void WriteRecord(Utf8JsonWriter json, string name, IReadOnlyList<Field> fields)
    {
        json.WriteString("type", "record");
        json.WriteString("name", name);
        json.WriteStartArray("fields");
        foreach (var field in fields)
        {
            json.WriteStartObject();
            json.WriteString("name", FieldNameOf(field));
            json.WritePropertyName("type");
            Write(json, field.Schema);
            WriteFieldDefault(json, field.Schema);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    protected virtual string FieldNameOf(Field field) => field.Name;

    protected virtual void WriteFieldDefault(Utf8JsonWriter json, Schema schema)
    {
        if (schema.IsOptional)
        {
            json.WriteNull("default");
        }
    }

    protected static void WriteVersionAndParameters(Utf8JsonWriter json, Schema schema)
    {
        json.WriteUnlessNull(AvroNames.ConnectVersion, schema.Version);
        json.WriteUnlessEmpty(AvroNames.ConnectParameters, schema.Parameters);
    }

    protected static void WriteConnectNameAndType(Utf8JsonWriter json, Schema schema)
    {
        json.WriteUnlessNull(AvroNames.ConnectName, schema.Name);
        if (schema.Type is SchemaType.Int8 or SchemaType.Int16)
        {
            json.WriteString(AvroNames.ConnectType, schema.Type.ToString().ToLowerInvariant());
        }
    }

    protected string NextStructName() => FormatNumberedName(AvroNames.Default, ++_unnamedStructCount);

    protected string NextMapEntryName() => FormatNumberedName(AvroNames.MapEntry, ++MapEntryCount);

    private static string FormatNumberedName(string name, int number) =>
        number > 1 ? $"{AvroNames.Namespace}.{name}{number}" : $"{AvroNames.Namespace}.{name}";

    /// <returns>False if the same type has been declared with this name.</returns>
    private bool TryDeclare(string name, Schema schema)
    {
        var requiredSchema = schema with { IsOptional = false, Default = null };
        if (_declaredTypes.TryAdd(name, requiredSchema))
        {
            return true;
        }

        if (!_declaredTypes[name].Equals(requiredSchema))
        {
            throw new DataException($"Two different types have the name {name}.");
        }

        return false;
    }
}
