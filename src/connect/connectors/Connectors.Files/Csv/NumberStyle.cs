using System.Buffers.Text;

namespace Milena.Connectors.Files;

/// <summary>
/// Checks that one format writes all numbers of a column as their cells have them. Then each text can be restored from its number. Otherwise the
/// column may hold codes: the versions 3.1 and 3.10 are one number.
/// </summary>
/// <param name="point">The decimal sign with which the cells are read.</param>
internal sealed class NumberStyle(char point)
{
    // The formats of decimals, one bit for each: 5 and 5.25; 5.0, 5.25 and 5e-07; 5.0, 5.25 and 5.0E-7; and from there each fixed count.
    private const ulong Shortest = 1, PointWithoutExponent = 2, AlwaysPoint = 4, NoDecimals = 8;

    /// <summary>A double with a lower exponent loses digits, or is zero.</summary>
    private const int MinExponent = -307;

    private ulong _decimals = ulong.MaxValue;

    /// <summary>Bit N is set if exponents may be padded to N digits.</summary>
    private ulong _exponentWidths = ulong.MaxValue;

    private FormatChoice _minus, _grouping, _zeroBeforePoint, _exponentLetter, _exponentPlus;

    // Powers of ten. A format has a range in which it writes no exponent.
    private int _leastPlain = int.MaxValue, _greatestPlain = int.MinValue, _greatestSmall = int.MinValue, _leastLarge = int.MaxValue;

    private Example? _firstPadded;

    /// <summary>A cell that the format of the others would write differently; null if one format fits all.</summary>
    public Example? Irregular { get; private set; }

    /// <param name="number">The cell with a plain minus. It is a number with this decimal sign.</param>
    public void Add(ReadOnlySpan<byte> cell, ReadOnlySpan<byte> number, long line)
    {
        if (Irregular is not null)
        {
            return;
        }

        var digits = number.TrimStart((byte)'-');
        var letter = digits.IndexOfAny((byte)'e', (byte)'E');
        var exponent = letter >= 0 ? digits[letter..] : [];
        var mantissa = digits[..^exponent.Length];
        var sign = mantissa.IndexOf((byte)point);
        var whole = sign >= 0 ? mantissa[..sign] : mantissa;
        var decimals = mantissa[Math.Min(whole.Length + 1, mantissa.Length)..];

        var isPadded = decimals is [.., (byte)'0'];
        _firstPadded ??= isPadded ? Example.Of(cell, line) : null;
        _decimals &= FormatsOf(decimals.Length, isPadded, !exponent.IsEmpty);
        var fits = (number[0] != '-' || _minus.Accepts(cell[0] == '-' ? 0 : cell[^1] == '-' ? 1 : cell[2]))
            && !number.SequenceEqual("-0"u8)
            && (exponent.IsEmpty ? AddPlain(whole, decimals) : AddScientific(whole, decimals, exponent))
            && _greatestSmall < _leastPlain && _greatestPlain < _leastLarge;
        Irregular = !fits ? Example.Of(cell, line) : _decimals == 0 ? _firstPadded : null;
    }

    private static ulong FormatsOf(int decimals, bool isPadded, bool hasExponent)
    {
        var hasLeastPoint = decimals == 1 || (decimals > 1 && !isPadded);
        return (NoDecimals << decimals) | (isPadded ? 0 : Shortest) | (hasLeastPoint ? AlwaysPoint : 0)
            | ((hasExponent ? !isPadded : hasLeastPoint) ? PointWithoutExponent : 0);
    }

    private bool AddPlain(ReadOnlySpan<byte> whole, ReadOnlySpan<byte> decimals)
    {
        if (whole is [] or [(byte)'0'])
        {
            var zeros = decimals.IndexOfAnyExcept((byte)'0');
            if (zeros >= 0)
            {
                AddPower(-zeros - 1);
            }

            return decimals.IsEmpty || _zeroBeforePoint.Accepts(whole.Length);
        }

        var count = 0;
        var mark = 0;
        foreach (var character in whole)
        {
            count += char.IsAsciiDigit((char)character) ? 1 : 0;
            mark = char.IsAsciiDigit((char)character) ? mark : character;
        }

        AddPower(count - 1);
        return count <= 3 || _grouping.Accepts(mark);
    }

    private void AddPower(int power)
    {
        _leastPlain = Math.Min(_leastPlain, power);
        _greatestPlain = Math.Max(_greatestPlain, power);
    }

    /// <param name="exponent">With its letter.</param>
    private bool AddScientific(ReadOnlySpan<byte> whole, ReadOnlySpan<byte> decimals, ReadOnlySpan<byte> exponent)
    {
        var digits = exponent[1..].TrimStart("+-"u8);
        var isZero = whole is [(byte)'0'] && !decimals.ContainsAnyExcept((byte)'0') && !digits.ContainsAnyExcept((byte)'0');
        // Programs write one digit before the point. Without a point and a sign, as in 2E10, it is as likely a code.
        if (!(isZero || whole is [not (byte)'0']) || (decimals.IsEmpty && digits.Length == exponent.Length - 1)
            || !Utf8Parser.TryParse(exponent[1..], out int power, out _) || power < MinExponent)
        {
            return false;
        }

        _greatestSmall = power < 0 ? Math.Max(_greatestSmall, power) : _greatestSmall;
        _leastLarge = power >= 0 ? Math.Min(_leastLarge, power) : _leastLarge;
        _exponentWidths &= digits is [(byte)'0', _, ..] ? 1UL << digits.Length : (2UL << digits.Length) - 1;
        return _exponentWidths != 0 && _exponentLetter.Accepts(exponent[0]) && (power < 0 || _exponentPlus.Accepts(exponent[1] == '+' ? 1 : 0));
    }
}

/// <summary>One choice of a format, which the first cell that shows it makes for its column.</summary>
internal struct FormatChoice
{
    private int? _first;

    public bool Accepts(int choice) => (_first ??= choice) == choice;
}
