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
    private CsvMalformedReason? _wrong;
    private long _row;
    private long _readBefore;

    public CsvRecordReader(OpenedFile file, CsvLayout layout, CsvSettings settings, FileNotes notes, bool isTolerant)
    {
        _file = file;
        _layout = layout;
        _settings = settings;
        _table = layout.Table;
        _badRecords = new BadRecords(file, notes, isTolerant, layout.Warnings);
        _reader = _table.Dialect.Open(file, found => _wrong = found.Reason);
    }

    public override void Skip(long count) => _readBefore = count;

    public override bool TryRead(out FileRecord record)
    {
        while (_row < _table.EndRow && Read())
        {
            _row++;
            var number = _row - _table.Uncounted;
            var malformedReason = _wrong;
            _wrong = null;
            var isSkipped = number <= _readBefore;
            var needsCheck = !isSkipped || _badRecords.ChecksSkipped;
            if (!needsCheck || _row <= _table.FirstRow)
            {
                continue;
            }

            var last = CsvRows.LastFilled(_reader);
            if (last < 0 || _table.Fillers.IsHeader(_reader) || _table.Fillers.IsRule(_reader, _row - 1))
            {
                continue;
            }

            try
            {
                if (malformedReason is { } reason && CsvRows.FindQuoteProblem(reason) is { } sentence)
                {
                    throw Bad(sentence);
                }

                if (last >= _table.Width)
                {
                    throw Bad(CsvRows.TooLong(_reader, _table.Width));
                }

                record = Make(number);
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

    private bool Read()
    {
        try
        {
            return _reader.Read();
        }
        catch (CsvFormatException e)
        {
            throw Bad(e.Message);
        }
    }

    private DataException Bad(string sentence) => new(CsvRows.At(_file, _table.Dialect, _reader, sentence));

    private FileRecord Make(long number)
    {
        var value = new Struct(_layout.Value);
        foreach (var cell in _layout.Cells)
        {
            var text = _reader.GetSpan(cell.Index);
            var isNull = text.IsEmpty ? IsNull(cell) : !cell.IsText && ColumnGuess.IsMark(text);
            if (isNull)
            {
                if (cell.Field.Schema is { IsOptional: false, Default: null })
                {
                    throw Bad($"the column '{cell.Field.Name}' is empty, and {SchemaConfig.Value} requires a value.");
                }

                continue;
            }

            if (!cell.Read(Raw(cell.Index, text), out var parsed))
            {
                var failure = _layout.Reader.ExplainFailure(cell.Field.Schema, text);
                throw Bad($"the column '{cell.Field.Name}' has {Example.Of(text, 0).Quoted}, {failure}");
            }

            value[cell.Field.Name] = parsed;
        }

        return new FileRecord(number, _reader.RawRecord.Length, _layout.Value, value, _layout.Key, SchemaSettings.KeyOf(_layout.Key, value),
            TimeOf(value));
    }

    private DateTimeOffset? TimeOf(Struct value)
    {
        try
        {
            return _layout.Clock?.Read(value);
        }
        catch (DataException e)
        {
            throw Bad(e.Message);
        }
    }

    /// <summary>Whether an empty cell is null rather than an empty string. The cells that a short row lacks are null.</summary>
    private bool IsNull(CsvLayout.Cell cell)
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

    /// <summary>Keeps the quotes of a cell that only begins with one, such as "Big" Joe, and those that are not doubled.</summary>
    private ReadOnlySpan<byte> Raw(int index, ReadOnlySpan<byte> text)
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

        if (_file.Rules != ReadingRules.First && CsvRows.HasLoneQuote(raw, _settings.Quote, out var inner))
        {
            return inner;
        }

        return text;
    }
}
