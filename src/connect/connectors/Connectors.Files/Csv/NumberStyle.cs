using System.Buffers.Text;

namespace Milena.Connectors.Files;

/// <summary>
/// Checks whether all numbers in a column are written in the same format, so that parsing loses no information. If they
/// are not, the column may hold codes: the versions 3.1 and 3.10, for example, would parse to the same number.
/// </summary>
/// <param name="point">The decimal sign with which the cells are read.</param>
internal sealed class NumberStyle(char point)
{
    // The formats of decimals, one bit for each.
    private const ulong Shortest = 1; // 5, 5.25
    private const ulong PointWithoutExponent = 2; // 5.0, 5.25, 5e-07
    private const ulong AlwaysPoint = 4; // 5.0, 5.25, 5.0E-7
    private const ulong NoDecimals = 8; // Shifted left by N: exactly N decimals.

    /// <summary>A double with a lower exponent loses digits, or is zero.</summary>
    private const int MinExponent = -307;

    private ulong _decimalFormats = ulong.MaxValue;

    /// <summary>Bit N is set if exponents may be padded to N digits.</summary>
    private ulong _exponentWidths = ulong.MaxValue;

    private FormatChoice _minus;
    private FormatChoice _grouping;
    private FormatChoice _zeroBeforePoint;
    private FormatChoice _exponentLetter;
    private FormatChoice _exponentPlus;

    // A format uses plain notation within some range of magnitudes, and scientific notation for smaller and larger
    // numbers. These fields hold the bounds seen so far, as powers of ten. The three ranges must not overlap.
    private int _minPlainPower = int.MaxValue;
    private int _maxPlainPower = int.MinValue;
    private int _maxSmallPower = int.MinValue;
    private int _minLargePower = int.MaxValue;

    private Example? _firstPadded;

    /// <summary>A cell that the format of the others would write differently; null if one format fits all.</summary>
    public Example? Irregular { get; private set; }

    /// <param name="number">The cell with its minus normalized. It must be valid with this decimal sign.</param>
    public void Add(ReadOnlySpan<byte> cell, ReadOnlySpan<byte> number, long line)
    {
        if (Irregular is not null)
        {
            return;
        }

        var digits = number.TrimStart((byte)'-');
        var exponentStart = digits.IndexOfAny((byte)'e', (byte)'E');
        var exponent = exponentStart >= 0 ? digits[exponentStart..] : [];
        var mantissa = digits[..^exponent.Length];
        var pointIndex = mantissa.IndexOf((byte)point);
        var whole = pointIndex >= 0 ? mantissa[..pointIndex] : mantissa;
        var decimals = mantissa[Math.Min(whole.Length + 1, mantissa.Length)..];

        var isPadded = decimals is [.., (byte)'0'];
        if (isPadded)
        {
            _firstPadded ??= Example.Of(cell, line);
        }

        _decimalFormats &= GetMatchingFormats(decimals.Length, isPadded, !exponent.IsEmpty);
        if (!TryAddSign(cell, number) || !TryAddDigits(whole, decimals, exponent))
        {
            Irregular = Example.Of(cell, line);
        }
        else if (_decimalFormats == 0)
        {
            Irregular = _firstPadded;
        }
    }

    private bool TryAddSign(ReadOnlySpan<byte> cell, ReadOnlySpan<byte> number)
    {
        const int LeadingHyphen = 0;
        const int TrailingHyphen = 1;
        if (number[0] != '-')
        {
            return true;
        }

        int style = cell switch
        {
            [(byte)'-', ..] => LeadingHyphen,
            [.., (byte)'-'] => TrailingHyphen,
            // The third UTF-8 byte distinguishes the Unicode minus signs.
            _ => cell[2],
        };
        return _minus.Accepts(style) && !number.SequenceEqual("-0"u8);
    }

    private bool TryAddDigits(ReadOnlySpan<byte> whole, ReadOnlySpan<byte> decimals, ReadOnlySpan<byte> exponent)
    {
        var fits = exponent.IsEmpty ? TryAddPlain(whole, decimals) : TryAddScientific(whole, decimals, exponent);
        var areRangesDisjoint = _maxSmallPower < _minPlainPower && _maxPlainPower < _minLargePower;
        return fits && areRangesDisjoint;
    }

    private static ulong GetMatchingFormats(int decimals, bool isPadded, bool hasExponent)
    {
        var formats = NoDecimals << decimals;
        if (!isPadded)
        {
            formats |= Shortest;
        }

        var isShortestWithPoint = decimals == 1 || (decimals > 1 && !isPadded);
        if (isShortestWithPoint)
        {
            formats |= AlwaysPoint;
        }

        var fitsPointWithoutExponent = hasExponent ? !isPadded : isShortestWithPoint;
        if (fitsPointWithoutExponent)
        {
            formats |= PointWithoutExponent;
        }

        return formats;
    }

    private bool TryAddPlain(ReadOnlySpan<byte> whole, ReadOnlySpan<byte> decimals)
    {
        if (whole is [] or [(byte)'0'])
        {
            var zeros = decimals.IndexOfAnyExcept((byte)'0');
            if (zeros >= 0)
            {
                ExtendPlainRange(-zeros - 1);
            }

            return decimals.IsEmpty || _zeroBeforePoint.Accepts(whole.Length);
        }

        var digitCount = 0;
        var groupSeparator = 0;
        foreach (var character in whole)
        {
            if (char.IsAsciiDigit((char)character))
            {
                digitCount++;
            }
            else
            {
                groupSeparator = character;
            }
        }

        ExtendPlainRange(digitCount - 1);
        return digitCount <= 3 || _grouping.Accepts(groupSeparator);
    }

    private void ExtendPlainRange(int power)
    {
        _minPlainPower = Math.Min(_minPlainPower, power);
        _maxPlainPower = Math.Max(_maxPlainPower, power);
    }

    /// <param name="exponent">The exponent, including its leading E or e.</param>
    private bool TryAddScientific(ReadOnlySpan<byte> whole, ReadOnlySpan<byte> decimals, ReadOnlySpan<byte> exponent)
    {
        var digits = exponent[1..].TrimStart("+-"u8);
        var isZero = whole is [(byte)'0']
            && !decimals.ContainsAnyExcept((byte)'0')
            && !digits.ContainsAnyExcept((byte)'0');
        // Real scientific notation has one digit before the point. A value with neither a point nor an exponent sign,
        // such as 2E10, may just as well be an identifier.
        var isNormalized = isZero || whole is [not (byte)'0'];
        var mayBeCode = decimals.IsEmpty && digits.Length == exponent.Length - 1;
        if (!isNormalized || mayBeCode)
        {
            return false;
        }

        if (!Utf8Parser.TryParse(exponent[1..], out int power, out _) || power < MinExponent)
        {
            return false;
        }

        if (power < 0)
        {
            _maxSmallPower = Math.Max(_maxSmallPower, power);
        }
        else
        {
            _minLargePower = Math.Min(_minLargePower, power);
        }

        // A padded exponent fits only its own width. Any other also fits all smaller widths.
        var isPadded = digits is [(byte)'0', _, ..];
        _exponentWidths &= isPadded ? 1UL << digits.Length : (2UL << digits.Length) - 1;
        if (_exponentWidths == 0 || !_exponentLetter.Accepts(exponent[0]))
        {
            return false;
        }

        var plusStyle = exponent[1] == '+' ? 1 : 0;
        return power < 0 || _exponentPlus.Accepts(plusStyle);
    }
}

/// <summary>
/// One aspect of a column's format. The first cell that shows it sets it, and later cells must agree.
/// </summary>
internal struct FormatChoice
{
    private int? _first;

    public bool Accepts(int choice)
    {
        _first ??= choice;
        return _first == choice;
    }
}
