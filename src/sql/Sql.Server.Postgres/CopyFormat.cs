using System.Text;
using Milena.Sql.Postgres.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>How COPY TO writes rows: as text, as CSV, or in PostgreSQL's binary format.</summary>
internal sealed class CopyFormat(CopyOptions options)
{
    // Message types of the COPY protocol.
    private const char CopyOutResponse = 'H';
    private const char CopyData = 'd';
    private const char CopyDone = 'c';

    /// <summary>Writes CopyOutResponse and the header.</summary>
    /// <returns>A callback that writes one row, and a callback that ends the copy.</returns>
    public (Action<object?[]> Write, Action End) Begin(Output output, Cursor rows)
    {
        var columns = rows.Columns;
        var isQuoted = options.SelectColumns("force_quote", [.. columns.Select(column => column.Name)]);
        var format = options.IsBinary ? 1 : 0;
        output.Begin(CopyOutResponse).Byte((byte)format).Int16(columns.Count);
        foreach (var _ in columns)
        {
            output.Int16(format);
        }

        output.End();
        if (options.IsBinary)
        {
            return BeginBinary(output, rows);
        }

        var line = new StringBuilder();
        if (options.HasHeader)
        {
            WriteLine(index => (columns[index].Name, false));
        }

        return (WriteRow, () => output.Send(CopyDone));

        void WriteRow(object?[] row) => WriteLine(index =>
        {
            var text = row[index] is { } value ? PgText.Format(value, columns[index].Type, rows.Context) : null;
            return (text, isQuoted[index]);
        });

        void WriteLine(Func<int, (string? Text, bool IsQuoted)> getField)
        {
            line.Clear();
            for (var i = 0; i < columns.Count; i++)
            {
                var (text, isForced) = getField(i);
                if (i > 0)
                {
                    line.Append(options.Delimiter);
                }

                if (text is null)
                {
                    line.Append(options.NullText);
                }
                else if (options.IsCsv)
                {
                    AppendCsv(line, text, isForced, columns.Count);
                }
                else
                {
                    AppendText(line, text);
                }
            }

            output.Begin(CopyData).Utf8(line.Append('\n').ToString()).End();
        }
    }

    /// <remarks>
    /// Clients expect the file header in the same message as the first row or, if there are no rows, as the trailer.
    /// </remarks>
    private static (Action<object?[]> Write, Action End) BeginBinary(Output output, Cursor rows)
    {
        var isFirst = true;
        return (RowMessages.CreateRowWriter(output, rows, [Portal.BinaryFormat], BeginData), End);

        void BeginData()
        {
            output.Begin(CopyData);
            if (isFirst)
            {
                // The signature, no flags, and no extension of the header.
                output.Utf8("PGCOPY\n").Byte(0xFF).Utf8("\r\n\0").Int32(0).Int32(0);
                isFirst = false;
            }
        }

        void End()
        {
            // The trailer is a field count of -1.
            BeginData();
            output.Int16(-1).End();
            output.Send(CopyDone);
        }
    }

    private void AppendText(StringBuilder line, string text)
    {
        foreach (var letter in text)
        {
            var controlIndex = "\b\f\n\r\t\v".IndexOf(letter, StringComparison.Ordinal);
            if (controlIndex >= 0)
            {
                line.Append('\\').Append("bfnrtv"[controlIndex]);
            }
            else if (letter == '\\' || letter == options.Delimiter)
            {
                line.Append('\\').Append(letter);
            }
            else
            {
                line.Append(letter);
            }
        }
    }

    private void AppendCsv(StringBuilder line, string text, bool isForced, int columnCount)
    {
        if (!isForced && !NeedsCsvQuotes(text, columnCount))
        {
            line.Append(text);
            return;
        }

        line.Append(options.Quote);
        foreach (var letter in text)
        {
            if (letter == options.Quote || letter == options.Escape)
            {
                line.Append(options.Escape);
            }

            line.Append(letter);
        }

        line.Append(options.Quote);
    }

    private bool NeedsCsvQuotes(string text, int columnCount)
    {
        // A line with only \. would mean the end of the data.
        var looksLikeEndMarker = columnCount <= 1 && text == "\\.";
        var hasSeparator = text.AsSpan().ContainsAny([options.Delimiter, options.Quote, '\r', '\n']);
        return text == options.NullText || looksLikeEndMarker || hasSeparator;
    }
}
