using System.Buffers;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Parses the formats text and CSV of COPY: finds the lines, and converts their fields.</summary>
/// <remarks>Lines end with LF or CRLF, or with CR if the first one does. A byte order mark is skipped.</remarks>
internal sealed class TextCopyParser : CopyParser
{
    private static readonly DefaultValue Default = new();

    private readonly CopyOptions _options;
    private readonly IReadOnlyList<ResultColumn> _columns;
    private readonly PgContext _context;
    private readonly CopyFields _fields;
    private readonly bool[] _isNeverNull;
    private readonly bool[] _isNullInQuotes;
    private readonly ArrayBufferWriter<byte> _line = new();
    private long _lineCount;
    private bool _isQuoted;
    private bool _isEscaped;
    private bool _followsCarriageReturn;
    private bool _endsLinesWithCarriageReturn;
    private bool _hasEnded;

    public TextCopyParser(CopyOptions options, IReadOnlyList<ResultColumn> columns, PgContext context)
    {
        _options = options;
        _columns = columns;
        _context = context;
        _fields = new CopyFields(options);
        List<string> names = [.. columns.Select(column => column.Name)];
        _isNeverNull = options.SelectColumns("force_not_null", names);
        _isNullInQuotes = options.SelectColumns("force_null", names);
    }

    public override int BufferBytes => 2 * _line.Capacity;

    public override object?[]? ReadRow(ref ReadOnlyMemory<byte> data, bool isLast)
    {
        Line = _lineCount + 1;
        while (!_hasEnded && (TryCompleteLine(ref data) || (isLast && HasUnendedLine())))
        {
            _followsCarriageReturn = false;
            _lineCount++;
            var row = ParseLine(_line.WrittenSpan);
            _line.ResetWrittenCount();
            if (row is not null)
            {
                return row;
            }

            Line = _lineCount + 1;
        }

        return null;
    }

    private bool HasUnendedLine() => _line.WrittenCount > 0 || _followsCarriageReturn;

    /// <summary>Moves data into the line, up to its end.</summary>
    private bool TryCompleteLine(ref ReadOnlyMemory<byte> data)
    {
        while (!data.IsEmpty)
        {
            if (_followsCarriageReturn)
            {
                EndLineAtCarriageReturn(ref data);
                return true;
            }

            var bytes = data.Span;
            var length = FindLineBreak(bytes);
            if (_line.WrittenCount + length > MaxRowBytes)
            {
                throw _isQuoted ? CreateFormatError("a quote is not closed") : CreateTooLongError();
            }

            _line.Write(bytes[..length]);
            if (length == bytes.Length)
            {
                data = default;
                return false;
            }

            data = data[(length + 1)..];
            if (bytes[length] == '\n')
            {
                return true;
            }

            _followsCarriageReturn = true;
        }

        return false;
    }

    private void EndLineAtCarriageReturn(ref ReadOnlyMemory<byte> data)
    {
        if (data.Span[0] == '\n')
        {
            data = data[1..];
            return;
        }

        _endsLinesWithCarriageReturn |= _lineCount == 0;
        if (!_endsLinesWithCarriageReturn)
        {
            throw CreateFormatError(@"a value has a carriage return; put it in quotes in CSV, or write \r in text");
        }
    }

    /// <returns>The index of the first CR or LF that is no part of a value; the length if there is none.</returns>
    private int FindLineBreak(ReadOnlySpan<byte> bytes)
    {
        for (var i = 0; i < bytes.Length; i++)
        {
            var next = (char)bytes[i];
            if (_isEscaped)
            {
                _isEscaped = false;
            }
            else if (BeginsEscape(next))
            {
                _isEscaped = true;
            }
            else if (_options.IsCsv && next == _options.Quote)
            {
                _isQuoted = !_isQuoted;
            }
            else if (!_isQuoted && next is '\r' or '\n')
            {
                return i;
            }
        }

        return bytes.Length;
    }

    /// <remarks>A doubled quote needs no such state: it closes the quotes, and opens them again.</remarks>
    private bool BeginsEscape(char next) =>
        _options.IsCsv ? _isQuoted && next == _options.Escape && next != _options.Quote : next == '\\';

    /// <returns>Null for the header, and for the line that ends the data.</returns>
    private object?[]? ParseLine(ReadOnlySpan<byte> line)
    {
        var isFirst = _lineCount == 1;
        if (isFirst && line.StartsWith("\uFEFF"u8))
        {
            line = line["\uFEFF"u8.Length..];
        }

        if (line.SequenceEqual(@"\."u8))
        {
            _hasEnded = true;
            return null;
        }

        if (isFirst && _options.HasHeader)
        {
            CheckHeader(line);
            return null;
        }

        var fields = _fields.Split(line);
        if (fields.Count != _columns.Count)
        {
            var problem = fields.Count == 1
                ? $"the line has one value for {_columns.Count} columns; check the options FORMAT csv and DELIMITER"
                : $"the line has {fields.Count} values for {_columns.Count} columns";
            throw CreateFormatError(problem);
        }

        return [.. fields.Select(ConvertField)];
    }

    private void CheckHeader(ReadOnlySpan<byte> line)
    {
        var names = _columns.Select(column => column.Name).ToList();
        if (_options.MatchesHeader && !_fields.Split(line).Select(field => field.Text).SequenceEqual(names))
        {
            throw CreateFormatError($"the header does not name the columns {string.Join(", ", names)}");
        }
    }

    private object? ConvertField(CopyField field, int index)
    {
        var isNull = field.IsNull ? !_isNeverNull[index] : _isNullInQuotes[index] && field.Text == _options.NullText;
        if (isNull)
        {
            return null;
        }

        if (field.IsDefault)
        {
            return Default;
        }

        Column = _columns[index].Name;
        var value = PgText.ParseConstant(field.Text, _columns[index].Type, _context);
        Column = null;
        return value;
    }
}
