using Milena.Sql.Dialects;

namespace Milena.Sql.Columns;

/// <summary>How a column encodes its values. Each value is stored as a 64-bit integer, called its code.</summary>
internal enum ValueKind
{
    /// <summary>An index into a dictionary of boxed values. This kind can represent any value.</summary>
    Object,

    /// <summary>0 or 1.</summary>
    Boolean,
    Int32,
    Int64,

    /// <summary>The unscaled value: 12.34 is stored as 1234.</summary>
    Decimal,

    /// <summary>
    /// The IEEE 754 bits of a finite number other than negative zero. With these exclusions, equal numbers have equal
    /// codes in both SQL dialects.
    /// </summary>
    Double,
}

/// <summary>
/// Converts between the boxed values of rows and the codes of a column. Values round-trip exactly, including the scale
/// of a decimal.
/// </summary>
/// <param name="Scale">For a decimal, the number of digits after the decimal point.</param>
internal readonly record struct Layout(ValueKind Kind, int Scale = 0)
{
    /// <summary>The code for null in every layout.</summary>
    public const long Null = long.MinValue;

    /// <summary>Every number with at most this many digits fits in a code.</summary>
    public const int MaxDigits = 18;

    private static readonly object True = true, False = false;

    public static ReadOnlySpan<long> PowersOfTen =>
    [
        1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000, 1_000_000_000, 10_000_000_000,
        100_000_000_000, 1_000_000_000_000,
        10_000_000_000_000, 100_000_000_000_000, 1_000_000_000_000_000, 10_000_000_000_000_000,
        100_000_000_000_000_000, 1_000_000_000_000_000_000,
    ];

    public static Layout Boolean => new(ValueKind.Boolean);

    public bool IsInteger => Kind is ValueKind.Int32 or ValueKind.Int64;

    public bool IsExact => IsInteger || Kind == ValueKind.Decimal;

    /// <summary>The layout that fits the usual values of a type.</summary>
    public static Layout Of(SqlType? type, IDialect dialect) =>
        type == dialect.TimeType ? new Layout(ValueKind.Int64) : OfRecordType(type);

    /// <summary>The layout that fits the usual values of a type that both dialects have.</summary>
    public static Layout OfRecordType(SqlType? type) => type switch
    {
        DecimalType { Scale: <= MaxDigits } digits => new(ValueKind.Decimal, digits.Scale),
        _ when type == SqlType.Integer || type == SqlType.Date || type == SqlType.Time => new(ValueKind.Int32),
        _ when type == SqlType.Bigint || type == SqlType.Timestamp => new(ValueKind.Int64),
        _ when type == SqlType.Double => new(ValueKind.Double),
        _ when type == SqlType.Boolean => Boolean,
        _ => default,
    };

    public static Layout Of(object value) => value switch
    {
        int => new(ValueKind.Int32),
        long => new(ValueKind.Int64),
        decimal { Scale: <= MaxDigits } number => new(ValueKind.Decimal, number.Scale),
        double => new(ValueKind.Double),
        bool => Boolean,
        _ => default,
    };

    /// <returns>
    /// <see cref="Null"/> for NaN, the infinities and negative zero, whose bits equal <see cref="Null"/>.
    /// </returns>
    public static long EncodeDouble(double number) =>
        double.IsFinite(number) ? BitConverter.DoubleToInt64Bits(number) : Null;

    /// <returns>False if this layout cannot represent the value.</returns>
    public bool TryEncode(object value, out long code)
    {
        code = (Kind, value) switch
        {
            (ValueKind.Int32, int number) => number,
            (ValueKind.Int64, long number) => number,
            (ValueKind.Decimal, decimal number) when number.Scale == Scale => EncodeDecimal(number),
            (ValueKind.Double, double number) => EncodeDouble(number),
            (ValueKind.Boolean, bool flag) => flag ? 1 : 0,
            _ => Null,
        };
        return code != Null;
    }

    /// <summary>Converts a code to its boxed value. Not valid for <see cref="ValueKind.Object"/>.</summary>
    /// <param name="code">Must not be <see cref="Null"/>.</param>
    public object Decode(long code) => Kind switch
    {
        ValueKind.Int32 => (object)(int)code,
        ValueKind.Int64 => code,
        ValueKind.Decimal => new decimal((int)Math.Abs(code), (int)(Math.Abs(code) >> 32), 0, code < 0, (byte)Scale),
        ValueKind.Double => BitConverter.Int64BitsToDouble(code),
        _ => code == 0 ? False : True,
    };

    private static long EncodeDecimal(decimal number)
    {
        Span<int> bits = stackalloc int[4];
        decimal.GetBits(number, bits);
        // The first three items are the 96-bit magnitude, lowest first. The top bit of the fourth is the sign.
        var magnitude = ((long)bits[1] << 32) | (uint)bits[0];
        var isNegative = bits[3] < 0;
        var exceeds63Bits = bits[2] != 0 || magnitude < 0;
        var isNegativeZero = isNegative && magnitude == 0;
        if (exceeds63Bits || isNegativeZero)
        {
            return Null;
        }

        return isNegative ? -magnitude : magnitude;
    }
}
