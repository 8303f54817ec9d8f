using System.Buffers;
using System.Text;

namespace Milena.Connectors.Files;

/// <summary>
/// Collects which types and formats fit the cells of one column. <see cref="ColumnTypes"/> chooses the column's type
/// from this.
/// </summary>
internal sealed class ColumnGuess(DateNotations dateNotations)
{
    private const int MaxValueLength = 48;

    /// <summary>What databases and statistics programs write for a missing value.</summary>
    private static readonly byte[][] NullMarkers =
        [.. new[] { "NULL", "null", "NA", "N/A", "n/a", "#N/A", "NaN", "nan", @"\N" }.Select(Encoding.ASCII.GetBytes)];

    private static readonly SearchValues<byte> Punctuation = SearchValues.Create("-?.*/_ "u8);

    private readonly NumberStyle _pointStyle = new('.');
    private readonly NumberStyle _commaStyle = new(',');

    /// <summary>The number formats that fit all numbers of the column.</summary>
    private NumberShapes _shapes = NumberShapes.Whole | NumberShapes.Point | NumberShapes.Comma;

    /// <summary>The number formats in which some cell has decimals or an exponent.</summary>
    private NumberShapes _fractions;

    /// <summary>The date formats that fit all dates of the column, one bit for each.</summary>
    private ulong _dateFormats = dateNotations.All;

    /// <summary>Which lengths the whole numbers of the column have: bit N is set if one has the length N.</summary>
    private ulong _lengths;

    /// <summary>
    /// The first number in a spreadsheet's short form, such as 4.00638E+12, and how many digits it has in full.
    /// </summary>
    private (Example Cell, int Digits)? _shortened;

    /// <summary>Whether some number is neither whole nor shortened.</summary>
    private bool _hasOtherNumbers;

    /// <summary>The first cell that looks like scientific notation but is probably an ID, such as 2310009E13.</summary>
    private Example? _code;

    /// <summary>Whether some number is neither such an ID nor an integer.</summary>
    private bool _hasOtherThanCodes;

    // How the column spells true, false and a missing value.
    private FormatChoice _trueSpelling;
    private FormatChoice _falseSpelling;
    private FormatChoice _nullSpelling;

    public Tally Booleans { get; } = new();

    public Tally Numbers { get; } = new();

    public Tally Dates { get; } = new();

    /// <summary>The first cell with a value; null if there is none.</summary>
    public Example? First { get; private set; }

    /// <summary>The first number with other characters than digits and a minus, such as 1,250.</summary>
    public Example? Formatted { get; private set; }

    /// <summary>The first number whose value depends on the decimal sign, such as 1,250.</summary>
    public Example? Ambiguous { get; private set; }

    /// <summary>The first whole number with a minus behind it.</summary>
    public Example? TrailingMinus { get; private set; }

    /// <summary>
    /// A cell such as 4.00638E+12 among whole numbers of that length: a code that a spreadsheet has rounded.
    /// </summary>
    public Example? Rounded
    {
        get
        {
            if (_hasOtherNumbers || _shortened is not { } shortened)
            {
                return null;
            }

            var hasIntegerOfSameLength = ((_lengths >> shortened.Digits) & 1) != 0;
            return hasIntegerOfSameLength ? shortened.Cell : null;
        }
    }

    /// <summary>
    /// A cell such as 2310009E13, if the column has only such cells and integers. It is probably an identifier, because
    /// programs do not format numbers that way.
    /// </summary>
    public Example? Code => _hasOtherThanCodes ? null : _code;

    /// <summary>
    /// The first boolean or null marker that is spelled differently from earlier ones, such as TRUE after true.
    /// </summary>
    public Example? InconsistentWord { get; private set; }

    public DateStyle DateStyle { get; } = new();

    /// <summary>Whether spaces stand between the groups of some number's digits.</summary>
    public bool HasSpaces { get; private set; }

    /// <summary>Whether any cell is not empty. A word for a missing value, such as NULL, counts as content.</summary>
    public bool HasContent { get; private set; }

    /// <summary>The smallest integer, which helps to distinguish years from other numbers.</summary>
    public long MinInteger { get; private set; } = long.MaxValue;

    public bool IsWhole => _shapes.HasFlag(NumberShapes.Whole);

    public bool IsText => !(Booleans.AllCellsFit || Numbers.AllCellsFit || Dates.AllCellsFit);

    /// <summary>The kind of most cells; null for a column of texts.</summary>
    public Tally? MajorityKind
    {
        get
        {
            if (Booleans.IsMajority)
            {
                return Booleans;
            }

            if (Numbers.IsMajority)
            {
                return Numbers;
            }

            return Dates.IsMajority ? Dates : null;
        }
    }

    /// <summary>The decimal sign, if only one fits all numbers.</summary>
    public char? DecimalSign => _shapes switch
    {
        NumberShapes.Point when CanInferFormat(Numbers) => '.',
        NumberShapes.Comma when CanInferFormat(Numbers) => ',',
        _ => null,
    };

    /// <summary>Whether the day or the month comes first, if only one order fits all dates.</summary>
    public DateOrder? Order => dateNotations.IsUnambiguous(_dateFormats) ? FindDateFormat(null)?.Order : null;

    /// <param name="order">The order that other columns show; null if none does.</param>
    /// <returns>Null if the column has no dates, or if day and month are unclear.</returns>
    public DateNotation? FindDateFormat(DateOrder? order) =>
        CanInferFormat(Dates) ? dateNotations.Choose(_dateFormats, order) : null;

    /// <param name="point">The decimal sign; null for either.</param>
    public bool HasFractions(char? point)
    {
        var shapes = point switch
        {
            '.' => NumberShapes.Point,
            ',' => NumberShapes.Comma,
            _ => _shapes,
        };
        return (_fractions & shapes) != 0;
    }

    public NumberStyle StyleOf(char point) => point == ',' ? _commaStyle : _pointStyle;

    /// <summary>
    /// Whether a cell is a word for a missing value, such as NULL. In a column of numbers, dates or booleans it is read
    /// as null.
    /// </summary>
    public static bool IsNullMarker(ReadOnlySpan<byte> cell)
    {
        if (cell is [(byte)':'])
        {
            return true;
        }

        if (cell.Length is >= 2 and <= 4 && cell[0] is (byte)'N' or (byte)'n' or (byte)'#' or (byte)'\\')
        {
            foreach (var mark in NullMarkers)
            {
                if (cell.SequenceEqual(mark))
                {
                    return true;
                }
            }
        }

        return false;
    }

    public static bool TryParseBoolean(ReadOnlySpan<byte> cell, out bool value)
    {
        value = Ascii.EqualsIgnoreCase(cell, "true"u8);
        return value || Ascii.EqualsIgnoreCase(cell, "false"u8);
    }

    /// <summary>
    /// Whether the column has only numbers, dates or booleans, and the cell is one more of that kind.
    /// </summary>
    public bool Fits(ReadOnlySpan<byte> cell)
    {
        var other = new ColumnGuess(dateNotations);
        other.Add(cell, line: 0);
        return (Numbers.AllCellsFit && other.Numbers.AllCellsFit)
            || (Dates.AllCellsFit && other.Dates.AllCellsFit)
            || (Booleans.AllCellsFit && other.Booleans.AllCellsFit);
    }

    public void Add(ReadOnlySpan<byte> cell, long line)
    {
        HasContent |= !cell.IsEmpty;
        if (cell.IsEmpty)
        {
            return;
        }

        if (IsNullMarker(cell))
        {
            AddWord(ref _nullSpelling, cell, line);
            return;
        }

        First ??= Example.Of(cell, line);
        var commonFit = FindCommonFit(cell);
        if (Booleans.IsCandidate)
        {
            Booleans.Add(commonFit ?? AddBoolean(cell, line), cell, line);
        }

        if (Numbers.IsCandidate)
        {
            Numbers.Add(commonFit ?? AddNumber(cell, line), cell, line);
        }

        if (Dates.IsCandidate)
        {
            Dates.Add(commonFit ?? AddDate(cell, line), cell, line);
        }
    }

    /// <returns>The fit of a cell that is the same for all kinds of value; null if the cell must be parsed.</returns>
    private static Fit? FindCommonFit(ReadOnlySpan<byte> cell)
    {
        if (cell.Length > MaxValueLength)
        {
            return Fit.No;
        }

        var isSpreadsheetError = cell is [(byte)'#', .., (byte)'!' or (byte)'?' or (byte)'#'];
        var isPlaceholder = isSpreadsheetError || !cell.ContainsAnyExcept(Punctuation);
        return isPlaceholder ? Fit.Placeholder : null;
    }

    /// <summary>Whether enough cells are of one kind to infer their format. A few bad ones are tolerated.</summary>
    private static bool CanInferFormat(Tally tally) => tally is { IsMajority: true, IsUniform: true };

    /// <param name="word">At most five letters long, so that different spellings have different hashes.</param>
    private void AddWord(ref FormatChoice choice, ReadOnlySpan<byte> word, long line)
    {
        var hash = 0;
        foreach (var letter in word)
        {
            hash = (hash * 61) + letter;
        }

        if (InconsistentWord is null && !choice.Accepts(hash))
        {
            InconsistentWord = Example.Of(word, line);
        }
    }

    private Fit AddBoolean(ReadOnlySpan<byte> cell, long line)
    {
        if (!TryParseBoolean(cell, out var value))
        {
            return Fit.No;
        }

        ref var spelling = ref value ? ref _trueSpelling : ref _falseSpelling;
        AddWord(ref spelling, cell, line);
        return Fit.Yes;
    }

    private Fit AddNumber(ReadOnlySpan<byte> cell, long line)
    {
        var number = NumberNotation.NormalizeMinus(cell);
        var shapes = NumberNotation.GetShapes(number);
        if ((shapes & _shapes) == 0)
        {
            return shapes != 0 || NumberNotation.IsAmount(number) ? Fit.Similar : Fit.No;
        }

        _shapes &= shapes;
        if ((_shapes & (NumberShapes.Whole | NumberShapes.Point)) != 0)
        {
            _pointStyle.Add(cell, number, line);
        }

        if ((_shapes & NumberShapes.Comma) != 0)
        {
            _commaStyle.Add(cell, number, line);
        }

        if (shapes.HasFlag(NumberShapes.Whole) && NumberNotation.TryParseWhole(number, out var whole))
        {
            MinInteger = Math.Min(MinInteger, whole);
            if (cell[^1] == '-')
            {
                TrailingMinus ??= Example.Of(cell, line);
            }

            _lengths |= 1UL << number.Length;
        }
        else
        {
            AddFormattedNumber(cell, number, shapes, line);
        }

        return Fit.Yes;
    }

    /// <summary>Records a number that is not a plain integer.</summary>
    private void AddFormattedNumber(ReadOnlySpan<byte> cell, ReadOnlySpan<byte> number, NumberShapes shapes, long line)
    {
        var isCode = cell.Trim("0123456789"u8) is [(byte)'E' or (byte)'e'];
        _hasOtherThanCodes |= !isCode;
        if (_code is null && isCode && char.IsAsciiDigit((char)cell[1]))
        {
            _code = Example.Of(cell, line);
        }

        // The short form ends with E+11 to E+19.
        if (number is [.., (byte)'E', (byte)'+', (byte)'1', >= (byte)'1' and <= (byte)'9'])
        {
            var exponent = 10 + (number[^1] - '0');
            _shortened ??= (Example.Of(cell, line), Digits: exponent + 1);
        }
        else
        {
            _hasOtherNumbers = true;
        }

        if ((_shapes & ~_fractions) != 0)
        {
            _fractions |= NumberNotation.GetFractionalShapes(number);
            HasSpaces |= NumberNotation.HasSpaces(number);
            Formatted ??= Example.Of(cell, line);
            if (shapes == (NumberShapes.Point | NumberShapes.Comma) && number.ContainsAny(".,"u8))
            {
                Ambiguous ??= Example.Of(cell, line);
            }
        }
    }

    private Fit AddDate(ReadOnlySpan<byte> cell, long line)
    {
        var matching = dateNotations.Match(_dateFormats, cell);
        if (matching == 0)
        {
            return dateNotations.Match(dateNotations.All & ~_dateFormats, cell) != 0 ? Fit.Similar : Fit.No;
        }

        _dateFormats = matching;
        DateStyle.Add(cell, line);
        return Fit.Yes;
    }
}
