using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connectors.Files;

/// <summary>Converts JSON to the values of records.</summary>
/// <param name="rounded">Null if the user has chosen the types.</param>
internal sealed class JsonData(DateNotations dates, RoundedNumbers? rounded = null)
{
    private const int MaxExampleLength = 100;

    /// <summary>Keeps a time within the range of <see cref="DateTime"/>, which begins 1969 years before 1970.</summary>
    private const long MaxEpochMilliseconds = 62_000_000_000_000;

    /// <summary>The fields of the schema that some object had.</summary>
    private readonly HashSet<Field> _presentFields = new(ReferenceEqualityComparer.Instance);

    /// <summary>
    /// For each field that no object has had so far: a JSON property that the schema lacks, and that may be this field
    /// under another name.
    /// </summary>
    private readonly Dictionary<Field, string> _unreadProperties = new(ReferenceEqualityComparer.Instance);

    /// <summary>A notice about fields that may have another name in the file, as far as it has been read.</summary>
    public IEnumerable<string> GetWarnings()
    {
        var missing = _unreadProperties.Where(pair => !_presentFields.Contains(pair.Key)).ToList();
        if (missing.Count > 0)
        {
            var fields = FieldNames.List([.. missing.Select(pair => pair.Key.Name)]);
            var properties = FieldNames.List([.. missing.Select(pair => pair.Value).Distinct()]);
            yield return $"No object has {fields}, so no record has a value there, and {properties} is not read. "
                + $"Use the same names in the file and in {SchemaConfig.Value}.";
        }
    }

    /// <summary>Reads a value without a schema, as dictionaries, lists, strings, numbers and booleans.</summary>
    public static object? ReadSchemaless(JsonElement json, RoundedNumbers rounded) => json.ValueKind switch
    {
        JsonValueKind.Object => ReadMap(json, member => ReadSchemaless(member, rounded)),
        JsonValueKind.Array => json.EnumerateArray().Select(item => ReadSchemaless(item, rounded)).ToList(),
        JsonValueKind.String => json.GetString(),
        JsonValueKind.Number when json.TryGetInt64(out var whole) => whole,
        JsonValueKind.Number => ReadWideOrFractionalNumber(json, rounded),
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        _ => null,
    };

    /// <param name="place">What error messages call the value.</param>
    /// <exception cref="DataException">The value is of another type.</exception>
    public object? Read(Schema schema, JsonElement json, string place)
    {
        if (json.ValueKind == JsonValueKind.Null)
        {
            if (!schema.IsOptional && schema.Default is null)
            {
                throw new DataException($"{place} is null, and {SchemaConfig.Value} requires a value.");
            }

            return null;
        }

        return (schema.Name, schema.Type, json.ValueKind) switch
        {
            (LogicalTypes.Timestamp, _, _) => ReadTime(),
            (LogicalTypes.Date, _, _) => DateOnly.FromDateTime(ReadTime()),
            (LogicalTypes.Time, _, JsonValueKind.String) => ReadTimeOfDay(),
            (LogicalTypes.Decimal, _, _) => ReadDecimal(),
            (_, SchemaType.String, JsonValueKind.String) => json.GetString(),
            (_, SchemaType.String, _) => ToCompactJson(json),
            (_, SchemaType.Boolean, JsonValueKind.True or JsonValueKind.False) => json.GetBoolean(),
            (_, SchemaType.Int8, _) => checked((sbyte)ReadInteger(sbyte.MinValue, sbyte.MaxValue)),
            (_, SchemaType.Int16, _) => checked((short)ReadInteger(short.MinValue, short.MaxValue)),
            (_, SchemaType.Int32, _) => checked((int)ReadInteger(int.MinValue, int.MaxValue)),
            (_, SchemaType.Int64, _) => ReadInteger(long.MinValue, long.MaxValue),
            (_, SchemaType.Float32, _) => (float)EnsureInRange((float)ReadNumber()),
            (_, SchemaType.Float64, _) =>
                rounded?.Check(json, EnsureInRange(ReadNumber())) ?? EnsureInRange(ReadNumber()),
            (_, SchemaType.Bytes, JsonValueKind.String) when json.TryGetBytesFromBase64(out var bytes) => bytes,
            (_, SchemaType.Array, JsonValueKind.Array) =>
                json.EnumerateArray().Select(item => Read(schema.ValueSchema!, item, place)).ToList(),
            (_, SchemaType.Map, JsonValueKind.Object) => ReadMap(json, item => Read(schema.ValueSchema!, item, place)),
            (_, SchemaType.Struct, JsonValueKind.Object) => ReadStruct(schema, json, place),
            _ => throw CreateMismatchError(),
        };

        TimeOnly ReadTimeOfDay()
        {
            if (!TimesOfDay.TryParse(json.GetString(), out var time))
            {
                throw CreateMismatchError();
            }

            return time;
        }

        BigDecimal ReadDecimal()
        {
            if (!BigDecimal.TryParse(json.ToString(), out var number))
            {
                throw CreateMismatchError();
            }

            return number.WithScale(LogicalTypes.ScaleOf(schema));
        }

        DateTime ReadTime()
        {
            if (json.ValueKind == JsonValueKind.String)
            {
                return ParseTime(Encoding.UTF8.GetBytes(json.GetString()!));
            }

            if (json.ValueKind == JsonValueKind.Number
                && json.TryGetInt64(out var milliseconds)
                && milliseconds is > -MaxEpochMilliseconds and < MaxEpochMilliseconds)
            {
                return DateTime.UnixEpoch.AddMilliseconds(milliseconds);
            }

            throw CreateMismatchError();
        }

        DateTime ParseTime(byte[] text)
        {
            if (!dates.TryParse(null, text, out var time))
            {
                throw CreateMismatchError(dates.ExplainFailure(text));
            }

            return time;
        }

        long ReadInteger(long min, long max)
        {
            if (!long.TryParse(
                json.ToString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
                || number < min
                || number > max)
            {
                throw CreateMismatchError();
            }

            return number;
        }

        double ReadNumber()
        {
            if (json.ValueKind is not (JsonValueKind.Number or JsonValueKind.String)
                || !double.TryParse(json.ToString(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
            {
                throw CreateMismatchError();
            }

            return number;
        }

        // A number beyond the range of its type is parsed as infinity, and is refused. The text "Infinity" has no
        // digits, and is accepted.
        double EnsureInRange(double number)
        {
            if (double.IsInfinity(number) && json.ToString().Any(char.IsAsciiDigit))
            {
                throw CreateMismatchError();
            }

            return number;
        }

        DataException CreateMismatchError(string? reason = null)
        {
            var text = json.GetRawText();
            reason ??= $"which is no {TypeNames.Of(schema)}. {SchemaConfig.Value} decides about types.";
            var excerpt = text.Length > MaxExampleLength ? $"{text[..MaxExampleLength]}…" : text;
            return new DataException($"{place} is {excerpt}, {reason}");
        }
    }

    /// <summary>The JSON on one line.</summary>
    public static string ToCompactJson(JsonElement json)
    {
        using var text = new MemoryStream();
        using (var writer =
            new Utf8JsonWriter(
                text,
                new JsonWriterOptions
                {
                    Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
                }))
        {
            json.WriteTo(writer);
        }

        return Encoding.UTF8.GetString(text.GetBuffer(), 0, (int)text.Length);
    }

    private static object ReadWideOrFractionalNumber(JsonElement json, RoundedNumbers rounded)
    {
        // A whole number beyond 64 bits is usually an id. It becomes a string, so that it keeps its digits.
        var text = json.GetRawText();
        if (!text.AsSpan().ContainsAny('.', 'e', 'E'))
        {
            return text;
        }

        return rounded.Check(json, json.GetDouble());
    }

    private static Dictionary<object, object?> ReadMap(JsonElement json, Func<JsonElement, object?> read)
    {
        var map = new Dictionary<object, object?>();
        foreach (var field in json.EnumerateObject())
        {
            map[field.Name] = read(field.Value);
        }

        return map;
    }

    private Struct ReadStruct(Schema schema, JsonElement json, string place)
    {
        var value = new Struct(schema);
        foreach (var field in schema.Fields)
        {
            if (json.TryGetProperty(field.Name, out var inner))
            {
                _presentFields.Add(field);
                if (Read(field.Schema, inner, $"'{field.Name}'") is { } fieldValue)
                {
                    value[field.Name] = fieldValue;
                }
            }
            else if (!field.Schema.IsOptional && field.Schema.Default is null)
            {
                throw new DataException($"{place} has no field '{field.Name}', which {SchemaConfig.Value} requires.");
            }
            else if (!_presentFields.Contains(field) && !_unreadProperties.ContainsKey(field))
            {
                var unread = json.EnumerateObject()
                    .Select(property => property.Name)
                    .Where(name => schema.FieldOf(name) is null);
                if (unread.MaxBy(name => FieldNames.AreAlike(name, field.Name)) is { } likeliest)
                {
                    _unreadProperties[field] = likeliest;
                }
            }
        }

        return value;
    }
}
