using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.Sql.Formats;

/// <summary>Writes a row as a JSON object, or its only column as a bare value. Thread-safe.</summary>
/// <remarks>
/// Names, numbers and texts without escapes go straight into the destination, because most rows have nothing else. The
/// bytes are those that <see cref="SqlJsonCodec.Write"/> gives.
/// </remarks>
internal sealed class JsonRowWriter
{
    /// <summary>Enough for any boolean, integer, decimal or double, and for the quotes of a text.</summary>
    private const int MaxScalarBytes = 32;

    /// <summary>The printable ASCII characters that need no escaping in JSON.</summary>
    private static readonly SearchValues<char> PlainChars = SearchValues.Create(
        [.. Enumerable.Range(' ', '~' - ' ' + 1).Select(code => (char)code).Except("\"\\")]);

    private static readonly JsonWriterOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    [ThreadStatic]
    private static Utf8JsonWriter? _generalWriter;

    private readonly Field[] _fields;
    private readonly byte[] _end;
    private readonly Action<Utf8JsonWriter, object?, SqlType> _writeValue;

    /// <param name="writeValue">Writes the values that are not simple.</param>
    /// <param name="padsDecimals">Whether <paramref name="writeValue"/> pads decimals to a type's scale.</param>
    public JsonRowWriter(
        IReadOnlyList<Column> columns,
        bool isBare,
        Action<Utf8JsonWriter, object?, SqlType> writeValue,
        Func<DecimalType, bool> padsDecimals)
    {
        _writeValue = writeValue;
        _fields =
        [
            .. columns.Select((column, index) => new Field(
                Label: isBare ? [] : CreateLabel(column.Name, isFirst: index == 0),
                column.Type,
                MinScale: column.Type is DecimalType digits && padsDecimals(digits) ? digits.Scale : 0)),
        ];
        var end = columns.Count == 0 ? "{}"u8 : "}"u8;
        _end = isBare ? [] : end.ToArray();
    }

    public void Write(object?[] row, IBufferWriter<byte> destination)
    {
        var json = destination.GetSpan(MaxScalarBytes);
        var position = 0;
        for (var i = 0; i < _fields.Length; i++)
        {
            var field = _fields[i];
            var value = row[i];
            var textLength = (value as string)?.Length ?? 0;
            var maxBytes = field.Label.Length + MaxScalarBytes + textLength + _end.Length;
            if (json.Length - position < maxBytes)
            {
                destination.Advance(position);
                json = destination.GetSpan(maxBytes);
                position = 0;
            }

            position += WriteBytes(field.Label, json[position..]);
            var length = TryWriteSimpleValue(value, field.MinScale, json[position..]);
            position += length;
            if (length == 0)
            {
                destination.Advance(position);
                WriteWithGeneralWriter(value, field.Type, destination);
                json = destination.GetSpan(MaxScalarBytes);
                position = 0;
            }
        }

        position += WriteBytes(_end, json[position..]);
        destination.Advance(position);
    }

    private static byte[] CreateLabel(string name, bool isFirst)
    {
        var start = isFirst ? "{\""u8 : ",\""u8;
        return [.. start, .. JsonEncodedText.Encode(name, Options.Encoder).EncodedUtf8Bytes, .. "\":"u8];
    }

    /// <returns>The number of bytes written; 0 if the value needs the general writer.</returns>
    private static int TryWriteSimpleValue(object? value, int minScale, Span<byte> json)
    {
        int length;
        switch (value)
        {
            case long number:
                Utf8Formatter.TryFormat(number, json, out length);
                return length;
            case string text when !text.AsSpan().ContainsAnyExcept(PlainChars):
                json[0] = (byte)'"';
                Ascii.FromUtf16(text, json[1..], out length);
                json[length + 1] = (byte)'"';
                return length + 2;
            case int number:
                Utf8Formatter.TryFormat(number, json, out length);
                return length;
            case null:
                return WriteBytes("null"u8, json);
            case bool flag:
                return WriteBytes(flag ? "true"u8 : "false"u8, json);
            case double number:
                return SqlJsonCodec.TryFormatWithoutExponent(number, json);
            case decimal number when number.Scale >= minScale:
                number.TryFormat(json, out length, provider: CultureInfo.InvariantCulture);
                return length;
            default:
                return 0;
        }
    }

    private static int WriteBytes(ReadOnlySpan<byte> bytes, Span<byte> json)
    {
        bytes.CopyTo(json);
        return bytes.Length;
    }

    private void WriteWithGeneralWriter(object? value, SqlType type, IBufferWriter<byte> destination)
    {
        _generalWriter ??= new Utf8JsonWriter(destination, Options);
        var writer = _generalWriter;
        writer.Reset(destination);
        _writeValue(writer, value, type);
        writer.Flush();
    }

    /// <param name="Label">All bytes between the previous value and this one.</param>
    /// <param name="MinScale">A decimal with fewer places must be padded.</param>
    private readonly record struct Field(byte[] Label, SqlType Type, int MinScale);
}
