using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>
/// Reads and writes SQL values as JSON. A double is written with a decimal point, and a decimal keeps trailing zeros.
/// </summary>
internal static class SqlJsonCodec
{
    /// <summary>A <see cref="decimal"/> holds any number of this many digits.</summary>
    private const int MaxDecimalDigits = 28;

    /// <param name="padsDecimals">
    /// Whether to pad a decimal to its type's scale with trailing zeros that <see cref="decimal"/> cannot store. Record
    /// values need the padding, because Connect's converters infer the scale from the text. Keys must not be padded, so
    /// that their bytes match those of the keys in existing topics.
    /// </param>
    public static void Write(Utf8JsonWriter writer, object? value, SqlType type, bool padsDecimals = false)
    {
        switch (value)
        {
            case null:
                writer.WriteNullValue();
                break;
            case bool flag:
                writer.WriteBooleanValue(flag);
                break;
            case int number:
                writer.WriteNumberValue(number);
                break;
            case long number:
                writer.WriteNumberValue(number);
                break;
            case double number:
                WriteDouble(writer, number);
                break;
            case float number when float.IsFinite(number):
                writer.WriteRawValue(FormatFloat(number), skipInputValidation: true);
                break;
            case float number:
                writer.WriteStringValue(FormatFloat(number));
                break;
            case decimal number when padsDecimals && type is DecimalType digits && number.Scale < digits.Scale:
                writer.WriteRawValue(Decimals.Format(value, digits.Scale), skipInputValidation: true);
                break;
            case decimal number:
                writer.WriteNumberValue(number);
                break;
            case WideDecimal:
                writer.WriteRawValue(Values.TextOf(value, type), skipInputValidation: true);
                break;
            case string text:
                writer.WriteStringValue(text);
                break;
            case byte[] bytes:
                writer.WriteBase64StringValue(bytes);
                break;
            case IDictionary<object, object?> map when type is MapType mapType:
                writer.WriteStartObject();
                foreach (var (key, item) in map)
                {
                    writer.WritePropertyName(Values.TextOf(key, mapType.Key));
                    Write(writer, item, mapType.Value, padsDecimals);
                }

                writer.WriteEndObject();
                break;
            case object?[] fields when type is StructType structType:
                writer.WriteStartObject();
                for (var i = 0; i < structType.Fields.Count; i++)
                {
                    writer.WritePropertyName(structType.Fields[i].Name);
                    Write(writer, fields[i], structType.Fields[i].Type, padsDecimals);
                }

                writer.WriteEndObject();
                break;
            case IList items when type is ArrayType arrayType:
                writer.WriteStartArray();
                foreach (var item in items)
                {
                    Write(writer, item, arrayType.Item, padsDecimals);
                }

                writer.WriteEndArray();
                break;
            default:
                throw new InvalidOperationException($"A {value.GetType().Name} is no value of {type}.");
        }
    }

    /// <summary>Writes a double as Java does, always with a decimal point.</summary>
    private static void WriteDouble(Utf8JsonWriter writer, double number)
    {
        Span<byte> digits = stackalloc byte[32];
        var length = TryFormatWithoutExponent(number, digits);
        if (length > 0)
        {
            writer.WriteRawValue(digits[..length], skipInputValidation: true);
        }
        else if (double.IsFinite(number))
        {
            writer.WriteRawValue(Values.TextOf(number), skipInputValidation: true);
        }
        else
        {
            writer.WriteStringValue(Values.TextOf(number));
        }
    }

    /// <param name="digits">At least 32 bytes.</param>
    /// <returns>The number of bytes written; 0 for zero, and for numbers that are not plain digits.</returns>
    public static int TryFormatWithoutExponent(double number, Span<byte> digits)
    {
        var needsNoExponent = Math.Abs(number) is >= 1e-3 and < 1e7;
        if (!needsNoExponent || !number.TryFormat(digits, out var length, "R", CultureInfo.InvariantCulture))
        {
            return 0;
        }

        if (digits[..length].Contains((byte)'.'))
        {
            return length;
        }

        ".0"u8.CopyTo(digits[length..]);
        return length + 2;
    }

    /// <summary>Formats a float with the fewest digits that distinguish it from other floats.</summary>
    public static string FormatFloat(float number) =>
        Values.TextOf(double.Parse(number.ToString("R", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture));

    /// <summary>
    /// Whether the value is a single token that is sure to be of the type. Such a value can be skipped without hiding
    /// an error.
    /// </summary>
    public static bool CanSkipValue(ref Utf8JsonReader reader, SqlType type) => reader.TokenType switch
    {
        JsonTokenType.String => type == SqlType.String && !reader.ValueIsEscaped && Utf8.IsValid(reader.ValueSpan),
        JsonTokenType.True or JsonTokenType.False => type == SqlType.Boolean,
        JsonTokenType.Number => CanSkipNumber(ref reader, type),
        _ => false,
    };

    private static bool CanSkipNumber(ref Utf8JsonReader reader, SqlType type)
    {
        if (type == SqlType.Bigint || type == SqlType.Timestamp)
        {
            return reader.TryGetInt64(out _);
        }

        if (type == SqlType.Integer || type == SqlType.Date)
        {
            return reader.TryGetInt32(out _);
        }

        if (type is DecimalType decimalType)
        {
            var maxIntegerDigits = decimalType.Precision - decimalType.Scale;
            return FitsInDecimal(reader.ValueSpan) && GetIntegerPartLength(reader.ValueSpan) < maxIntegerDigits;
        }

        return type == SqlType.Double;
    }

    /// <summary>Whether a <see cref="decimal"/> is sure to hold every digit of a number.</summary>
    private static bool FitsInDecimal(ReadOnlySpan<byte> number) =>
        number.Length <= MaxDecimalDigits && !number.ContainsAny((byte)'e', (byte)'E');

    /// <summary>The number of characters before the decimal point. Rounding may later add one digit.</summary>
    private static int GetIntegerPartLength(ReadOnlySpan<byte> number)
    {
        var point = number.IndexOf((byte)'.');
        return point >= 0 ? point : number.Length;
    }

    /// <summary>
    /// Reads simple values directly, without building a JSON document, because most records have only simple values.
    /// </summary>
    /// <exception cref="FormatException">The JSON is not a value of that type.</exception>
    public static object? Read(ref Utf8JsonReader reader, SqlType type)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.Null:
                return null;
            case JsonTokenType.String when type == SqlType.String:
                return reader.GetString();
            case JsonTokenType.True or JsonTokenType.False when type == SqlType.Boolean:
                return reader.GetBoolean();
            case JsonTokenType.Number when (type == SqlType.Integer || type == SqlType.Date)
                && reader.TryGetInt32(out var integer):
                return integer;
            case JsonTokenType.Number when (type == SqlType.Bigint || type == SqlType.Timestamp)
                && reader.TryGetInt64(out var bigint):
                return bigint;
            case JsonTokenType.Number when type == SqlType.Double && reader.TryGetDouble(out var number):
                return number;
            case JsonTokenType.Number when type is DecimalType decimalType:
                if (FitsInDecimal(reader.ValueSpan))
                {
                    return Decimals.Fit(reader.GetDecimal(), decimalType);
                }

                return Casts.ParseDecimal(Encoding.UTF8.GetString(reader.ValueSpan), decimalType);
            default:
                using (var document = JsonDocument.ParseValue(ref reader))
                {
                    return Read(document.RootElement, type);
                }
        }
    }

    /// <exception cref="FormatException">The JSON is not a value of that type.</exception>
    public static object? Read(JsonElement json, SqlType type)
    {
        if (json.ValueKind == JsonValueKind.Null)
        {
            return null;
        }

        switch (type)
        {
            case StructType structType:
                var root = RequireKind(json, JsonValueKind.Object, type);
                return structType.Fields.Select(field => ReadField(root, field.Name, field.Type)).ToArray();
            case ArrayType array:
                return RequireKind(json, JsonValueKind.Array, type)
                    .EnumerateArray()
                    .Select(item => Read(item, array.Item))
                    .ToList();
            case MapType map:
                // If a key occurs twice, its last value counts.
                var entries = new Dictionary<object, object?>();
                foreach (var entry in RequireKind(json, JsonValueKind.Object, type).EnumerateObject())
                {
                    var castKey = Casts.Find(SqlType.String, map.Key)!;
                    entries[castKey(entry.Name)!] = Read(entry.Value, map.Value);
                }

                return entries;
            case { IsNumber: true } when FindVariableDecimal(json) is { } number:
                return ReadRules.FitNumber(number, type);
            case DecimalType digits:
                return ParseNumber(json, type, text => Casts.ParseDecimal(text, digits));
            case FloatType:
                return ParseNumber(json, type, text => float.Parse(text, CultureInfo.InvariantCulture));
        }

        return ReadScalar(json, type);
    }

    private static object ReadScalar(JsonElement json, SqlType type)
    {
        if (type == SqlType.String)
        {
            return ReadAsText(json);
        }

        if (type == SqlType.Boolean)
        {
            if (json.ValueKind is not (JsonValueKind.True or JsonValueKind.False))
            {
                throw CreateTypeMismatchError(json, type);
            }

            return json.GetBoolean();
        }

        if (type == SqlType.Bytes)
        {
            return Convert.FromBase64String(RequireKind(json, JsonValueKind.String, type).GetString()!);
        }

        if (type == SqlType.Double)
        {
            return ParseNumber(json, type, text => double.Parse(text, CultureInfo.InvariantCulture));
        }

        var isTimeText = json.ValueKind == JsonValueKind.String && LogicalTypes.IsTemporal(type);
        if (isTimeText && IsoTimes.IsUnambiguous(json.GetString()!))
        {
            return IsoTimes.Read(json.GetString()!, type);
        }

        if (type == SqlType.Bigint || type == SqlType.Timestamp)
        {
            return ReadInteger<long>(json, type);
        }

        return ReadInteger<int>(json, type);
    }

    /// <summary>Reads what CDC sources write for a decimal without a fixed scale.</summary>
    /// <returns>Null unless the JSON is like <c>{"scale":2,"value":"BNI="}</c>.</returns>
    private static object? FindVariableDecimal(JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object
            || FindProperty(json, "scale") is not { ValueKind: JsonValueKind.Number } scale
            || FindProperty(json, "value") is not { ValueKind: JsonValueKind.String } digits)
        {
            return null;
        }

        return new UnscaledDecimal(scale.GetInt32()).Read(digits.GetBytesFromBase64());
    }

    private static object? ReadField(JsonElement parent, string name, SqlType type)
    {
        if (FindProperty(parent, name) is not { } json)
        {
            return null;
        }

        try
        {
            return Read(json, type);
        }
        catch (Exception e) when (FieldException.IsCausedByValue(e))
        {
            throw FieldException.Of(name, type, e);
        }
    }

    /// <summary>
    /// Reads an integer and truncates any fraction, as ksqlDB does. A number that is too large is rejected, whereas
    /// ksqlDB keeps its lowest bits.
    /// </summary>
    private static T ReadInteger<T>(JsonElement json, SqlType type)
        where T : IBinaryInteger<T> => ParseNumber(json, type, text =>
        {
            try
            {
                if (json.ValueKind == JsonValueKind.String)
                {
                    return T.Parse(text, CultureInfo.InvariantCulture);
                }

                var number = decimal.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture);
                return T.CreateChecked(decimal.Truncate(number));
            }
            catch (OverflowException e)
            {
                throw new FormatException(
                    $"{text} is too large for {type}. Declare the column as BIGINT, DECIMAL or DOUBLE.", e);
            }
        });

    /// <summary>Finds a member by its exact name, or else case-insensitively.</summary>
    public static JsonElement? FindProperty(JsonElement json, string name)
    {
        if (json.TryGetProperty(name, out var found))
        {
            return found;
        }

        foreach (var property in json.EnumerateObject())
        {
            if (property.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                return property.Value;
            }
        }

        return null;
    }

    private static string ReadAsText(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.String => json.GetString()!,
        JsonValueKind.Null => "null",
        JsonValueKind.Array => $"[{string.Join(", ", json.EnumerateArray().Select(item => ReadAsText(item)))}]",
        JsonValueKind.Object => FormatCompact(json),
        _ => json.GetRawText(),
    };

    private static string FormatCompact(JsonElement json) =>
        JsonWriting.ToText(
            json.WriteTo, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });

    private static T ParseNumber<T>(JsonElement json, SqlType type, Func<string, T> parse) => json.ValueKind switch
    {
        JsonValueKind.Number => parse(json.GetRawText()),
        JsonValueKind.String => parse(json.GetString()!),
        _ => throw CreateTypeMismatchError(json, type),
    };

    private static JsonElement RequireKind(JsonElement json, JsonValueKind kind, SqlType type)
    {
        if (json.ValueKind != kind)
        {
            throw CreateTypeMismatchError(json, type);
        }

        return json;
    }

    private static FormatException CreateTypeMismatchError(JsonElement json, SqlType type) =>
        new($"A JSON {json.ValueKind} cannot be read as {type}.");
}
