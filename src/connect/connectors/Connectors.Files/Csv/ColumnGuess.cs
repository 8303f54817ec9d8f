namespace Milena.Connectors.Files;

/// <summary>Finds out what all cells of a column can be read as.</summary>
internal sealed class ColumnGuess(DateSpellings spellings)
{
    private const int LongestValue = 48;

    /// <summary>What databases and programs for statistics write where there is no value.</summary>
    private static readonly byte[][] Marks = [.. new[] { "NULL", "null", "NA", "N/A", "n/a", "#N/A", "NaN", "nan", @"\N" }.Select(System.Text.Encoding.ASCII.GetBytes)];

    private bool _mayBeBoolean = true;
    private NumberShapes _numbers = NumberShapes.Whole | NumberShapes.Point | NumberShapes.Comma;
    private ulong _dates = spellings.All;

    /// <summary>How many cells have a value.</summary>
    public long Count { get; private set; }

    /// <summary>Whether any cell has something in it.</summary>
    public bool HasContent { get; private set; }

    /// <summary>The least and the greatest whole number, to tell years from others.</summary>
    public (long Least, long Greatest) Range { get; private set; } = (long.MaxValue, long.MinValue);

    public bool IsText => Count == 0 || !(_mayBeBoolean || _numbers != 0 || _dates != 0);

    /// <summary>The sign before decimals, where there can be one only.</summary>
    public char? Point => Count == 0 || _numbers.HasFlag(NumberShapes.Whole) ? null : _numbers switch
    {
        NumberShapes.Point => '.',
        NumberShapes.Comma => ',',
        _ => null,
    };

    /// <summary>Which of day and month comes first, where that is sure.</summary>
    public DateOrder? Order => Count > 0 && _dates != 0 && spellings.IsSure(_dates) ? spellings.Choose(_dates, null)?.Order : null;

    /// <summary>Whether a cell of numbers, dates or booleans says that it has no value.</summary>
    public static bool IsMark(ReadOnlySpan<byte> cell)
    {
        if (cell is [(byte)':'])
        {
            return true;
        }

        if (cell.Length is >= 2 and <= 4 && cell[0] is (byte)'N' or (byte)'n' or (byte)'#' or (byte)'\\')
        {
            foreach (var mark in Marks)
            {
                if (cell.SequenceEqual(mark))
                {
                    return true;
                }
            }
        }

        return false;
    }

    public void Add(ReadOnlySpan<byte> cell)
    {
        if (cell.IsEmpty || IsMark(cell))
        {
            HasContent |= !cell.IsEmpty;
            return;
        }

        HasContent = true;
        Count++;
        if (cell.Length > LongestValue)
        {
            (_mayBeBoolean, _numbers, _dates) = (false, 0, 0);
            return;
        }

        _mayBeBoolean = _mayBeBoolean && TryParseBoolean(cell, out _);
        if (_numbers != 0)
        {
            _numbers &= NumberSpelling.ShapesOf(cell);
            if (_numbers.HasFlag(NumberShapes.Whole) && NumberSpelling.TryParseWhole(cell, out var number))
            {
                Range = (Math.Min(Range.Least, number), Math.Max(Range.Greatest, number));
            }
        }

        if (_dates != 0)
        {
            _dates = spellings.Match(_dates, cell);
        }
    }

    /// <param name="point">The file's sign before decimals, from other columns; null where none tells.</param>
    /// <param name="order">The same for day and month.</param>
    /// <param name="doubt">Why it stays a text although it looks like something else; null for nothing.</param>
    public CellType Decide(FieldTypes types, char? point, DateOrder? order, out string? doubt)
    {
        doubt = null;
        if (IsText || types == FieldTypes.None)
        {
            return CellType.Text;
        }

        if (_mayBeBoolean)
        {
            return new CellType(CellKind.Boolean);
        }

        if (_numbers.HasFlag(NumberShapes.Whole))
        {
            return new CellType(CellKind.Whole);
        }

        if (_numbers != 0)
        {
            if ((Point ?? point) is { } sign)
            {
                return new CellType(CellKind.Number, sign);
            }

            doubt = $"its numbers may have decimals or thousands behind the sign: {CsvConfig.Point} decides";
            return CellType.Text;
        }

        if (spellings.Choose(_dates, order) is { } spelling)
        {
            return new CellType(spelling.HasTime ? CellKind.Timestamp : CellKind.Date, Spelling: spelling);
        }

        doubt = $"its dates may begin with the day or the month: {SchemaConfig.DateFormats} decides, such as dd/MM/yyyy";
        return CellType.Text;
    }

    public static bool TryParseBoolean(ReadOnlySpan<byte> cell, out bool value)
    {
        value = System.Text.Ascii.EqualsIgnoreCase(cell, "true"u8);
        return value || System.Text.Ascii.EqualsIgnoreCase(cell, "false"u8);
    }
}

internal enum CellKind
{
    Text,
    Boolean,
    Whole,
    Number,
    Date,
    Timestamp,
}

/// <param name="Point">Of a number: the sign before its decimals.</param>
/// <param name="Spelling">Of a date or a time.</param>
internal sealed record CellType(CellKind Kind, char Point = '.', DateSpelling? Spelling = null)
{
    public static readonly CellType Text = new(CellKind.Text);
}
