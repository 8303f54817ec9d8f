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
    public Func<object, object?>? Find(SqlType from, SqlType to) =>
        FindForTimeCount(from, to)
        ?? FindForStoredDecimal(from, to)
        ?? FindForText(from, to)
        ?? FindForNumber(from, to);

    private static object RequireEqual(object fitted, object number, SqlType type)
    {
        if (Decimals.Compare(fitted, number) != 0)
        {
            throw new ArithmeticException($"{Decimals.Format(number, 0)} has more decimal places than {type}.");
        }

        return fitted;
    }

    /// <summary>A time that is stored as a count of days, or of fractions of a second.</summary>
    private Func<object, object?>? FindForTimeCount(SqlType from, SqlType to)
    {
        if (from is TimeCount source)
        {
            // A column that is no time gets the count itself.
            return LogicalTypes.IsTemporal(to) ? FindTimeReader(source, to) : Conversion.Find(source.Stored, to, this);
        }

        // EncodedFormat also writes its columns with these rules.
        return to is TimeCount target ? value => target.ConvertFromMs(value) : null;
    }

    /// <summary>A decimal that is stored as its unscaled bytes, alone or in a struct with its scale.</summary>
    private Func<object, object?>? FindForStoredDecimal(SqlType from, SqlType to)
    {
        if (from is UnscaledDecimal source)
        {
            // A column that is no number gets the bytes themselves.
            return to.IsNumber
                ? value => FitNumber(source.Read((byte[])value), to)
                : Conversion.Find(SqlType.Bytes, to, this);
        }

        if (to is UnscaledDecimal target)
        {
            return target.Write;
        }

        if (from is StructType && to.IsNumber && LogicalTypes.IsVariableDecimal(from))
        {
            return value => FitNumber(LogicalTypes.ReadVariableDecimal(value), to);
        }

        return null;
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

    /// <summary>A time or a decimal that is stored as text.</summary>
    /// <remarks>Protobuf writes null as an empty text.</remarks>
    private static Func<object, object?>? FindForText(SqlType from, SqlType to)
    {
        if (from != SqlType.String)
        {
            return null;
        }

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

    /// <summary>An integer or a decimal in a column of another numeric type, which must hold its value.</summary>
    private Func<object, object?>? FindForNumber(SqlType from, SqlType to)
    {
        if (IsKey || !IsExactNumber(from) || !to.IsNumber || from == to)
        {
            return null;
        }

        // Conversion has its own rules for these two.
        var isBetweenDecimals = from is DecimalType && to is DecimalType;
        var isIntegerToBigint = from == SqlType.Integer && to == SqlType.Bigint;
        return isBetweenDecimals || isIntegerToBigint ? null : value => FitNumber(value, to);
    }
}
