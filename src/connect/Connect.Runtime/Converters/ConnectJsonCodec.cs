using System.Text.Json;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Converts values of Connect's data model to and from JSON.</summary>
/// <param name="isDecimalNumber">Whether decimals are written as numbers, and not as their bytes in Base64.</param>
/// <param name="replaceNull">Whether a field's default is used in place of null.</param>
/// <param name="isConfluent">
/// Whether to use the format of Confluent's converter instead of Kafka's. Confluent's format supports <c>oneOf</c>
/// unions. When a map is written as an array, its entries are objects instead of two-element arrays.
/// </param>
internal sealed class ConnectJsonCodec(bool isDecimalNumber, bool replaceNull, bool isConfluent = false)
{
    /// <summary>How much of a value an error message quotes.</summary>
    private const int MaxQuotedLength = 100;

    private const string WholeValue = "the value";

    public ValueChanges? Changes { get; init; }

    /// <exception cref="DataException">The value does not fit its schema.</exception>
    public void Write(Utf8JsonWriter json, Schema? schema, object? value)
    {
        if (value is null && schema?.Default is { } defaultValue && replaceNull)
        {
            value = defaultValue;
        }

        if (value is null)
        {
            if (schema is { IsOptional: false })
            {
                throw new DataException("A value is null, and its schema is neither optional nor has a default.");
            }

            json.WriteNullValue();
            return;
        }

        if (schema?.Name == LogicalTypes.Decimal && isDecimalNumber && value is BigDecimal number)
        {
            json.WriteRawValue(number.WithScale(LogicalTypes.ScaleOf(schema)).ToString(), skipInputValidation: true);
            return;
        }

        var physicalValue = schema is null ? value : LogicalValues.ToPhysical(schema, value);
        WritePhysical(json, schema, physicalValue);
    }

    /// <param name="json">Null where a struct has no such member.</param>
    /// <exception cref="DataException">The JSON does not fit the schema.</exception>
    public object? Read(Schema? schema, JsonElement? json) => ReadAndReportChange(schema, json, WholeValue);

    private object? ReadAndReportChange(Schema? schema, JsonElement? json, string field)
    {
        var value = ReadValue(schema, json);
        if (json is { ValueKind: JsonValueKind.Null } && value is not null)
        {
            ReportDefaultForNull(field);
        }
        else if (json is { ValueKind: JsonValueKind.Number } text
            && value is double number
            && DoubleDigits.IsRounded(text, number))
        {
            Changes?.ReportRoundedNumber(field);
        }

        return value;
    }

    private void ReportDefaultForNull(string field) => Changes?.ReportDefaultForNull(
        field, isConfluent ? "Remove the default." : "Give the converter replace.null.with.default=false.");

    private object? ReadValue(Schema? schema, JsonElement? json)
    {
        if (json is not { ValueKind: not JsonValueKind.Null } value)
        {
            return schema switch
            {
                { Default: { } defaultValue } when replaceNull => defaultValue,
                null or { IsOptional: true } => null,
                _ => throw new DataException(
                    $"A value of type {schema.Type.ToString().ToUpperInvariant()} is null, and its schema is not optional."),
            };
        }

        if (schema is null)
        {
            return ReadSchemaless(value);
        }

        if (schema.Name == LogicalTypes.Decimal && value.ValueKind == JsonValueKind.Number)
        {
            return ReadDecimal(value);
        }

        return LogicalValues.ToLogical(schema, ReadPhysical(schema, value));
    }

    private static DataException CreateTypeMismatchError(Schema schema, JsonElement value) =>
        new($"Expected a value of type {schema}, but found {value.ValueKind}: {TruncateForMessage(value.GetRawText())}");

    private static string TruncateForMessage(string text) =>
        text.Length > MaxQuotedLength ? $"{text[..MaxQuotedLength]}…" : text;

    private static BigDecimal ReadDecimal(JsonElement value)
    {
        if (!BigDecimal.TryParse(value.GetRawText(), out var number))
        {
            throw new DataException(
                $"{TruncateForMessage(value.GetRawText())} has too many digits for a decimal number.");
        }

        return number;
    }

    private bool CanReadAs(Schema schema, JsonElement json) => (schema.Type, json.ValueKind) switch
    {
        (SchemaType.Int8 or SchemaType.Int16 or SchemaType.Int32 or SchemaType.Int64, JsonValueKind.Number) =>
            json.TryGetInt64(out _),
        (SchemaType.Float32 or SchemaType.Float64, JsonValueKind.Number) => true,
        (SchemaType.Boolean, JsonValueKind.True or JsonValueKind.False) => true,
        (SchemaType.String, JsonValueKind.String) =>
            !schema.Parameters.ContainsKey(JsonSchemaNames.Enum)
                || schema.Parameters.ContainsKey($"{JsonSchemaNames.Enum}.{json.GetString()}"),
        (SchemaType.Bytes, JsonValueKind.String) => json.TryGetBytesFromBase64(out _),
        (SchemaType.Bytes, JsonValueKind.Number) => schema.Name == LogicalTypes.Decimal,
        (SchemaType.Array, JsonValueKind.Array) => true,
        (SchemaType.Map, JsonValueKind.Object) => IsWrittenAsObject(schema),
        (SchemaType.Map, JsonValueKind.Array) => !IsWrittenAsObject(schema),
        (SchemaType.Struct, JsonValueKind.Object) =>
            json.EnumerateObject().All(member => schema.IndexOf(member.Name) >= 0),
        _ => false,
    };

    private bool IsWrittenAsObject(Schema map) =>
        map.KeySchema is { Type: SchemaType.String } key && !(isConfluent && key.IsOptional);

    private bool IsOneOf(Schema? schema) => isConfluent && schema?.Name == JsonSchemaNames.OneOf;

    private void WritePhysical(Utf8JsonWriter json, Schema? schema, object value)
    {
        switch (schema?.Type, value)
        {
            case (null or SchemaType.Int8, sbyte number):
                json.WriteNumberValue(number);
                break;
            case (null or SchemaType.Int16, short number):
                json.WriteNumberValue(number);
                break;
            case (null or SchemaType.Int32, int number):
                json.WriteNumberValue(number);
                break;
            case (null or SchemaType.Int64, long number):
                json.WriteNumberValue(number);
                break;
            case (null or SchemaType.Float32, float number) when float.IsFinite(number):
                json.WriteRawValue(JavaText.Of(number), skipInputValidation: true);
                break;
            case (null or SchemaType.Float64, double number) when double.IsFinite(number):
                json.WriteRawValue(JavaText.Of(number), skipInputValidation: true);
                break;
            case (null or SchemaType.Float32, float):
            case (null or SchemaType.Float64, double):
                json.WriteStringValue(JavaText.Of(value));
                break;
            case (null or SchemaType.Boolean, bool flag):
                json.WriteBooleanValue(flag);
                break;
            case (null or SchemaType.String, string text):
                json.WriteStringValue(text);
                break;
            case (null or SchemaType.Bytes, byte[] bytes):
                json.WriteBase64StringValue(bytes);
                break;
            case (SchemaType.Struct, Struct choice) when IsOneOf(schema):
                var chosen = choice.Schema.Fields.FirstOrDefault(field => choice[field.Name] is not null)
                    ?? throw new DataException("None of the alternatives has a value.");
                Write(json, chosen.Schema, choice[chosen.Name]);
                break;
            case (null or SchemaType.Struct, Struct fields):
                WriteStruct(json, schema, fields);
                break;
            case (null or SchemaType.Map, IReadOnlyDictionary<object, object?> map):
                WriteMap(json, schema, map);
                break;
            case (null or SchemaType.Array, IReadOnlyList<object?> list):
                json.WriteStartArray();
                foreach (var item in list)
                {
                    Write(json, schema?.ValueSchema, item);
                }

                json.WriteEndArray();
                break;
            case (null, _):
                throw new DataException($"No schema type fits a {value.GetType().Name}.");
            default:
                throw new DataException($"Invalid type for {schema}: {value.GetType().Name}");
        }
    }

    private static bool AreEqualIgnoringOptional(Schema left, Schema right) =>
        left.Equals(right) || left.Optional().Equals(right.Optional());

    private void WriteStruct(Utf8JsonWriter json, Schema? schema, Struct fields)
    {
        if (!isConfluent && schema is not null && !AreEqualIgnoringOptional(schema, fields.Schema))
        {
            throw new DataException("Mismatching schema.");
        }

        json.WriteStartObject();
        for (var i = 0; i < fields.Schema.Fields.Count; i++)
        {
            var field = fields.Schema.Fields[i];
            json.WritePropertyName(field.Name);
            if (replaceNull && ValueChanges.IsNullWithDefault(fields, field))
            {
                ReportDefaultForNull(field.Name);
            }

            var value = replaceNull ? fields[i] : fields.WithoutDefault(field.Name);
            Write(json, field.Schema, value);
        }

        json.WriteEndObject();
    }

    /// <summary>A map with non-string keys is written as a list of pairs.</summary>
    private void WriteMap(Utf8JsonWriter json, Schema? schema, IReadOnlyDictionary<object, object?> map)
    {
        var isObject = schema is null ? map.Keys.All(key => key is string) : IsWrittenAsObject(schema);
        if (isObject)
        {
            json.WriteStartObject();
            foreach (var (key, value) in map)
            {
                if (key is not string name)
                {
                    throw new DataException($"Invalid type for a key of {schema}: {key.GetType().Name}");
                }

                json.WritePropertyName(name);
                Write(json, schema?.ValueSchema, value);
            }

            json.WriteEndObject();
            return;
        }

        json.WriteStartArray();
        foreach (var (key, value) in map)
        {
            if (isConfluent)
            {
                json.WriteStartObject();
                json.WritePropertyName(JsonSchemaNames.Key);
                Write(json, schema?.KeySchema, key);
                json.WritePropertyName(JsonSchemaNames.Value);
                Write(json, schema?.ValueSchema, value);
                json.WriteEndObject();
                continue;
            }

            json.WriteStartArray();
            Write(json, schema?.KeySchema, key);
            Write(json, schema?.ValueSchema, value);
            json.WriteEndArray();
        }

        json.WriteEndArray();
    }

    private object? ReadSchemaless(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        JsonValueKind.String => value.GetString(),
        JsonValueKind.Number when value.GetRawText().AsSpan().IndexOfAny('.', 'e', 'E') >= 0 => value.GetDouble(),
        JsonValueKind.Number when value.TryGetInt64(out var number) => number,
        JsonValueKind.Number =>
            throw new DataException($"The number {TruncateForMessage(value.GetRawText())} is too large for int64."),
        JsonValueKind.Array => ReadList(schema: null, value),
        JsonValueKind.Object => ReadObject(schema: null, value),
        _ => throw new DataException($"There is no value in {value.ValueKind}."),
    };

    private object ReadPhysical(Schema schema, JsonElement value)
    {
        switch (schema.Type, value.ValueKind)
        {
            case (SchemaType.Boolean, JsonValueKind.True or JsonValueKind.False):
                return value.GetBoolean();
            case (SchemaType.Int8, JsonValueKind.Number) when FindInteger(value) is >= sbyte.MinValue
                and <= sbyte.MaxValue and var number:
                return (sbyte)number;
            case (SchemaType.Int16, JsonValueKind.Number) when FindInteger(value) is >= short.MinValue
                and <= short.MaxValue and var number:
                return (short)number;
            case (SchemaType.Int32, JsonValueKind.Number) when FindInteger(value) is >= int.MinValue
                and <= int.MaxValue and var number:
                return (int)number;
            case (SchemaType.Int64, JsonValueKind.Number) when FindInteger(value) is { } number:
                return number;
            case (SchemaType.Float32, JsonValueKind.Number):
                return value.GetSingle();
            case (SchemaType.Float64, JsonValueKind.Number):
                return value.GetDouble();
            case (SchemaType.Float32, JsonValueKind.String) when ParseNonFinite(value) is { } number:
                return (float)number;
            case (SchemaType.Float64, JsonValueKind.String) when ParseNonFinite(value) is { } number:
                return number;
            case (SchemaType.String, JsonValueKind.String):
                return value.GetString()!;
            case (SchemaType.Bytes, JsonValueKind.String) when value.TryGetBytesFromBase64(out var bytes):
                return bytes;
            case (SchemaType.Array, JsonValueKind.Array):
                return ReadList(schema.ValueSchema, value);
            case (SchemaType.Map, JsonValueKind.Object) when schema.KeySchema?.Type == SchemaType.String:
                return ReadObject(schema.ValueSchema, value);
            case (SchemaType.Map, JsonValueKind.Array) when !IsWrittenAsObject(schema):
                return ReadPairs(schema, value);
            case (SchemaType.Struct, _) when IsOneOf(schema):
                return ReadOneOf(schema, value);
            case (SchemaType.Struct, JsonValueKind.Object):
                var fields = new Struct(schema);
                foreach (var field in schema.Fields)
                {
                    fields[field.Name] = ReadField(field, FindMember(value, field.Name));
                }

                return fields;
            default:
                throw CreateTypeMismatchError(schema, value);
        }
    }

    /// <summary>
    /// An integer in any notation, such as 2.0 or 2e3. Null for a fraction, which Kafka's converter would silently cut
    /// off.
    /// </summary>
    private static long? FindInteger(JsonElement value) =>
        JsonValues.TryGetInteger(value, out var number) ? number : null;

    private static double? ParseNonFinite(JsonElement value) => value.GetString() switch
    {
        "NaN" => double.NaN,
        "Infinity" => double.PositiveInfinity,
        "-Infinity" => double.NegativeInfinity,
        _ => null,
    };

    private static JsonElement? FindMember(JsonElement json, string name) =>
        json.TryGetProperty(name, out var member) ? member : null;

    private Struct ReadOneOf(Schema schema, JsonElement value)
    {
        if (schema.Fields.FirstOrDefault(field => CanReadAs(field.Schema, value)) is not { } chosen)
        {
            throw new DataException($"{value} is none of the alternatives.");
        }

        return new Struct(schema) { [chosen.Name] = Read(chosen.Schema, value) };
    }

    private object? ReadField(Field field, JsonElement? json)
    {
        try
        {
            return ReadAndReportChange(field.Schema, json, field.Name);
        }
        catch (DataException e) when (isConfluent && e.InnerException is null)
        {
            throw new DataException($"{field.Name}: {e.Message}");
        }
    }

    private List<object?> ReadList(Schema? schema, JsonElement value)
    {
        var list = new List<object?>(value.GetArrayLength());
        foreach (var item in value.EnumerateArray())
        {
            list.Add(Read(schema, item));
        }

        return list;
    }

    private Dictionary<object, object?> ReadObject(Schema? schema, JsonElement value)
    {
        var map = new Dictionary<object, object?>();
        foreach (var member in value.EnumerateObject())
        {
            var name = member.Name;
            map[name] = ReadAndReportChange(schema, member.Value, name);
        }

        return map;
    }

    private Dictionary<object, object?> ReadPairs(Schema schema, JsonElement value)
    {
        var map = new Dictionary<object, object?>();
        foreach (var pair in value.EnumerateArray())
        {
            var (keyJson, valueJson) = SplitMapEntry(pair);
            var key = Read(schema.KeySchema, keyJson) ?? throw new DataException("A map has null for a key.");
            map[key] = Read(schema.ValueSchema, valueJson);
        }

        return map;
    }

    private (JsonElement Key, JsonElement? Value) SplitMapEntry(JsonElement entry)
    {
        if (isConfluent)
        {
            if (entry.ValueKind != JsonValueKind.Object || FindMember(entry, JsonSchemaNames.Key) is not { } key)
            {
                throw new DataException(
                    $"A map's entry has to be an object with '{JsonSchemaNames.Key}' and '{JsonSchemaNames.Value}'.");
            }

            return (key, FindMember(entry, JsonSchemaNames.Value));
        }

        if (entry.ValueKind != JsonValueKind.Array || entry.GetArrayLength() != 2)
        {
            throw new DataException(
                $"A map's entry has to be a list of a key and a value, and not {TruncateForMessage(entry.GetRawText())}");
        }

        return (entry[0], entry[1]);
    }
}
