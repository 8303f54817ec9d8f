using System.Globalization;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Converts numbers, booleans and enums between JSON and their raw wire value, held in a ulong.</summary>
internal static class ProtoScalars
{
    private const NumberStyles DecimalStyle = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint
        | NumberStyles.AllowExponent;

    public static void Write(Utf8JsonWriter json, ProtoFieldShape field, ulong bits)
    {
        switch (field.Kind)
        {
            case ProtoKind.Double:
                JsonValues.WriteDouble(json, BitConverter.UInt64BitsToDouble(bits));
                break;
            case ProtoKind.Float:
                JsonValues.WriteSingle(json, BitConverter.UInt32BitsToSingle((uint)bits));
                break;
            case ProtoKind.Bool:
                json.WriteBooleanValue(bits != 0);
                break;
            case ProtoKind.Enum when field.Enum!.IsNull:
                json.WriteNullValue();
                break;
            case ProtoKind.Enum when field.Enum!.FindName((int)bits) is { } name:
                json.WriteStringValue(name);
                break;
            case ProtoKind.Int64 or ProtoKind.SInt64 or ProtoKind.SFixed64 or ProtoKind.UInt64 or ProtoKind.Fixed64:
                // Write 64-bit integers as strings, because programs that read every number as a double would change
                // them.
                json.WriteStringValue(FormatAsString(field, bits));
                break;
            case ProtoKind.UInt32 or ProtoKind.Fixed32:
                json.WriteNumberValue((uint)bits);
                break;
            case ProtoKind.SInt32:
                json.WriteNumberValue(DecodeZigzag32(bits));
                break;
            default:
                json.WriteNumberValue((int)bits);
                break;
        }
    }

    /// <summary>Formats an integer or a boolean as a string, as for the key of a map.</summary>
    public static string FormatAsString(ProtoFieldShape field, ulong bits) => field.Kind switch
    {
        ProtoKind.Bool => bits != 0 ? "true" : "false",
        ProtoKind.Int32 or ProtoKind.SFixed32 => ((int)bits).ToString(CultureInfo.InvariantCulture),
        ProtoKind.SInt32 => DecodeZigzag32(bits).ToString(CultureInfo.InvariantCulture),
        ProtoKind.Int64 or ProtoKind.SFixed64 => ((long)bits).ToString(CultureInfo.InvariantCulture),
        ProtoKind.SInt64 => DecodeZigzag64(bits).ToString(CultureInfo.InvariantCulture),
        ProtoKind.UInt32 or ProtoKind.Fixed32 => ((uint)bits).ToString(CultureInfo.InvariantCulture),
        _ => bits.ToString(CultureInfo.InvariantCulture),
    };

    /// <exception cref="FormatException">The value does not fit the field's type.</exception>
    public static ulong Parse(ProtoFieldShape field, JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.True when field.Kind == ProtoKind.Bool => 1UL,
        JsonValueKind.False when field.Kind == ProtoKind.Bool => 0UL,
        JsonValueKind.Null when field.Enum?.IsNull == true => 0,
        JsonValueKind.Number
            when field.Kind != ProtoKind.Bool && TryParseNumber(field, json.GetRawText(), out var bits) => bits,
        JsonValueKind.String
            when field.Kind == ProtoKind.Enum && field.Enum!.TryFind(JsonValues.GetString(json), out var number) =>
                (ulong)number,
        JsonValueKind.String when field.Kind is not (ProtoKind.Bool or ProtoKind.Enum)
            && TryParseNumber(field, JsonValues.GetString(json), out var bits) => bits,
        _ => throw new FormatException(
            $"{JsonValues.Describe(json)} is no value of the type '{field.Enum?.Name ?? field.Kind.ToString().ToLowerInvariant()}'."),
    };

    /// <summary>Parses the key of a map.</summary>
    /// <exception cref="FormatException">The text does not fit the field's type.</exception>
    public static ulong ParseKey(ProtoFieldShape field, string text) => text switch
    {
        "true" when field.Kind == ProtoKind.Bool => 1,
        "false" when field.Kind == ProtoKind.Bool => 0,
        _ when field.Kind != ProtoKind.Bool && TryParseNumber(field, text, out var bits) => bits,
        _ => throw new FormatException(
            $"The key '{text}' is none of the type '{field.Kind.ToString().ToLowerInvariant()}'."),
    };

    /// <summary>
    /// Parses a default from the schema. Returns 0 for an invalid default, because registered schemas are not checked
    /// again.
    /// </summary>
    public static ulong ParseDefault(ProtoFieldShape field, string word)
    {
        if (word == "true")
        {
            return 1;
        }

        if (field.Enum is not null && field.Enum.TryFind(word, out var number))
        {
            return (ulong)number;
        }

        if (field.Kind is ProtoKind.Double or ProtoKind.Float && word.TrimStart('-') is "inf" or "nan")
        {
            word = word switch
            {
                "inf" => "Infinity",
                "-inf" => "-Infinity",
                _ => "NaN",
            };
        }

        return TryParseNumber(field, word, out var bits) ? bits : 0;
    }

    private static bool TryParseNumber(ProtoFieldShape field, string text, out ulong bits)
    {
        bits = 0;
        if (field.Kind is ProtoKind.Double or ProtoKind.Float)
        {
            return TryParseFloating(field.Kind, text, out bits);
        }

        // JSON may write whole numbers as 1.0 or 1e3, so parse a decimal. Its 28 digits are enough for every integer
        // type.
        if (!decimal.TryParse(text, DecimalStyle, CultureInfo.InvariantCulture, out var number)
            || number != decimal.Truncate(number)
            || !IsInRange(field.Kind, number))
        {
            return false;
        }

        bits = number < 0 ? (ulong)(long)number : (ulong)number;
        if (field.Kind is ProtoKind.SInt32 or ProtoKind.SInt64)
        {
            bits = EncodeZigzag(bits);
        }

        return true;
    }

    private static bool IsInRange(ProtoKind kind, decimal number) => kind switch
    {
        ProtoKind.Int64 or ProtoKind.SInt64 or ProtoKind.SFixed64 => number is >= long.MinValue and <= long.MaxValue,
        ProtoKind.UInt64 or ProtoKind.Fixed64 => number is >= 0 and <= ulong.MaxValue,
        ProtoKind.UInt32 or ProtoKind.Fixed32 => number is >= 0 and <= uint.MaxValue,
        _ => number is >= int.MinValue and <= int.MaxValue,
    };

    private static bool TryParseFloating(ProtoKind kind, string text, out ulong bits)
    {
        var isNamed = text is "NaN" or "Infinity" or "-Infinity";
        var isValid = double.TryParse(text, DecimalStyle, CultureInfo.InvariantCulture, out var number);
        if (isValid && !isNamed)
        {
            isValid = double.IsFinite(number) && char.IsAsciiDigit(text[^1]);
        }

        if (kind == ProtoKind.Double)
        {
            bits = BitConverter.DoubleToUInt64Bits(number);
            return isValid;
        }

        if (!isValid)
        {
            bits = 0;
            return false;
        }

        var single = float.Parse(text, DecimalStyle, CultureInfo.InvariantCulture);
        bits = BitConverter.SingleToUInt32Bits(single);
        return isNamed || float.IsFinite(single);
    }

    private static ulong EncodeZigzag(ulong bits) => (bits << 1) ^ (ulong)((long)bits >> 63);

    private static long DecodeZigzag64(ulong bits) => (long)(bits >> 1) ^ -(long)(bits & 1);

    private static int DecodeZigzag32(ulong bits) => (int)((uint)bits >> 1) ^ -(int)(bits & 1);
}
