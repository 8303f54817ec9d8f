using System.Text;
using Milena.Sql.Postgres.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>How COPY TO writes rows: as text, as CSV, or in PostgreSQL's binary format.</summary>
internal sealed class CopyFormat
{
    private static readonly string[] Options = ["format", "header", "delimiter", "null", "quote", "escape", "force_quote", "encoding"];

    private readonly bool _isBinary;
    private readonly bool _isCsv;
    private readonly bool _hasHeader;
    private readonly char _delimiter;
    private readonly char _quote;
    private readonly char _escape;
    private readonly string _null;
    private readonly IReadOnlyList<string> _quoted;

    /// <param name="options">By their names in lower case. Only force_quote has several values: names of columns, or <c>*</c>.</param>
    /// <exception cref="SqlException">An option is unknown, or does not fit the others.</exception>
    public CopyFormat(IReadOnlyDictionary<string, IReadOnlyList<string>> options)
    {
        var format = One("format")?.ToLowerInvariant() ?? "text";
        (_isBinary, _isCsv) = format is "text" or "csv" or "binary"
            ? (format == "binary", format == "csv")
            : throw SqlError.Of(SqlError.InvalidParameterValue, $"COPY format \"{format}\" not recognized");
        if (options.Keys.Except(Options[..(_isBinary ? 1 : _isCsv ? ^1 : 4)].Append("encoding")).FirstOrDefault() is { } other)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, $"COPY has no option \"{other}\" for the format {format}");
        }

        if (One("encoding")?.ToUpperInvariant() is not (null or "UTF8" or "UTF-8"))
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "COPY writes only the encoding UTF8");
        }

        _hasHeader = One("header") is { } header && SessionSettings.FlagOf("header", header);
        (_delimiter, _quote) = (Letter("delimiter", _isCsv ? ',' : '\t'), Letter("quote", '"'));
        (_escape, _null, _quoted) = (Letter("escape", _quote), One("null") ?? (_isCsv ? "" : "\\N"), options.GetValueOrDefault("force_quote") ?? []);
        // With these, a reader could not tell values from what is between them.
        if (_null.AsSpan().ContainsAny(_delimiter, '\r', '\n')
            || (_isCsv ? _delimiter == _quote || _null.Contains(_quote) : _delimiter is '\\' or '.' or (>= 'a' and <= 'z') or (>= '0' and <= '9')))
        {
            throw SqlError.Of(SqlError.InvalidParameterValue, "the delimiter, the quote and the null string of COPY do not fit each other");
        }

        string? One(string name) => options.GetValueOrDefault(name) is [var value, ..] ? value : null;

        char Letter(string name, char usual) => One(name) switch
        {
            null => usual,
            [var letter and < '\u0080' and not ('\r' or '\n')] => letter,
            _ => throw SqlError.Of(SqlError.FeatureNotSupported, $"the {name} of COPY takes one ASCII character other than a line break"),
        };
    }

    /// <summary>Writes CopyOutResponse and the header.</summary>
    /// <returns>What writes a row, and what writes the end.</returns>
    public (Action<object?[]> Write, Action End) Begin(Output output, Cursor rows)
    {
        var columns = rows.Columns;
        if (_quoted.FirstOrDefault(name => name != "*" && !columns.Any(column => column.Name == name)) is { } unknown)
        {
            throw SqlError.Of(SqlError.UndefinedColumn, $"column \"{unknown}\" does not exist");
        }

        var format = _isBinary ? 1 : 0;
        output.Begin('H').Byte((byte)format).Int16(columns.Count);
        foreach (var _ in columns)
        {
            output.Int16(format);
        }

        output.End();
        if (_isBinary)
        {
            return BeginBinary(output, rows);
        }

        var line = new StringBuilder();
        if (_hasHeader)
        {
            Line(index => (columns[index].Name, false));
        }

        var isQuoted = columns.Select(column => _quoted.Contains("*") || _quoted.Contains(column.Name)).ToArray();
        return (
            row => Line(index => (row[index] is { } value ? PgText.Format(value, columns[index].Type, rows.Context) : null, isQuoted[index])),
            () => output.Send('c'));

        void Line(Func<int, (string? Text, bool IsQuoted)> field)
        {
            line.Clear();
            for (var i = 0; i < columns.Count; i++)
            {
                var (text, isForced) = field(i);
                _ = i > 0 ? line.Append(_delimiter) : line;
                _ = text is null ? line.Append(_null) : _isCsv ? AppendCsv(line, text, isForced, columns.Count) : AppendText(line, text);
            }

            output.Begin('d').Utf8(line.Append('\n').ToString()).End();
        }
    }

    /// <remarks>Clients expect the signature in one message with the first row, or with the end.</remarks>
    private static (Action<object?[]> Write, Action End) BeginBinary(Output output, Cursor rows)
    {
        var isFirst = true;
        return (RowMessages.Rows(output, rows, [1], BeginData), End);

        void BeginData()
        {
            output.Begin('d');
            if (isFirst)
            {
                // The signature, no flags, and no extension of the header.
                output.Utf8("PGCOPY\n").Byte(0xFF).Utf8("\r\n\0").Int32(0).Int32(0);
                isFirst = false;
            }
        }

        void End()
        {
            BeginData();
            output.Int16(-1).End();
            output.Send('c');
        }
    }

    private StringBuilder AppendText(StringBuilder line, string text)
    {
        foreach (var letter in text)
        {
            _ = "\b\f\n\r\t\v".IndexOf(letter, StringComparison.Ordinal) is >= 0 and var control ? line.Append('\\').Append("bfnrtv"[control])
                : letter == '\\' || letter == _delimiter ? line.Append('\\').Append(letter)
                : line.Append(letter);
        }

        return line;
    }

    private StringBuilder AppendCsv(StringBuilder line, string text, bool isForced, int columns)
    {
        // A line with only \. would mean the end of the data.
        if (!isForced && text != _null && (columns > 1 || text != "\\.") && !text.AsSpan().ContainsAny([_delimiter, _quote, '\r', '\n']))
        {
            return line.Append(text);
        }

        line.Append(_quote);
        foreach (var letter in text)
        {
            (letter == _quote || letter == _escape ? line.Append(_escape) : line).Append(letter);
        }

        return line.Append(_quote);
    }
}
