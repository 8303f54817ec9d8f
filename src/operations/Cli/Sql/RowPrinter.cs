using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Client.Sql;
using Milena.Operations.Records;

namespace Milena.Cli.Sql;

/// <summary>How results are written.</summary>
internal enum OutputFormat
{
    Table,

    /// <summary>One JSON object per line.</summary>
    Json,

    Csv,
}

/// <summary>Prints the rows of one query as they arrive.</summary>
/// <param name="goesOn">Whether this is a push query, which keeps running and waits for new rows.</param>
internal sealed class RowPrinter(
    Screen screen, OutputFormat format, TableSettings settings, IReadOnlyList<SqlColumn> columns, bool goesOn)
{
    /// <summary>How many rows are sampled to choose the column widths of a table.</summary>
    private const int MaxSample = 200;

    private static readonly JsonWriterOptions JsonOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly string[] _headers = [.. columns.Select(column => column.Name)];
    private readonly List<IReadOnlyList<string>> _sample = [];
    private TextTable? _table;
    private long _rowCount;

    private CsvFormatter Csv => field ??= new CsvFormatter();

    /// <summary>Formats a value for table or CSV output: strings without quotes, anything else as JSON.</summary>
    public static string FormatValue(JsonElement value) =>
        value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText();

    public void Write(SqlRow row)
    {
        if (format == OutputFormat.Csv && _rowCount == 0)
        {
            screen.WriteData(Csv.FormatLine(_headers));
        }

        _rowCount++;
        var values = Enumerable.Range(0, columns.Count).Select(column => row[column]);
        if (format == OutputFormat.Json)
        {
            screen.WriteData(FormatJsonRow(row));
        }
        else if (format == OutputFormat.Csv)
        {
            var cells = values.Select(value => value.ValueKind == JsonValueKind.Null ? "" : FormatValue(value));
            screen.WriteData(Csv.FormatLine(cells));
        }
        else if (_table is not null)
        {
            screen.WriteLine(_table.FormatRow([.. values.Select(FormatValue)]));
        }
        else
        {
            _sample.Add([.. values.Select(FormatValue)]);
            if (_sample.Count == MaxSample)
            {
                StartTableFromSample(hasAllRows: false);
            }
        }
    }

    /// <summary>
    /// Prints the rows that were held back for sampling. For a push query it prints at least the header, to show that
    /// the query has started.
    /// </summary>
    public void FlushSample()
    {
        var needsHeader = goesOn && _table is null && format == OutputFormat.Table;
        if (_sample.Count > 0 || needsHeader)
        {
            StartTableFromSample(hasAllRows: false);
        }
    }

    public void End()
    {
        if (format == OutputFormat.Csv && _rowCount == 0)
        {
            screen.WriteData(Csv.FormatLine(_headers));
        }
        else if (format == OutputFormat.Table)
        {
            if (_table is null)
            {
                StartTableFromSample(hasAllRows: true);
            }

            screen.WriteLine(_rowCount == 1 ? "1 row" : $"{_rowCount} rows");
        }
    }

    private void StartTableFromSample(bool hasAllRows)
    {
        var areNumbers = columns.Select(
            column => column.Type.Split('(')[0] is "INTEGER" or "BIGINT" or "DOUBLE" or "DECIMAL").ToArray();
        _table = new TextTable(_headers, areNumbers, _sample, screen.Width, fills: !hasAllRows, settings);
        screen.WriteLine(_table.Head);
        foreach (var row in _sample)
        {
            screen.WriteLine(_table.FormatRow(row));
        }

        _sample.Clear();
    }

    private string FormatJsonRow(SqlRow row)
    {
        using var json = new MemoryStream();
        using (var writer = new Utf8JsonWriter(json, JsonOptions))
        {
            writer.WriteStartObject();
            for (var i = 0; i < columns.Count; i++)
            {
                writer.WritePropertyName(columns[i].Name);
                row[i].WriteTo(writer);
            }

            writer.WriteEndObject();
        }

        return Encoding.UTF8.GetString(json.GetBuffer(), 0, (int)json.Length);
    }
}
