using System.Text;
using Milena.Sql.Postgres.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>How COPY TO writes rows: as text, as CSV, or in PostgreSQL's binary format.</summary>
internal sealed class CopyFormat
{
    // Message types of the COPY protocol.
    private const char CopyOutResponse = 'H';
    private const char CopyData = 'd';
    private const char CopyDone = 'c';

    private static readonly string[] BinaryOptions = ["format", "encoding"];
    private static readonly string[] TextOptions = [.. BinaryOptions, "header", "delimiter", "null"];
    private static readonly string[] CsvOptions = [.. TextOptions, "quote", "escape", "force_quote"];

    private readonly bool _isBinary;
    private readonly bool _isCsv;
    private readonly bool _hasHeader;
    private readonly char _delimiter;
    private readonly char _quote;
    private readonly char _escape;
    private readonly string _nullText;
    private readonly IReadOnlyList<string> _forceQuotedColumns;

    /// <param name="options">
    /// The options, keyed by lowercase name. Only force_quote can have several values: column names, or <c>*</c>.
    /// </param>
    /// <exception cref="SqlException">An option is unknown, or does not fit the others.</exception>
    public CopyFormat(IReadOnlyDictionary<string, IReadOnlyList<string>> options)
    {
        var format = FindOption("format")?.ToLowerInvariant() ?? "text";
        var allowedOptions = format switch
        {
            "text" => TextOptions,
            "csv" => CsvOptions,
            "binary" => BinaryOptions,
            _ => throw SqlError.Of(SqlError.InvalidParameterValue, $"COPY format \"{format}\" not recognized"),
        };
        if (options.Keys.Except(allowedOptions).FirstOrDefault() is { } unknownOption)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported, $"COPY has no option \"{unknownOption}\" for the format {format}");
        }

        if (FindOption("encoding")?.ToUpperInvariant() is not (null or "UTF8" or "UTF-8"))
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "COPY writes only the encoding UTF8");
        }

        _isBinary = format == "binary";
        _isCsv = format == "csv";
        _hasHeader = FindOption("header") is { } header && SessionSettings.ParseFlag("header", header);
        _delimiter = GetCharacterOption("delimiter", _isCsv ? ',' : '\t');
        _quote = GetCharacterOption("quote", '"');
        _escape = GetCharacterOption("escape", _quote);
        var defaultNullText = _isCsv ? "" : "\\N";
        _nullText = FindOption("null") ?? defaultNullText;
        _forceQuotedColumns = options.GetValueOrDefault("force_quote") ?? [];
        if (HasAmbiguousSeparators())
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue,
                "the delimiter, the quote and the null string of COPY do not fit each other");
        }

        string? FindOption(string name) => options.GetValueOrDefault(name) is [var value, ..] ? value : null;

        char GetCharacterOption(string name, char defaultValue) => FindOption(name) switch
        {
            null => defaultValue,
            [var letter and < '\u0080' and not ('\r' or '\n')] => letter,
            _ => throw SqlError.Of(
                SqlError.FeatureNotSupported, $"the {name} of COPY takes one ASCII character other than a line break"),
        };
    }

    /// <summary>Writes CopyOutResponse and the header.</summary>
    /// <returns>A callback that writes one row, and a callback that ends the copy.</returns>
    public (Action<object?[]> Write, Action End) Begin(Output output, Cursor rows)
    {
        var columns = rows.Columns;
        if (_forceQuotedColumns.FirstOrDefault(name => name != "*" && !columns.Any(column => column.Name == name))
            is { } unknown)
        {
            throw SqlError.Of(SqlError.UndefinedColumn, $"column \"{unknown}\" does not exist");
        }

        var format = _isBinary ? 1 : 0;
        output.Begin(CopyOutResponse).Byte((byte)format).Int16(columns.Count);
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
            WriteLine(index => (columns[index].Name, false));
        }

        var isQuoted = columns.Select(
            column => _forceQuotedColumns.Contains("*") || _forceQuotedColumns.Contains(column.Name)).ToArray();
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
                    line.Append(_delimiter);
                }

                if (text is null)
                {
                    line.Append(_nullText);
                }
                else if (_isCsv)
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

    /// <summary>
    /// Whether the delimiter, quote and null string conflict, so that the output could not be parsed unambiguously.
    /// </summary>
    private bool HasAmbiguousSeparators()
    {
        if (_nullText.AsSpan().ContainsAny(_delimiter, '\r', '\n'))
        {
            return true;
        }

        if (_isCsv)
        {
            return _delimiter == _quote || _nullText.Contains(_quote);
        }

        return _delimiter is '\\' or '.' or (>= 'a' and <= 'z') or (>= '0' and <= '9');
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
            else if (letter == '\\' || letter == _delimiter)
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

        line.Append(_quote);
        foreach (var letter in text)
        {
            if (letter == _quote || letter == _escape)
            {
                line.Append(_escape);
            }

            line.Append(letter);
        }

        line.Append(_quote);
    }

    private bool NeedsCsvQuotes(string text, int columnCount)
    {
        // A line with only \. would mean the end of the data.
        var looksLikeEndMarker = columnCount <= 1 && text == "\\.";
        return text == _nullText || looksLikeEndMarker || text.AsSpan().ContainsAny([_delimiter, _quote, '\r', '\n']);
    }
}
