using System.Text;
using System.Text.Json;

namespace Milena.Cli.Tables;

/// <summary>A table that can be written as text or as JSON.</summary>
internal interface ITable
{
    bool IsEmpty { get; }

    /// <summary>Writes aligned lines, the headers first.</summary>
    void Write(TextWriter text);

    /// <summary>Writes a JSON array with one object per row.</summary>
    void Write(Utf8JsonWriter json);
}

/// <inheritdoc cref="ITable"/>
internal sealed class Table<T>(IEnumerable<T> rows, params IReadOnlyList<Column<T>> columns) : ITable
{
    private const string ColumnSeparator = "  ";

    public bool IsEmpty => !rows.Any();

    public void Write(TextWriter text)
    {
        var headers = columns.Select(column => column.Name.ToUpperInvariant()).ToArray();
        var areNumbers = new bool[columns.Count];
        var lines = new List<string[]> { headers };
        foreach (var row in rows)
        {
            var line = new string[columns.Count];
            for (var i = 0; i < line.Length; i++)
            {
                var value = columns[i].Value(row);
                areNumbers[i] |= Cell.IsNumber(value);
                line[i] = Cell.FormatText(value);
            }

            lines.Add(line);
        }

        var widths = new int[columns.Count];
        foreach (var line in lines)
        {
            for (var i = 0; i < line.Length; i++)
            {
                widths[i] = Math.Max(widths[i], TextWidth.Of(line[i]));
            }
        }

        var builder = new StringBuilder();
        foreach (var line in lines)
        {
            builder.Clear();
            AppendAlignedCells(builder, line, widths, areNumbers);
            text.WriteLine(builder);
        }
    }

    public void Write(Utf8JsonWriter json)
    {
        json.WriteStartArray();
        foreach (var row in rows)
        {
            WriteRow(json, row);
        }

        json.WriteEndArray();
    }

    /// <summary>Writes each row as a separate top-level JSON object.</summary>
    /// <param name="next">Called after each row.</param>
    public void WriteRows(Utf8JsonWriter json, Action next)
    {
        foreach (var row in rows)
        {
            WriteRow(json, row);
            next();
        }
    }

    /// <summary>Aligns numbers on the right and other values on the left, without trailing spaces.</summary>
    private static void AppendAlignedCells(StringBuilder line, string[] cells, int[] widths, bool[] areNumbers)
    {
        for (var i = 0; i < cells.Length; i++)
        {
            if (i > 0)
            {
                line.Append(ColumnSeparator);
            }

            var padding = widths[i] - TextWidth.Of(cells[i]);
            if (areNumbers[i])
            {
                line.Append(' ', padding).Append(cells[i]);
            }
            else if (i == cells.Length - 1)
            {
                line.Append(cells[i]);
            }
            else
            {
                line.Append(cells[i]).Append(' ', padding);
            }
        }
    }

    private void WriteRow(Utf8JsonWriter json, T row)
    {
        json.WriteStartObject();
        foreach (var column in columns)
        {
            json.WritePropertyName(Cell.ToPropertyName(column.Name));
            Cell.Write(json, column.Value(row));
        }

        json.WriteEndObject();
    }
}
