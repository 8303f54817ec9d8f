using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Milena.Schemas;

/// <summary>Helpers for JSON values that all codecs share.</summary>
internal static class JsonValues
{
    /// <summary>
    /// The limit for the JSON of one datum. Field names are repeated for each value, so small data can produce large
    /// JSON.
    /// </summary>
    private const long MaxBytes = 256 * 1024 * 1024;

    /// <summary>The longest string that <see cref="Utf8JsonWriter"/> accepts.</summary>
    private const int MaxTextLength = 160_000_000;

    private const int MaxDescribedBytes = 60;

    /// <summary>Describes a value for an error message. Long values are shortened.</summary>
    public static string Describe(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => "An object",
        JsonValueKind.Array => "An array",
        JsonValueKind.Undefined => "Nothing",
        // Avoid GetRawText, which throws for invalid UTF-8.
        _ when JsonMarshal.GetRawUtf8Value(json) is { Length: > MaxDescribedBytes } text =>
            $"{Encoding.UTF8.GetString(text[..MaxDescribedBytes])}…",
        _ => Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8Value(json)),
    };

    /// <summary>
    /// Reads an integer in any notation, such as 2.0 or 2e3, as programs without integer types write it. A fraction is
    /// refused.
    /// </summary>
    public static bool TryGetInteger(JsonElement json, out long number)
    {
        if (json.ValueKind != JsonValueKind.Number)
        {
            number = 0;
            return false;
        }

        return json.TryGetInt64(out number)
            || long.TryParse(
                JsonMarshal.GetRawUtf8Value(json), NumberStyles.Float, CultureInfo.InvariantCulture, out number);
    }

    /// <summary>Finds the first member with this name.</summary>
    public static bool TryGetMember(JsonElement json, string name, out JsonElement value)
    {
        foreach (var member in json.EnumerateObject())
        {
            if (GetMemberName(member) == name)
            {
                value = member.Value;
                return true;
            }
        }

        value = default;
        return false;
    }

    /// <summary>The characters of a string in UTF-8. They are not copied unless the string has escapes.</summary>
    /// <exception cref="FormatException">A string contains half of a surrogate pair, or invalid UTF-8.</exception>
    public static ReadOnlySpan<byte> GetUtf8(JsonElement text)
    {
        var raw = JsonMarshal.GetRawUtf8Value(text)[1..^1];
        var hasEscapes = raw.Contains((byte)'\\');
        if (!hasEscapes && Utf8.IsValid(raw))
        {
            return raw;
        }

        return Encoding.UTF8.GetBytes(GetString(text));
    }

    /// <inheritdoc cref="GetUtf8"/>
    public static string GetString(JsonElement text)
    {
        try
        {
            return text.GetString()!;
        }
        catch (InvalidOperationException exception) when (exception is not ObjectDisposedException)
        {
            throw new FormatException(
                $"{Describe(text)} holds half of a surrogate pair, or a byte that is no UTF-8. Send whole characters.",
                exception);
        }
    }

    /// <inheritdoc cref="GetUtf8"/>
    public static string GetMemberName(JsonProperty member)
    {
        try
        {
            return member.Name;
        }
        catch (InvalidOperationException exception) when (exception is not ObjectDisposedException)
        {
            throw new FormatException(
                "The name of a member holds an escape or a byte that is no character.", exception);
        }
    }

    /// <inheritdoc cref="GetUtf8" path="/exception"/>
    public static void ValidateStrings(JsonElement json)
    {
        var path = new DataPath();
        try
        {
            CheckValue(json);
        }
        catch (FormatException exception)
        {
            throw path.WithLocation(exception);
        }

        void CheckValue(JsonElement value)
        {
            var parts = value.ValueKind switch
            {
                JsonValueKind.Object => value.EnumerateObject().Select(member => (GetMemberName(member), member.Value)),
                JsonValueKind.Array =>
                    value.EnumerateArray().Select((item, i) => (i.ToString(CultureInfo.InvariantCulture), item)),
                _ => [],
            };
            foreach (var (name, part) in parts)
            {
                path.Enter(name);
                CheckValue(part);
                path.Leave();
            }

            if (value.ValueKind == JsonValueKind.String)
            {
                // Decoding throws if the string is invalid.
                GetString(value);
            }
        }
    }

    /// <summary>
    /// Reads a number, or one of the strings "NaN", "Infinity" and "-Infinity", for which JSON has no numbers.
    /// </summary>
    public static bool TryGetDouble(JsonElement json, out double number)
    {
        if (json.ValueKind == JsonValueKind.Number)
        {
            number = json.GetDouble();
            return double.IsFinite(number);
        }

        number = json.ValueKind switch
        {
            JsonValueKind.String when HasRawText(json, "\"NaN\""u8) => double.NaN,
            JsonValueKind.String when HasRawText(json, "\"Infinity\""u8) => double.PositiveInfinity,
            JsonValueKind.String when HasRawText(json, "\"-Infinity\""u8) => double.NegativeInfinity,
            // Any finite value serves here to mark "not a named value".
            _ => double.MaxValue,
        };
        var isNamedValue = !double.IsFinite(number);
        return isNamedValue;
    }

    /// <inheritdoc cref="TryGetDouble"/>
    public static bool TryGetSingle(JsonElement json, out float number)
    {
        var isNumber = TryGetDouble(json, out var asDouble);
        // Parse the float directly: converting the double would round twice.
        number = json.ValueKind == JsonValueKind.Number ? json.GetSingle() : (float)asDouble;
        var overflows = float.IsFinite(number) != double.IsFinite(asDouble);
        return isNumber && !overflows;
    }

    /// <summary>Reads bytes from a string in which each character stands for one byte (ISO-8859-1).</summary>
    public static bool TryGetLatin1Bytes(JsonElement json, out byte[] bytes)
    {
        bytes = [];
        if (json.ValueKind != JsonValueKind.String)
        {
            return false;
        }

        var text = GetString(json);
        if (text.AsSpan().ContainsAnyExceptInRange('\0', '\u00FF'))
        {
            return false;
        }

        bytes = Encoding.Latin1.GetBytes(text);
        return true;
    }

    public static void WriteDouble(Utf8JsonWriter json, double number)
    {
        if (double.IsFinite(number))
        {
            json.WriteNumberValue(number);
        }
        else
        {
            json.WriteStringValue(number.ToString(CultureInfo.InvariantCulture));
        }
    }

    public static void WriteSingle(Utf8JsonWriter json, float number)
    {
        if (float.IsFinite(number))
        {
            json.WriteNumberValue(number);
        }
        else
        {
            WriteDouble(json, number);
        }
    }

    public static void WriteText(Utf8JsonWriter json, ReadOnlySpan<byte> utf8)
    {
        CheckLength(utf8.Length);
        json.WriteStringValue(utf8);
    }

    public static void WriteName(Utf8JsonWriter json, ReadOnlySpan<byte> utf8)
    {
        CheckLength(utf8.Length);
        json.WritePropertyName(utf8);
    }

    /// <summary>Writes bytes as a string in which each character stands for one byte (ISO-8859-1).</summary>
    public static void WriteLatin1String(Utf8JsonWriter json, ReadOnlySpan<byte> bytes)
    {
        CheckLength(bytes.Length);
        var text = ArrayPool<char>.Shared.Rent(bytes.Length);
        var length = Encoding.Latin1.GetChars(bytes, text);
        json.WriteStringValue(text.AsSpan(0, length));
        ArrayPool<char>.Shared.Return(text);
    }

    /// <summary>
    /// Computes the limit for <see cref="CheckLimit"/>: the writer's current position plus the maximum size.
    /// </summary>
    public static long GetOutputLimit(Utf8JsonWriter json) => json.BytesCommitted + json.BytesPending + MaxBytes;

    public static void CheckLimit(Utf8JsonWriter json, long limit)
    {
        if (json.BytesCommitted + json.BytesPending > limit)
        {
            throw new FormatException($"The JSON would have more than {MaxBytes} bytes.");
        }
    }

    private static bool HasRawText(JsonElement json, ReadOnlySpan<byte> raw) =>
        JsonMarshal.GetRawUtf8Value(json).SequenceEqual(raw);

    public static void CheckLength(int length)
    {
        if (length > MaxTextLength)
        {
            throw new FormatException($"A string has {length} bytes; JSON is written for up to {MaxTextLength}.");
        }
    }
}
