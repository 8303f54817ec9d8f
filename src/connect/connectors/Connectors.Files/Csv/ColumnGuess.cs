namespace Milena.Connectors.Files;

/// <summary>Finds out what all cells of a column can be read as.</summary>
internal sealed class ColumnGuess(DateSpellings spellings)
{
    private const int LongestValue = 48;

    /// <summary>What databases and programs for statistics write where there is no value.</summary>
    private static readonly byte[][] Marks = [.. new[] { "NULL", "null", "NA", "N/A", "n/a", "#N/A", "NaN", "nan", @"\N" }.Select(System.Text.Encoding.ASCII.GetBytes)];

    private bool _mayBeBoolean = true;
    private NumberShapes _numbers = NumberShapes.Whole | NumberShapes.Point | NumberShapes.Comma;

    /// <summary>The spellings in which some cell has decimals or an exponent.</summary>
    private NumberShapes _fractions;
    private bool _hasSpaces;
    private ulong _dates = spellings.All;

    /// <summary>How many cells have a value.</summary>
    public long Count { get; private set; }

    /// <summary>Whether any cell has something in it.</summary>
    public bool HasContent { get; private set; }

    /// <summary>The least and the greatest whole number, to tell years from others.</summary>
    public (long Least, long Greatest) Range { get; private set; } = (long.MaxValue, long.MinValue);

    public bool IsText => Count == 0 || !(_mayBeBoolean || _numbers != 0 || _dates != 0);

    /// <summary>The decimal sign, if only one fits all cells.</summary>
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
            else if ((_numbers & ~_fractions) != 0)
            {
                _fractions |= NumberSpelling.FractionsOf(cell);
                _hasSpaces |= NumberSpelling.HasSpaces(cell);
            }
        }

        if (_dates != 0)
        {
            _dates = spellings.Match(_dates, cell);
        }
    }

    /// <param name="point">The file's decimal sign, as other columns show it; null if none does.</param>
    /// <param name="order">The same for day and month.</param>
    /// <param name="doubt">Why the column stays a text although it looks like numbers or dates; otherwise null.</param>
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
            var sign = Point ?? point;
            var hasFractions = (_fractions & sign switch { '.' => NumberShapes.Point, ',' => NumberShapes.Comma, _ => _numbers }) != 0;
            // Numbers of companies, accounts and telephones are written with spaces too.
            doubt = _hasSpaces && !hasFractions ? $"its groups of digits may be codes or whole numbers: {SchemaConfig.Value} decides"
                : sign is null ? $"its numbers may have decimals or thousands behind the sign: {CsvConfig.Point} decides"
                : null;
            return new CellType(doubt is not null ? CellKind.Text : hasFractions ? CellKind.Number : CellKind.Whole, sign);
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

/// <param name="Point">The decimal sign of a column of numbers; null for that of the file.</param>
/// <param name="Spelling">The spelling of a column of dates or times.</param>
internal sealed record CellType(CellKind Kind, char? Point = null, DateSpelling? Spelling = null)
{
    public static readonly CellType Text = new(CellKind.Text);
}
