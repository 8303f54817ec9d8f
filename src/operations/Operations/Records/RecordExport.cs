using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Milena.Operations.Records;

/// <summary>Formats records as JSON Lines or CSV.</summary>
public static class RecordExport
{
    public const string CsvHead = "partition,offset,time,key,value,headers\r\n";

    /// <summary>
    /// The characters that start a formula in a spreadsheet. The last four are their full-width forms.
    /// </summary>
    private const string FormulaStarts = "=+-@\uff1d\uff0b\uff0d\uff20";

    private static readonly JsonWriterOptions NonValidatingOptions = new()
    {
        Encoder = RecordDecoder.PlainJson.Encoder,
        SkipValidation = true,
    };

    /// <summary>
    /// The record as one line of JSON, without a line ending. Structured keys and values are objects; all others are
    /// strings.
    /// </summary>
    public static string JsonLine(ShownRecord record)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, NonValidatingOptions))
        {
            json.WriteStartObject();
            json.WriteString("topic", record.Topic);
            json.WriteNumber("partition", record.Partition);
            json.WriteNumber("offset", record.Offset);
            json.WriteString("time", FormatTime(record.Time));
            WritePart(json, "key", RestoreWholeKey(record.Key));
            if (record.Key?.Window is { } window)
            {
                WritePart(json, "windowKey", record.Key);
                json.WriteString("window", FormatWindow(window));
            }

            WritePart(json, "value", record.Value);
            if (record.Damage is not null)
            {
                json.WriteString("damage", record.Damage);
            }

            if (record.Headers.Count > 0)
            {
                json.WriteStartArray("headers");
                foreach (var header in record.Headers)
                {
                    json.WriteStartObject();
                    json.WriteString("name", header.Name);
                    json.WriteString("value", header.Value);
                    json.WriteEndObject();
                }

                json.WriteEndArray();
            }

            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    /// <summary>
    /// The record as a row under <see cref="CsvHead"/>. No text in it becomes a formula when a spreadsheet opens the
    /// file.
    /// </summary>
    public static string CsvLine(ShownRecord record)
    {
        var key = FormatCsvCell(FormatKeyWithWindow(RestoreWholeKey(record.Key)));
        var value = FormatCsvCell(record.Value?.Text);
        var headers = FormatCsvCell(
            string.Join('\n', record.Headers.Select(header => $"{header.Name}={header.Value}")));
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{record.Partition},{record.Offset},{FormatTime(record.Time)},{key},{value},{headers}\r\n");
    }

    /// <summary>Escapes a string so that no spreadsheet treats it as a formula. Numbers stay unchanged.</summary>
    /// <remarks>
    /// An apostrophe is put before a character that would start a formula. The same is done after semicolons and tabs:
    /// many locales and import settings split cells there, so a cell may begin inside the string.
    /// </remarks>
    public static string WithoutFormula(string text)
    {
        if (IsNumber(text))
        {
            return text;
        }

        var escaped = new StringBuilder(text.Length + 8);
        var isCellStart = true;
        foreach (var character in text)
        {
            if (isCellStart && FormulaStarts.Contains(character))
            {
                escaped.Append('\'');
            }

            var isSeparator = character is ';' or '\t' or '\r' or '\n';
            var isLeadingFiller = isCellStart && (character == '"' || char.IsWhiteSpace(character));
            isCellStart = isSeparator || isLeadingFiller;
            escaped.Append(character);
        }

        return escaped.ToString();
    }

    internal static string FormatCsvCell(string? text)
    {
        if (string.IsNullOrEmpty(text))
        {
            return "";
        }

        if (IsNumber(text))
        {
            return text;
        }

        return $"\"{WithoutFormula(text).Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
    }

    private static bool IsNumber(string text) => double.TryParse(
        text,
        NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent,
        CultureInfo.InvariantCulture,
        out _);

    private static void WritePart(Utf8JsonWriter json, string name, ShownPart? part)
    {
        json.WritePropertyName(name);
        if (part is null)
        {
            json.WriteNullValue();
        }
        else if (part is { IsJson: true, IsCut: false })
        {
            // Write the JSON again, because it may contain line breaks and the result must be one line.
            using var document = part.ParseJson();
            document.WriteTo(json);
        }
        else
        {
            json.WriteStringValue(part.Text);
        }
    }

    /// <summary>
    /// Returns a windowed key as its original bytes. The window is only a guess, and removing it would change the key.
    /// </summary>
    private static ShownPart? RestoreWholeKey(ShownPart? key) =>
        key?.Hex is { } hex ? new ShownPart(PartFormat.Hex, hex, key.Bytes) : key;

    internal static string? FormatKeyWithWindow(ShownPart? key) =>
        key?.Window is { } window ? $"{key.Text}@{FormatWindow(window)}" : key?.Text;

    private static string FormatWindow(KeyWindow window) =>
        window.End is { } end ? $"{FormatTime(window.Start)}/{FormatTime(end)}" : FormatTime(window.Start);

    private static string FormatTime(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
}
