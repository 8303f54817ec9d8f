using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;

namespace Milena.Connectors.ClickHouse;

/// <summary>Writes values in <c>JSONEachRow</c> as the types of their columns require.</summary>
/// <remarks>
/// The server would truncate numbers that are too large, and treat a missing value as zero. Such values are refused
/// here.
/// </remarks>
/// <param name="namesElements">
/// Whether the server reads tuples whose elements have names as objects: newer ones do.
/// </param>
/// <param name="reportClamped">See <see cref="TimeWriter"/>.</param>
internal sealed class ValueWriter(bool namesElements, Action<string, string>? reportClamped = null)
{
    private readonly TimeWriter _times = new(isNewServer: namesElements, reportClamped);

    /// <summary>For values whose column does not give their parts a type.</summary>
    private static readonly PlainJson Untyped = new()
    {
        Times = JsonTimes.PaddedText,
        Floats = JsonFloats.Shortest,
        Maps = JsonMaps.Objects,
        ReplacesLoneSurrogates = true,
        BytesWriter = WriteText,
    };

    /// <summary>Writes one row as a line of JSON. The columns must be those of the table.</summary>
    /// <exception cref="DataException">A value does not fit its column.</exception>
    public byte[] Write(IEnumerable<(string Column, ColumnType Type, object? Value)> fields, Schema? schema = null)
    {
        var line = new ArrayBufferWriter<byte>(256);
        using (var json = new Utf8JsonWriter(line, PlainJson.WriterOptions))
        {
            json.WriteStartObject();
            foreach (var (column, type, value) in fields)
            {
                json.WritePropertyName(column);
                try
                {
                    Write(json, column, type, schema?.FieldOf(column)?.Schema, value);
                }
                catch (Exception e)
                    when (e is DataException or FormatException or OverflowException or InvalidCastException
                        or ArgumentException)
                {
                    throw new DataException($"The column '{column}' is of the type {type.Name}: {e.Message}", e);
                }
            }

            json.WriteEndObject();
        }

        line.Write("\n"u8);
        return line.WrittenSpan.ToArray();
    }

    private void Write(Utf8JsonWriter json, string column, ColumnType type, Schema? schema, object? value)
    {
        if (value is null)
        {
            if (!type.IsNullable)
            {
                throw new DataException("A value is missing.");
            }

            json.WriteNullValue();
            return;
        }

        switch (type.Name)
        {
            case "Array":
                json.WriteStartArray();
                foreach (var item in value as IReadOnlyList<object?> ?? throw CreateMismatchError(value))
                {
                    Write(json, column, type.Parts[0].Type, schema?.ValueSchema, item);
                }

                json.WriteEndArray();
                break;
            case "Map":
                json.WriteStartObject();
                foreach (var (key, item) in FieldsOf(value) ?? throw CreateMismatchError(value))
                {
                    json.WritePropertyName(key);
                    Write(json, column, type.Parts[1].Type, FindElementSchema(schema, key), item);
                }

                json.WriteEndObject();
                break;
            case "Tuple":
                WriteTuple(json, column, type, schema, value);
                break;
            case "Bool":
                json.WriteBooleanValue(value as bool? ?? !ConvertToInteger(value).IsZero);
                break;
            case "Float32" or "Float64" or "BFloat16":
                WriteFloat(json, type, value);
                break;
            case "Decimal" or "Decimal32" or "Decimal64" or "Decimal128" or "Decimal256":
                var exact = ConvertToDecimal(value);
                var scale = int.Parse(type.Arguments[^1], CultureInfo.InvariantCulture);
                json.WriteRawValue(exact.WithScale(scale).ToString());
                break;
            case "DateTime" or "DateTime32" or "DateTime64" or "Date" or "Date32":
                json.WriteStringValue(
                    _times.Write(column, type, WideTime.Of(schema, value) ?? value, ConvertToInteger));
                break;
            case "UUID" when value is string uuid
                && !Guid.TryParseExact(uuid, "D", out _)
                && !Guid.TryParseExact(uuid, "N", out _):
                // Old servers read any letter as a hexadecimal digit.
                throw new DataException($"'{uuid}' is no UUID.");
            case "String" or "FixedString" or "UUID" or "IPv4" or "IPv6" or "Enum8" or "Enum16":
                WriteText(json, FormatWithSchema(schema, value) ?? value);
                break;
            default:
                if (FindIntegerRange(type.Name) is { } range)
                {
                    WriteInteger(json, ConvertToInteger(value), range.Min, range.Max);
                }
                else
                {
                    Untyped.Write(json, schema, value);
                }

                break;
        }
    }

    private static void WriteInteger(Utf8JsonWriter json, BigInteger number, BigInteger min, BigInteger max)
    {
        if (number < min || number > max)
        {
            throw new DataException($"{number} is not between {min} and {max}.");
        }

        json.WriteRawValue(number.ToString(CultureInfo.InvariantCulture));
    }

    private static void WriteFloat(Utf8JsonWriter json, ColumnType type, object value)
    {
        var number = value switch
        {
            string text => double.Parse(text, CultureInfo.InvariantCulture),
            BigDecimal exact => double.Parse(exact.ToString(), CultureInfo.InvariantCulture),
            _ => Convert.ToDouble(value, CultureInfo.InvariantCulture),
        };
        if (type.Name != "Float64" && double.IsFinite(number) && float.IsInfinity((float)number))
        {
            throw new DataException($"{FormatValue(value)} is too large.");
        }

        var literal = number switch
        {
            double.NaN => "\"nan\"",
            double.PositiveInfinity => "\"inf\"",
            double.NegativeInfinity => "\"-inf\"",
            _ when value is float single => single.ToString("R", CultureInfo.InvariantCulture),
            _ => number.ToString("R", CultureInfo.InvariantCulture),
        };
        json.WriteRawValue(literal);
    }

    private void WriteTuple(Utf8JsonWriter json, string column, ColumnType type, Schema? schema, object value)
    {
        var isObject = namesElements && type.Parts[0].Name is not null;
        var list = value as IReadOnlyList<object?>;
        var fields = FieldsOf(value)?.ToDictionary();
        var fitsTuple = list is null ? fields is not null : list.Count == type.Parts.Count;
        if (!fitsTuple)
        {
            throw CreateMismatchError(value);
        }

        if (isObject)
        {
            json.WriteStartObject();
        }
        else
        {
            json.WriteStartArray();
        }

        foreach (var (index, (name, part)) in type.Parts.Index())
        {
            if (isObject)
            {
                json.WritePropertyName(name!);
            }

            // Unnamed elements are looked up by their number, starting at 1.
            var key = name ?? (index + 1).ToString(CultureInfo.InvariantCulture);
            var element = list is not null ? list[index] : fields!.GetValueOrDefault(key);
            Write(json, column, part, FindElementSchema(schema, key), element);
        }

        if (isObject)
        {
            json.WriteEndObject();
        }
        else
        {
            json.WriteEndArray();
        }
    }

    /// <summary>Bytes are written unchanged, because a ClickHouse String may hold any bytes.</summary>
    private static void WriteText(Utf8JsonWriter json, object value)
    {
        if (value is not byte[] bytes)
        {
            json.WriteStringValue(FormatValue(value));
            return;
        }

        var raw = new ArrayBufferWriter<byte>(bytes.Length + 2);
        raw.Write("\""u8);
        foreach (var octet in bytes)
        {
            if (octet is < 0x20 or (byte)'"' or (byte)'\\')
            {
                raw.Write(Encoding.ASCII.GetBytes($"\\u{(int)octet:X4}"));
            }
            else
            {
                raw.Write([octet]);
            }
        }

        raw.Write("\""u8);
        json.WriteRawValue(raw.WrittenSpan, skipInputValidation: true);
    }

    /// <summary>
    /// The text of a value that needs its schema, because it is or may contain a time that .NET's types cannot hold.
    /// </summary>
    private static string? FormatWithSchema(Schema? schema, object value)
    {
        if (schema?.Type is SchemaType.Array or SchemaType.Map)
        {
            return Untyped.ToText(schema, value);
        }

        return LogicalTypes.IsWide(schema, value) ? Untyped.ToText(schema, value).Trim('"') : null;
    }

    private static string FormatValue(object value) => value switch
    {
        string text => text,
        DateTime time => time.ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture),
        DateOnly or TimeOnly => ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        bool flag => flag ? "true" : "false",
        Struct or IReadOnlyDictionary<object, object?> or IReadOnlyList<object?> => Untyped.ToText(null, value),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    /// <returns>Null for a value without fields.</returns>
    public static IEnumerable<KeyValuePair<string, object?>>? FieldsOf(object? value) => value switch
    {
        Struct structValue =>
            structValue.Schema.Fields.Select((field, index) => KeyValuePair.Create(field.Name, structValue[index])),
        IReadOnlyDictionary<object, object?> map =>
            map.Select(pair => KeyValuePair.Create(FormatValue(pair.Key), pair.Value)),
        _ => null,
    };

    private static Schema? FindElementSchema(Schema? schema, string name) =>
        schema?.ValueSchema ?? schema?.FieldOf(name)?.Schema;

    private static BigDecimal ConvertToDecimal(object value) => value switch
    {
        BigDecimal exact => exact,
        float or double => BigDecimal.Parse(Convert.ToString(value, CultureInfo.InvariantCulture)!),
        string text => BigDecimal.Parse(text),
        _ => new BigDecimal(ConvertToInteger(value), 0),
    };

    private static BigInteger ConvertToInteger(object value) => value switch
    {
        sbyte or short or int or long => Convert.ToInt64(value, CultureInfo.InvariantCulture),
        bool flag => flag ? 1 : 0,
        string text => BigInteger.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture),
        BigDecimal exact => exact.WithScale(0).Unscaled,
        float number when number == Math.Truncate(number) => new BigInteger((double)number),
        double number when number == Math.Truncate(number) => new BigInteger(number),
        DateTime time => new DateTimeOffset(time.Ticks, TimeSpan.Zero).ToUnixTimeMilliseconds(),
        DateOnly day => day.DayNumber - DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber,
        TimeOnly time => (long)time.ToTimeSpan().TotalMilliseconds,
        _ => throw CreateMismatchError(value),
    };

    /// <returns>Null if the type is not an integer type.</returns>
    private static (BigInteger Min, BigInteger Max)? FindIntegerRange(string type)
    {
        var isUnsigned = type.StartsWith("UInt", StringComparison.Ordinal);
        var prefix = isUnsigned ? "UInt" : "Int";
        if (!type.StartsWith(prefix, StringComparison.Ordinal)
            || !int.TryParse(type.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var bits))
        {
            return null;
        }

        if (isUnsigned)
        {
            return (0, BigInteger.Pow(2, bits) - 1);
        }

        var limit = BigInteger.Pow(2, bits - 1);
        return (-limit, limit - 1);
    }

    private static DataException CreateMismatchError(object value) =>
        new($"A value of the type {value.GetType().Name} does not fit.");
}
