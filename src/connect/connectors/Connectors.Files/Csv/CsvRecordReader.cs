using CsvHelper;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Reads the rows of a table as structs.</summary>
internal sealed class CsvRecordReader : RecordReader
{
    private readonly OpenedFile _file;
    private readonly CsvLayout _layout;
    private readonly CsvSettings _settings;
    private readonly CsvTable _table;
    private readonly BadRecords _badRecords;
    private readonly CsvReader _reader;
    private CsvMalformedReason? _malformedReason;

    /// <summary>How many rows have been read, including titles and the header.</summary>
    private long _row;
    private long _recordsToSkip;

    public CsvRecordReader(OpenedFile file, CsvLayout layout, CsvSettings settings, FileNotes notes, bool isTolerant)
    {
        _file = file;
        _layout = layout;
        _settings = settings;
        _table = layout.Table;
        _badRecords = new BadRecords(file, notes, isTolerant, layout.Warnings);
        _reader = _table.Dialect.Open(file, found => _malformedReason = found.Reason);
    }

    public override void Skip(long count) => _recordsToSkip = count;

    public override bool TryRead(out FileRecord record)
    {
        while (_row < _table.EndRow && TryReadRow())
        {
            _row++;
            var number = _row - _table.Uncounted;
            var malformedReason = _malformedReason;
            _malformedReason = null;
            var isSkipped = number <= _recordsToSkip;
            var needsCheck = !isSkipped || _badRecords.ValidatesSkippedRecords;
            if (!needsCheck || _row <= _table.FirstRow)
            {
                continue;
            }

            var last = CsvRows.FindLastFilledCell(_reader);
            if (last < 0 || _table.Fillers.IsHeader(_reader) || _table.Fillers.IsDashLine(_reader, _row - 1))
            {
                continue;
            }

            try
            {
                if (malformedReason is { } reason && CsvRows.FindQuoteProblem(reason) is { } sentence)
                {
                    throw CreateRowError(sentence);
                }

                if (last >= _table.Width)
                {
                    throw CreateRowError(CsvRows.DescribeExtraCells(_reader, _table.Width));
                }

                record = CreateRecord(number);
                if (!isSkipped)
                {
                    return true;
                }
            }
            catch (DataException e)
            {
                _badRecords.Add(e, number);
            }
        }

        _badRecords.Report();
        record = default;
        return false;
    }

    public override void Dispose() => _reader.Dispose();

    private bool TryReadRow()
    {
        try
        {
            return _reader.Read();
        }
        catch (CsvFormatException e)
        {
            throw CreateRowError(e.Message);
        }
    }

    private DataException CreateRowError(string sentence) =>
        new(CsvRows.PrefixWithPosition(_file, _table.Dialect, _reader, sentence));

    private FileRecord CreateRecord(long number)
    {
        var value = new Struct(_layout.Value);
        foreach (var cell in _layout.Cells)
        {
            var text = _reader.GetSpan(cell.Index);
            var isNull = text.IsEmpty ? IsEmptyCellNull(cell) : !cell.IsText && ColumnGuess.IsNullMarker(text);
            if (isNull)
            {
                if (cell.Field.Schema is { IsOptional: false, Default: null })
                {
                    throw CreateRowError(
                        $"the column '{cell.Field.Name}' is empty, and {SchemaConfig.Value} requires a value.");
                }

                continue;
            }

            if (!cell.Read(RestoreLiteralQuotes(cell.Index, text), out var parsed))
            {
                var failure = _layout.Reader.ExplainFailure(cell.Field.Schema, text);
                throw CreateRowError($"the column '{cell.Field.Name}' has {Example.Of(text, 0).Quoted}, {failure}");
            }

            value[cell.Field.Name] = parsed;
        }

        return new FileRecord(
            number, _reader.RawRecord.Length, _layout.Value, value, _layout.Key,
            SchemaSettings.ExtractKey(_layout.Key, value),
            ReadTimestamp(value));
    }

    private DateTimeOffset? ReadTimestamp(Struct value)
    {
        try
        {
            return _layout.Clock?.Read(value);
        }
        catch (DataException e)
        {
            throw CreateRowError(e.Message);
        }
    }

    /// <summary>
    /// Whether an empty cell is null rather than an empty string. The cells that a short row lacks are null.
    /// </summary>
    private bool IsEmptyCellNull(CsvLayout.Cell cell)
    {
        if (!cell.IsText || cell.Index >= _reader.FieldCount)
        {
            return true;
        }

        return _settings.Nulls switch
        {
            EmptyCells.NEITHER => false,
            EmptyCells.BOTH => true,
            EmptyCells.EMPTY_QUOTES => !_reader.GetRawSpan(cell.Index).IsEmpty,
            _ => _reader.GetRawSpan(cell.Index).IsEmpty,
        };
    }

    /// <summary>
    /// Restores quotes that are part of the text: those in a cell that starts but does not end with a quote, such as
    /// <c>"Big" Joe</c>, and inner quotes that are not doubled.
    /// </summary>
    private ReadOnlySpan<byte> RestoreLiteralQuotes(int index, ReadOnlySpan<byte> text)
    {
        var raw = _reader.GetRawSpan(index);
        if (!_settings.HasQuotes || raw.Length <= text.Length)
        {
            return text;
        }

        if (raw[0] == _settings.Quote && raw.TrimEnd((byte)' ')[^1] != _settings.Quote)
        {
            return raw;
        }

        if (CsvRows.HasLoneQuote(raw, _settings.Quote, out var inner))
        {
            return inner;
        }

        return text;
    }
}
