using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Milena.Operations.Records;

/// <summary>Writes records for other programs: one JSON object in each line, or rows for a spreadsheet.</summary>
public static class RecordExport
{
    public const string CsvHead = "partition,offset,time,key,value,headers\r\n";

    /// <summary>What a spreadsheet takes as the beginning of a formula; the last four are the wide forms that it also knows.</summary>
    private const string FormulaStarts = "=+-@\uff1d\uff0b\uff0d\uff20";

    private static readonly JsonWriterOptions Lenient = new() { Encoder = RecordDecoder.PlainJson.Encoder, SkipValidation = true };

    /// <summary>The record as one line of JSON, without the line's end. Keys and values with fields are objects, and all others texts.</summary>
    public static string JsonLine(ShownRecord record)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, Lenient))
        {
            json.WriteStartObject();
            json.WriteString("topic", record.Topic);
            json.WriteNumber("partition", record.Partition);
            json.WriteNumber("offset", record.Offset);
            json.WriteString("time", Moment(record.Time));
            Write(json, "key", record.Key);
            Write(json, "value", record.Value);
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

    /// <summary>The record as a row under <see cref="CsvHead"/>. No text in it becomes a formula when a spreadsheet opens the file.</summary>
    public static string CsvLine(ShownRecord record) => string.Create(
        CultureInfo.InvariantCulture,
        $"{record.Partition},{record.Offset},{Moment(record.Time)},{Cell(record.Key?.Text)},{Cell(record.Value?.Text)},{Cell(string.Join('\n', record.Headers.Select(header => $"{header.Name}={header.Value}")))}\r\n");

    /// <summary>A text that no spreadsheet takes for a formula. Numbers stay as they are.</summary>
    /// <remarks>
    /// An apostrophe before what would begin a formula makes it a text. Spreadsheets in many languages separate cells at semicolons, and some files are opened with tabs: then a cell may
    /// begin within the text, so that a sign after those is treated in the same way.
    /// </remarks>
    public static string WithoutFormula(string text)
    {
        if (IsNumber(text))
        {
            return text;
        }

        var plain = new StringBuilder(text.Length + 8);
        var isStart = true;
        foreach (var one in text)
        {
            if (isStart && FormulaStarts.Contains(one))
            {
                plain.Append('\'');
            }

            isStart = one is ';' or '\t' or '\r' or '\n' || (isStart && (one == '"' || char.IsWhiteSpace(one)));
            plain.Append(one);
        }

        return plain.ToString();
    }

    internal static string Cell(string? text) =>
        string.IsNullOrEmpty(text) ? "" : IsNumber(text) ? text : $"\"{WithoutFormula(text).Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private static bool IsNumber(string text) => double.TryParse(
        text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out _);

    private static void Write(Utf8JsonWriter json, string name, ShownPart? part)
    {
        json.WritePropertyName(name);
        if (part is null)
        {
            json.WriteNullValue();
        }
        else if (part is { IsJson: true, IsCut: false })
        {
            // Data may have line ends between its members, and the result is one line.
            using var document = JsonDocument.Parse(part.Text, new JsonDocumentOptions { MaxDepth = 1000 });
            document.WriteTo(json);
        }
        else
        {
            json.WriteStringValue(part.Text);
        }
    }

    private static string Moment(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
}
