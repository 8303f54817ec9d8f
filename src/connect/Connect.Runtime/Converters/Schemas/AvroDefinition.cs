using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Writes one of Connect's schemas as an Avro schema, with the properties that Confluent's converter gives it.</summary>
internal sealed class AvroDefinition(bool isEnhanced, bool hasMetaData)
{
    private readonly Dictionary<string, Schema> _named = [];
    private readonly ArrayBufferWriter<byte> _text = new();
    private int _unnamed;
    private int _maps;

    /// <exception cref="DataException">Two structs have one name and different fields.</exception>
    public string Write(Schema schema)
    {
        using (var json = new Utf8JsonWriter(_text))
        {
            Write(json, schema);
        }

        return Encoding.UTF8.GetString(_text.WrittenSpan);
    }

    /// <summary>Writes a schema. In the union of an optional value, the type of the default comes first.</summary>
    private void Write(Utf8JsonWriter json, Schema schema)
    {
        if (schema.Name == AvroNames.Union)
        {
            json.WriteStartArray();
            if (schema.IsOptional)
            {
                json.WriteStringValue("null");
            }

            foreach (var branch in schema.Fields)
            {
                WriteType(json, branch.Schema);
            }

            json.WriteEndArray();
        }
        else if (!schema.IsOptional)
        {
            WriteType(json, schema);
        }
        else
        {
            json.WriteStartArray();
            if (schema.Default is null)
            {
                json.WriteStringValue("null");
            }

            WriteType(json, schema);
            if (schema.Default is not null)
            {
                json.WriteStringValue("null");
            }

            json.WriteEndArray();
        }
    }

    private bool IsEnum(Schema schema) => isEnhanced && schema.Parameters.ContainsKey(AvroNames.Enum);

    private void WriteType(Utf8JsonWriter json, Schema schema)
    {
        var isEnum = IsEnum(schema);
        string? name = null;
        if (schema.Type == SchemaType.Struct || isEnum)
        {
            name = (isEnum ? schema.Parameters[AvroNames.Enum] : schema.Name) ?? NextDefaultName();
            if (IsDefined(name, schema))
            {
                json.WriteStringValue(name);
                return;
            }
        }

        json.WriteStartObject();
        switch (schema.Type)
        {
            case SchemaType.Struct:
                json.WriteString("type", "record");
                json.WriteString("name", name);
                json.WriteStartArray("fields");
                foreach (var field in schema.Fields)
                {
                    WriteField(json, field.Name, field.Schema);
                }

                json.WriteEndArray();
                break;
            case SchemaType.String when isEnum:
                json.WriteString("type", "enum");
                json.WriteString("name", name);
                json.WriteStartArray("symbols");
                foreach (var (parameter, symbol) in schema.Parameters)
                {
                    if (parameter.StartsWith($"{AvroNames.Enum}.", StringComparison.Ordinal))
                    {
                        json.WriteStringValue(symbol);
                    }
                }

                json.WriteEndArray();
                break;
            case SchemaType.Array:
                json.WriteString("type", "array");
                json.WritePropertyName("items");
                Write(json, schema.ValueSchema ?? throw new DataException("An array's schema does not say of what."));
                break;
            case SchemaType.Map:
                WriteMap(json, schema);
                break;
            default:
                json.WriteString("type", schema.Type switch
                {
                    SchemaType.Int8 or SchemaType.Int16 or SchemaType.Int32 => "int",
                    SchemaType.Int64 => "long",
                    SchemaType.Float32 => "float",
                    SchemaType.Float64 => "double",
                    _ => schema.Type.ToString().ToLowerInvariant(),
                });
                break;
        }

        // Keep Confluent's order of properties: registries treat a schema with another order as a different schema.
        var isDecimal = schema.Name == LogicalTypes.Decimal && WriteDigits(json, schema);
        if (hasMetaData)
        {
            WriteMetaData(json, schema);
        }

        if (isDecimal || schema.Name is LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp)
        {
            json.WriteString(AvroNames.LogicalType, schema.Name switch
            {
                LogicalTypes.Date => AvroNames.DateType,
                LogicalTypes.Time => AvroNames.TimeMillis,
                LogicalTypes.Timestamp => AvroNames.TimestampMillis,
                _ => AvroNames.DecimalType,
            });
        }

        json.WriteEndObject();
    }

    private string NextDefaultName() =>
        $"{AvroNames.Space}.{AvroNames.Default}{(++_unnamed > 1 ? _unnamed.ToString(CultureInfo.InvariantCulture) : "")}";

    /// <summary>A type is defined at its first use, and referred to by name after that.</summary>
    private bool IsDefined(string name, Schema schema)
    {
        var bare = schema with { IsOptional = false, Default = null };
        return !_named.TryAdd(name, bare)
            && (_named[name].Equals(bare) ? true : throw new DataException($"Two different types have the name {name}."));
    }

    private void WriteField(Utf8JsonWriter json, string name, Schema schema)
    {
        json.WriteStartObject();
        json.WriteString("name", name);
        json.WritePropertyName("type");
        Write(json, schema);
        if (schema.Default is not null)
        {
            json.WritePropertyName("default");
            WriteDefault(json, schema, schema.Default);
        }
        else if (schema.IsOptional)
        {
            json.WriteNull("default");
        }

        json.WriteEndObject();
    }

    /// <summary>Avro maps have string keys. Other maps are written as lists of key-value records.</summary>
    private void WriteMap(Utf8JsonWriter json, Schema schema)
    {
        if (schema is not { KeySchema: { } key, ValueSchema: { } value })
        {
            throw new DataException("A map's schema does not say of what.");
        }

        if (key is { Type: SchemaType.String, IsOptional: false })
        {
            json.WriteString("type", "map");
            json.WritePropertyName("values");
            Write(json, value);
            return;
        }

        // Each map's entry record gets its own name, because key and value types may differ between maps.
        var name = schema.Name ?? $"{AvroNames.Space}.{AvroNames.MapEntry}{(++_maps > 1 ? _maps.ToString(CultureInfo.InvariantCulture) : "")}";
        json.WriteString("type", "array");
        json.WriteStartObject("items");
        json.WriteString("type", "record");
        json.WriteString("name", name);
        json.WriteStartArray("fields");
        WriteField(json, AvroNames.Key, key);
        WriteField(json, AvroNames.Value, value);
        json.WriteEndArray();
        if (schema.Name is not null || _maps > 1)
        {
            json.WriteString(AvroNames.ConnectInternalType, AvroNames.MapEntry);
        }

        json.WriteEndObject();
    }

    /// <returns>False if Avro cannot represent the decimal: its scale is negative or exceeds its precision.</returns>
    private static bool WriteDigits(Utf8JsonWriter json, Schema schema)
    {
        var scale = LogicalTypes.ScaleOf(schema);
        var precision = ConnectForm.PrecisionOf(schema);
        if (scale < 0 || scale > precision)
        {
            return false;
        }

        json.WriteNumber(AvroNames.Scale, scale);
        json.WriteNumber(AvroNames.Precision, precision);
        return true;
    }

    private void WriteMetaData(Utf8JsonWriter json, Schema schema)
    {
        if (schema.Doc is not null)
        {
            json.WriteString(AvroNames.ConnectDoc, schema.Doc);
        }

        if (schema.Version is { } version)
        {
            json.WriteNumber(AvroNames.ConnectVersion, version);
        }

        if (schema.Parameters.Count > 0)
        {
            json.WriteStartObject(AvroNames.ConnectParameters);
            foreach (var (name, value) in schema.Parameters)
            {
                json.WriteString(name, value);
            }

            json.WriteEndObject();
        }

        // Write no default into a named type: all fields of that type share its definition, and Confluent's converter would read null as this
        // default in the other fields.
        if (schema.Default is not null && schema.Type != SchemaType.Struct && !IsEnum(schema))
        {
            json.WritePropertyName(AvroNames.ConnectDefault);
            WriteDefault(json, schema, schema.Default);
        }

        if (schema.Name is not null)
        {
            json.WriteString(AvroNames.ConnectName, schema.Name);
        }

        if (schema.Type is SchemaType.Int8 or SchemaType.Int16)
        {
            json.WriteString(AvroNames.ConnectType, schema.Type.ToString().ToLowerInvariant());
        }
    }

    private static void WriteDefault(Utf8JsonWriter json, Schema schema, object? value)
    {
        switch (value is null ? null : LogicalValues.ToPhysical(schema, value))
        {
            case null:
                json.WriteNullValue();
                break;
            case string text:
                json.WriteStringValue(text);
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case byte[] bytes:
                json.WriteStringValue(Encoding.Latin1.GetString(bytes));
                break;
            case float or double:
                json.WriteRawValue(
                    JavaText.Of(value) is var number && char.IsAsciiDigit(number[^1])
                        ? number
                        : throw new DataException($"Avro has no default of {number}."));
                break;
            case Struct fields:
                json.WriteStartObject();
                for (var i = 0; i < fields.Schema.Fields.Count; i++)
                {
                    json.WritePropertyName(fields.Schema.Fields[i].Name);
                    WriteDefault(json, fields.Schema.Fields[i].Schema, fields[i]);
                }

                json.WriteEndObject();
                break;
            case IReadOnlyDictionary<object, object?> map when schema.KeySchema is { Type: SchemaType.String, IsOptional: false }:
                json.WriteStartObject();
                foreach (var (key, one) in map)
                {
                    json.WritePropertyName((string)key);
                    WriteDefault(json, schema.ValueSchema!, one);
                }

                json.WriteEndObject();
                break;
            case IReadOnlyDictionary<object, object?> map:
                json.WriteStartArray();
                foreach (var (key, one) in map)
                {
                    json.WriteStartObject();
                    json.WritePropertyName(AvroNames.Key);
                    WriteDefault(json, schema.KeySchema!, key);
                    json.WritePropertyName(AvroNames.Value);
                    WriteDefault(json, schema.ValueSchema!, one);
                    json.WriteEndObject();
                }

                json.WriteEndArray();
                break;
            case IReadOnlyList<object?> list:
                json.WriteStartArray();
                foreach (var one in list)
                {
                    WriteDefault(json, schema.ValueSchema!, one);
                }

                json.WriteEndArray();
                break;
            case var whole:
                json.WriteNumberValue(Convert.ToInt64(whole, CultureInfo.InvariantCulture));
                break;
        }
    }
}
