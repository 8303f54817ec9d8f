using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace Milena.Connect.Api;

/// <summary>How dates, times of day and timestamps are written.</summary>
public enum JsonTimes
{
    /// <summary>Days since 1970, milliseconds since midnight, and milliseconds since 1970.</summary>
    Numbers,

    /// <summary>As <see cref="Numbers"/>, but dates are milliseconds since 1970 too.</summary>
    Milliseconds,

    /// <summary>ISO 8601: <c>2026-05-01</c>, <c>12:30:00.5</c> and <c>2026-05-01T12:30:00.5Z</c>.</summary>
    Text,

    /// <summary>As <see cref="Text"/>, but times of day always have seven decimals.</summary>
    PaddedText,
}

/// <summary>
/// How floating-point numbers are written. A decimal point keeps readers that infer types from taking 1.0 for an
/// integer.
/// </summary>
public enum JsonFloats
{
    /// <summary><c>1.0</c> and <c>1E+20</c>.</summary>
    WithPoint,

    /// <summary><c>1</c> and <c>1E+20</c>.</summary>
    Shortest,

    /// <summary><c>1.0</c> and <c>1.0E20</c>.</summary>
    Java,
}

/// <summary>How maps are written whose keys are not strings. Other maps are objects.</summary>
public enum JsonMaps
{
    /// <summary><c>[[1, "a"]]</c></summary>
    Pairs,

    /// <summary><c>{"1": "a"}</c></summary>
    Objects,

    /// <summary>
    /// <c>[{"key": 1, "value": "a"}]</c>. The schema gives the type of the keys, so that empty maps have the same form.
    /// </summary>
    Entries,

    /// <summary>As <see cref="Entries"/>, also for string keys if the map has a schema.</summary>
    EntriesWithSchema,
}

/// <summary>
/// Writes values as JSON without schemas. The properties choose among the forms that other systems expect. Immutable.
/// </summary>
/// <example>
/// <code>
/// var line = new PlainJson { Times = JsonTimes.Text }.ToText(record.ValueSchema, record.Value);
/// </code>
/// </example>
/// <remarks>
/// The schema may be null. It matters only for the keys of maps, and for times that are given as numbers.
/// </remarks>
public sealed record PlainJson
{
    private const int MaxNesting = 1000;

    /// <summary>A decimal with a larger scale is written with an exponent: its zeros could fill the memory.</summary>
    private const int MaxPlainScale = 10_000;

    /// <summary>
    /// For writers passed to <see cref="Write(Utf8JsonWriter, Schema?, object?)"/>. Letters outside ASCII stay
    /// readable.
    /// </summary>
    public static JsonWriterOptions WriterOptions { get; } =
        new()
        {
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
            SkipValidation = true,
            MaxDepth = 3 * MaxNesting,
        };

    /// <summary>How dates, times and timestamps are written.</summary>
    public JsonTimes Times { get; init; }

    /// <summary>How floating-point numbers are written.</summary>
    public JsonFloats Floats { get; init; }

    /// <summary>How maps are written.</summary>
    public JsonMaps Maps { get; init; }

    /// <summary>Whether decimals are the bytes of their unscaled value in Base64, and not numbers.</summary>
    public bool HasBase64Decimals { get; init; }

    /// <summary>
    /// Whether NaN and the infinities are errors, and not the strings <c>NaN</c>, <c>Infinity</c> and <c>-Infinity</c>.
    /// </summary>
    public bool RefusesNonFinite { get; init; }

    /// <summary>
    /// Whether half a surrogate pair becomes U+FFFD, for readers that refuse its escape, such as <c>\uD83D</c>.
    /// </summary>
    public bool ReplacesLoneSurrogates { get; init; }

    /// <summary>Writes bytes; null for Base64.</summary>
    public Action<Utf8JsonWriter, byte[]>? BytesWriter { get; init; }

    /// <summary>
    /// A custom writer for the dates, times and timestamps that <see cref="Times"/> represents as numbers; null to
    /// write ordinary JSON numbers.
    /// </summary>
    public Action<Utf8JsonWriter, long>? TimeNumberWriter { get; init; }

    /// <inheritdoc cref="Write(Utf8JsonWriter, Schema?, object?)"/>
    public ReadOnlyMemory<byte> ToUtf8(Schema? schema, object? value) => ToUtf8(schema, value, depth: 0);

    /// <inheritdoc cref="Write(Utf8JsonWriter, Schema?, object?)"/>
    public string ToText(Schema? schema, object? value) => Encoding.UTF8.GetString(ToUtf8(schema, value).Span);

    /// <summary>Writes one value as JSON.</summary>
    /// <exception cref="DataException">
    /// The value cannot be written as JSON with these options. The message names the value and suggests a fix.
    /// </exception>
    public void Write(Utf8JsonWriter json, Schema? schema, object? value) => Write(json, schema, value, depth: 0);

    private ReadOnlyMemory<byte> ToUtf8(Schema? schema, object? value, int depth)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(bytes, WriterOptions);
        Write(json, schema, value, depth);
        json.Flush();
        return bytes.WrittenMemory;
    }

    private void Write(Utf8JsonWriter json, Schema? schema, object? value, int depth)
    {
        if (depth > MaxNesting)
        {
            throw new DataException(
                $"The value has more than {MaxNesting} levels, or contains itself. A transform such as Flatten removes levels.");
        }

        switch (value)
        {
            case Struct fields:
                json.WriteStartObject();
                for (var i = 0; i < fields.Schema.Fields.Count; i++)
                {
                    json.WritePropertyName(fields.Schema.Fields[i].Name);
                    Write(json, fields.Schema.Fields[i].Schema, fields[i], depth + 1);
                }

                json.WriteEndObject();
                break;
            case IReadOnlyDictionary<object, object?> map when IsWrittenAsObject(schema, map):
                WriteObject(json, schema, map, depth + 1);
                break;
            case IReadOnlyDictionary<object, object?> map:
                WritePairs(json, schema, map, depth + 1);
                break;
            case IReadOnlyList<object?> list:
                json.WriteStartArray();
                for (var i = 0; i < list.Count; i++)
                {
                    Write(json, schema?.ValueSchema, list[i], depth + 1);
                }

                json.WriteEndArray();
                break;
            default:
                WriteScalar(json, schema, value);
                break;
        }
    }

    private void WriteScalar(Utf8JsonWriter json, Schema? schema, object? value)
    {
        switch (value)
        {
            case null:
                json.WriteNullValue();
                break;
            case string text when HasLoneSurrogateToKeep(text):
                json.WriteRawValue(QuoteWithEscapedSurrogates(text), skipInputValidation: true);
                break;
            case string text:
                json.WriteStringValue(text);
                break;
            case DateOnly or TimeOnly or DateTime:
            case int when schema?.Name is LogicalTypes.Date or LogicalTypes.Time:
            case long when schema?.Name is LogicalTypes.Timestamp:
                var writeNumber = TimeNumberWriter ?? (static (writer, count) => writer.WriteNumberValue(count));
                JsonTime.Write(json, Times, schema, value, writeNumber);
                break;
            case long or int or short or sbyte:
                json.WriteNumberValue(Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case double or float:
                WriteFloat(json, value);
                break;
            case byte[] bytes when BytesWriter is { } write:
                write(json, bytes);
                break;
            case byte[] bytes:
                json.WriteBase64StringValue(bytes);
                break;
            case BigDecimal number when HasBase64Decimals:
                json.WriteBase64StringValue(number.Unscaled.ToByteArray(isBigEndian: true));
                break;
            case BigDecimal { Scale: > MaxPlainScale or < -MaxPlainScale } number:
                json.WriteRawValue(
                    string.Create(CultureInfo.InvariantCulture, $"{number.Unscaled}E{-(long)number.Scale}"),
                    skipInputValidation: true);
                break;
            case BigDecimal or decimal or BigInteger or ulong or uint or ushort or byte:
                json.WriteRawValue(Convert.ToString(value, CultureInfo.InvariantCulture)!, skipInputValidation: true);
                break;
            case Guid id:
                json.WriteStringValue(id);
                break;
            default:
                throw new DataException(
                    $"There is no JSON for {value}, which is a {value.GetType().Name}. "
                    + "The converter or transform that made it must give one of Connect's types.");
        }
    }

    private void WriteFloat(Utf8JsonWriter json, object value)
    {
        var text = Floats == JsonFloats.Java
            ? JavaText.Of(value)
            : Convert.ToString(value, CultureInfo.InvariantCulture)!;
        if (double.IsFinite(Convert.ToDouble(value, CultureInfo.InvariantCulture)))
        {
            var needsPoint = Floats != JsonFloats.Shortest && !text.AsSpan().ContainsAny('.', 'E');
            json.WriteRawValue(needsPoint ? $"{text}.0" : text, skipInputValidation: true);
            return;
        }

        if (RefusesNonFinite)
        {
            throw new DataException(
                $"{text} is no number in JSON. The transform Cast makes a string of its field, and ReplaceField drops it.");
        }

        json.WriteStringValue(text);
    }

    private bool IsWrittenAsObject(Schema? schema, IReadOnlyDictionary<object, object?> map) => (Maps, schema) switch
    {
        (JsonMaps.Objects, _) => true,
        (JsonMaps.Entries, not null) => schema.KeySchema?.Type == SchemaType.String,
        (JsonMaps.EntriesWithSchema, not null) => false,
        _ => map.Keys.All(key => key is string),
    };

    private void WriteObject(Utf8JsonWriter json, Schema? schema, IReadOnlyDictionary<object, object?> map, int depth)
    {
        if (map.Keys.Any(key => key is string name && HasLoneSurrogateToKeep(name)))
        {
            WriteRawObject(json, schema, map, depth);
            return;
        }

        json.WriteStartObject();
        foreach (var (key, item) in map)
        {
            json.WritePropertyName(FormatPropertyName(schema?.KeySchema, key, depth));
            Write(json, schema?.ValueSchema, item, depth);
        }

        json.WriteEndObject();
    }

    /// <summary>Builds an object's JSON by hand, because <see cref="Utf8JsonWriter"/> takes no escaped names.</summary>
    private void WriteRawObject(
        Utf8JsonWriter json, Schema? schema, IReadOnlyDictionary<object, object?> map, int depth)
    {
        var raw = new ArrayBufferWriter<byte>();
        foreach (var (key, item) in map)
        {
            raw.Write(raw.WrittenCount == 0 ? "{"u8 : ","u8);
            Encoding.UTF8.GetBytes(
                $"{QuoteWithEscapedSurrogates(FormatPropertyName(schema?.KeySchema, key, depth))}:", raw);
            raw.Write(ToUtf8(schema?.ValueSchema, item, depth).Span);
        }

        raw.Write("}"u8);
        json.WriteRawValue(raw.WrittenSpan, skipInputValidation: true);
    }

    private void WritePairs(Utf8JsonWriter json, Schema? schema, IReadOnlyDictionary<object, object?> map, int depth)
    {
        json.WriteStartArray();
        foreach (var (key, item) in map)
        {
            if (Maps == JsonMaps.Pairs)
            {
                json.WriteStartArray();
                Write(json, schema?.KeySchema, key, depth);
                Write(json, schema?.ValueSchema, item, depth);
                json.WriteEndArray();
                continue;
            }

            json.WriteStartObject();
            json.WritePropertyName("key");
            Write(json, schema?.KeySchema, key, depth);
            json.WritePropertyName("value");
            Write(json, schema?.ValueSchema, item, depth);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>
    /// Converts a map key to a property name, which is the key's JSON without the surrounding quotes. A byte array is
    /// decoded as UTF-8, or written as Base64 if it is not valid UTF-8.
    /// </summary>
    private string FormatPropertyName(Schema? schema, object key, int depth)
    {
        switch (key)
        {
            case string text:
                return text;
            case byte[] bytes:
                return Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : Convert.ToBase64String(bytes);
            default:
                var keyFormat = HasBase64Decimals ? this with { HasBase64Decimals = false } : this;
                var keyJson = keyFormat.ToUtf8(schema, key, depth).Span;
                var reader = new Utf8JsonReader(keyJson);
                if (reader.Read() && reader.TokenType == JsonTokenType.String)
                {
                    return reader.GetString()!;
                }

                return Encoding.UTF8.GetString(keyJson);
        }
    }

    /// <summary>
    /// Whether the text has an unpaired surrogate that must be preserved. <see cref="Utf8JsonWriter"/> would replace
    /// it.
    /// </summary>
    private bool HasLoneSurrogateToKeep(ReadOnlySpan<char> text)
    {
        if (ReplacesLoneSurrogates)
        {
            return false;
        }

        for (var at = IndexOfSurrogate(text); at >= 0; at = IndexOfSurrogate(text))
        {
            if (at + 1 == text.Length || !char.IsSurrogatePair(text[at], text[at + 1]))
            {
                return true;
            }

            text = text[(at + 2)..];
        }

        return false;
    }

    private static int IndexOfSurrogate(ReadOnlySpan<char> text) => text.IndexOfAnyInRange('\uD800', '\uDFFF');

    /// <summary>A JSON string in which each surrogate is an escape.</summary>
    private static string QuoteWithEscapedSurrogates(ReadOnlySpan<char> text)
    {
        var quoted = new StringBuilder("\"");
        for (var at = IndexOfSurrogate(text); at >= 0; at = IndexOfSurrogate(text))
        {
            var prefix = JsonEncodedText.Encode(text[..at], WriterOptions.Encoder);
            quoted.Append(CultureInfo.InvariantCulture, $"{prefix}\\u{(int)text[at]:X4}");
            text = text[(at + 1)..];
        }

        return $"{quoted}{JsonEncodedText.Encode(text, WriterOptions.Encoder)}\"";
    }
}
