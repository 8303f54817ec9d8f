using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.Cli.Tables;

/// <summary>Writes command results as human-readable text, or as JSON with one object per line.</summary>
internal sealed class Output(TextWriter writer, bool isJson)
{
    /// <summary>
    /// Non-ASCII letters are not escaped. Control characters, which a terminal would interpret, still are.
    /// </summary>
    private static readonly JsonWriterOptions JsonOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private ArrayBufferWriter<byte>? _buffer;
    private Utf8JsonWriter? _json;

    public bool IsJson => isJson;

    /// <summary>
    /// Selects a name or value by output format, so that JSON output keeps its released wording, which scripts rely on.
    /// </summary>
    public string TextOrJson(string text, string json) => isJson ? json : text;

    /// <summary>Writes rows as a table, or as one JSON object per row.</summary>
    /// <param name="whenEmpty">The message for text output when there are no rows.</param>
    public void WriteRows<T>(IReadOnlyCollection<T> rows, string whenEmpty, params IReadOnlyList<Column<T>> columns)
    {
        var table = new Table<T>(rows, columns);
        if (isJson)
        {
            table.WriteRows(GetJsonWriter(), FlushJsonLine);
        }
        else if (rows.Count == 0)
        {
            writer.WriteLine(whenEmpty);
        }
        else
        {
            using var text = new StringWriter { NewLine = writer.NewLine };
            table.Write(text);
            writer.Write(text.GetStringBuilder());
        }
    }

    /// <summary>Prints one item: a line for each field, and then its tables.</summary>
    /// <param name="fields">Values of a kind that <see cref="Cell"/> knows, or an <see cref="ITable"/>.</param>
    public void WriteDetails(params IReadOnlyList<(string Name, object? Value)> fields)
    {
        if (isJson)
        {
            WriteJsonObject(fields);
            return;
        }

        using var text = new StringWriter { NewLine = writer.NewLine };
        var width = fields.Where(field => field.Value is not ITable)
            .Select(field => field.Name.Length)
            .DefaultIfEmpty()
            .Max();
        foreach (var (name, value) in fields)
        {
            if (value is ITable table)
            {
                if (!table.IsEmpty)
                {
                    text.WriteLine();
                    table.Write(text);
                }
            }
            else
            {
                text.WriteLine($"{name.PadRight(width)}  {Cell.FormatText(value)}");
            }
        }

        writer.Write(text.GetStringBuilder());
    }

    /// <summary>Writes the outcome of a command.</summary>
    /// <param name="sentence">The message for text output.</param>
    /// <param name="fields">The properties for JSON output.</param>
    public void WriteResult(string sentence, params IReadOnlyList<(string Name, object? Value)> fields)
    {
        if (isJson)
        {
            WriteJsonObject(fields);
        }
        else
        {
            writer.WriteLine(SafeText.Line(sentence));
        }
    }

    public void Flush() => writer.Flush();

    private void WriteJsonObject(IReadOnlyList<(string Name, object? Value)> fields)
    {
        var json = GetJsonWriter();
        json.WriteStartObject();
        foreach (var (name, value) in fields)
        {
            json.WritePropertyName(Cell.ToPropertyName(name));
            Cell.Write(json, value);
        }

        json.WriteEndObject();
        FlushJsonLine();
    }

    private Utf8JsonWriter GetJsonWriter()
    {
        if (_json is null)
        {
            _buffer = new ArrayBufferWriter<byte>();
            _json = new Utf8JsonWriter(_buffer, JsonOptions);
        }

        return _json;
    }

    private void FlushJsonLine()
    {
        _json!.Flush();
        writer.WriteLine(Encoding.UTF8.GetString(_buffer!.WrittenSpan));
        _buffer.ResetWrittenCount();
        _json.Reset();
    }
}
