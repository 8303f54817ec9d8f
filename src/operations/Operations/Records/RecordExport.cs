using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Milena.Operations.Records;

/// <summary>Formats records as JSON Lines or CSV.</summary>
public static class RecordExport
{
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
    /// A header and a row for each record, without line endings. No text in them becomes a formula when a spreadsheet
    /// opens the file.
    /// </summary>
    public static IEnumerable<string> CsvLines(IEnumerable<ShownRecord> records)
    {
        var csv = new CsvFormatter();
        yield return csv.FormatLine(["partition", "offset", "time", "key", "value", "headers"]);
        foreach (var record in records)
        {
            csv.Add(record.Partition.ToString(CultureInfo.InvariantCulture));
            csv.Add(record.Offset.ToString(CultureInfo.InvariantCulture));
            csv.Add(FormatTime(record.Time));
            AddCsvCell(csv, FormatKeyWithWindow(RestoreWholeKey(record.Key)));
            AddCsvCell(csv, record.Value?.Text);
            AddCsvCell(csv, string.Join('\n', record.Headers.Select(header => $"{header.Name}={header.Value}")));
            yield return csv.TakeLine();
        }
    }

    private static void AddCsvCell(CsvFormatter csv, string? text)
    {
        if (string.IsNullOrEmpty(text) || CsvFormatter.IsNumber(text))
        {
            csv.Add(text ?? "");
        }
        else
        {
            csv.AddQuoted(text);
        }
    }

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
