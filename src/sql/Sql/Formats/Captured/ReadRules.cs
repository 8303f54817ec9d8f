using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>The conversions that reading adds to those of <see cref="Conversion"/>. None changes a value.</summary>
/// <param name="IsKey">
/// Whether keys are read. A key is not read from a wider type: its bytes have changed with its schema, so a table would
/// have the row twice.
/// </param>
internal sealed record ReadRules(bool IsKey)
{
    /// <summary>Creates the conversion from the values of a schema to the type of a row or column.</summary>
    /// <exception cref="FormatException">There is no conversion between the types.</exception>
    public static Func<object, object?> CreateConverter(DataType schema, SqlType to, bool isKey) =>
        Conversion.Find(SqlForm.ToLogicalType(schema), to, new ReadRules(isKey));

    public static bool IsExactNumber(SqlType type) =>
        type is DecimalType || type == SqlType.Integer || type == SqlType.Bigint;

    /// <summary>Converts an integer or a decimal to any numeric type. Only DOUBLE may round it.</summary>
    /// <exception cref="ArithmeticException">The type does not hold the number.</exception>
    public static object FitNumber(object number, SqlType type)
    {
        if (type == SqlType.Double)
        {
            return Decimals.ToDouble(number);
        }

        if (type is DecimalType digits)
        {
            return RequireEqual(Decimals.Fit(number, digits), number, type);
        }

        var integer = number is long bigint ? bigint : (long)Decimals.Unscaled(number, scale: 0);
        if (type == SqlType.Integer && integer != (int)integer)
        {
            throw new OverflowException($"{integer} is too large for {type}.");
        }

        object fitted = type == SqlType.Integer ? (object)(int)integer : integer;
        return number is int or long ? fitted : RequireEqual(fitted, number, type);
    }

    /// <returns>Null if these rules add nothing for the two types.</returns>
    public Func<object, object?>? Find(SqlType from, SqlType to) => (from, to) switch
    {
        (TimeCount count, _) when LogicalTypes.IsTemporal(to) => FindTimeReader(count, to),
        (TimeCount count, _) => Conversion.Find(count.Stored, to, this),
        (_, TimeCount count) => value => count.ConvertFromMs(value),
        (UnscaledDecimal stored, { IsNumber: true }) => value => FitNumber(stored.Read((byte[])value), to),
        (UnscaledDecimal, _) => Conversion.Find(SqlType.Bytes, to, this),
        (_, UnscaledDecimal stored) => stored.Write,
        (StructType, { IsNumber: true }) when LogicalTypes.IsVariableDecimal(from) =>
            value => FitNumber(LogicalTypes.ReadVariableDecimal(value), to),
        _ when from == SqlType.String => FindTextReader(to),
        _ when ChangesNumberType(from, to) => value => FitNumber(value, to),
        _ => null,
    };

    private static object RequireEqual(object fitted, object number, SqlType type)
    {
        if (Decimals.Compare(fitted, number) != 0)
        {
            throw new ArithmeticException($"{Decimals.Format(number, 0)} has more decimal places than {type}.");
        }

        return fitted;
    }

    private static Func<object, object?> FindTimeReader(TimeCount count, SqlType to)
    {
        if (to == SqlType.Timestamp && count.Meaning != SqlType.Time)
        {
            return value => count.ConvertTo(TimeCount.Millisecond, value);
        }

        if (to != count.Meaning)
        {
            throw new FormatException($"A value of type {count} cannot be read as {to}.");
        }

        return to == SqlType.Date ? value => value : value => (int)count.ConvertTo(TimeCount.Millisecond, value);
    }

    /// <remarks>Protobuf writes null as an empty text.</remarks>
    private static Func<object, object?>? FindTextReader(SqlType to)
    {
        if (LogicalTypes.IsTemporal(to))
        {
            return value => value is "" ? null : IsoTimes.Read((string)value, to);
        }

        if (to is DecimalType)
        {
            return value => value is "" ? null : FitNumber(Decimals.Parse((string)value), to);
        }

        return null;
    }

    private bool ChangesNumberType(SqlType from, SqlType to)
    {
        if (IsKey || !IsExactNumber(from) || !to.IsNumber || from == to)
        {
            return false;
        }

        var isRounded = from is DecimalType && to is DecimalType;
        var isWidened = from == SqlType.Integer && to == SqlType.Bigint;
        return !isRounded && !isWidened;
    }
}
