using System.Data.Common;
using System.Globalization;
using System.Numerics;
using System.Text;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Converts one field's values for the table's column. Databases round and truncate silently, so this class rejects
/// such a value or reports the change.
/// </summary>
internal sealed class ColumnWriter(
    Dialect dialect, TableName table, Column column, Schema schema, SinkSettings settings, IPluginContext context)
{
    public const string TypeMismatchAdvice =
        $"Change the column's type with ALTER TABLE, or leave the field out with {SinkSettings.FieldsKey}.";

    /// <summary>
    /// Smaller numbers are rejected for a date column. MySQL reads 20260131 as a date, and would misread a count of
    /// days since 1970 in the same way.
    /// </summary>
    private const long MinDateInDigits = 10_000_000;

    private readonly TypeName _typeName = TypeName.Parse(column.Type);
    private readonly ColumnType _type = dialect.Classify(TypeName.Parse(column.Type));
    private readonly Func<object, object>? _convert =
        DebeziumTypes.FindConversion(
            schema, TypeName.Parse(column.Type), dialect.Classify(TypeName.Parse(column.Type)));
    private Encoding? _encoding;
    private bool _hasReportedChange;

    public string Name => column.Name;

    /// <summary>Whether the column is MySQL's YEAR, which the source reads as the first day of that year.</summary>
    private bool IsYear => _typeName.Word == "year";

    /// <exception cref="DataException">The column cannot hold the value.</exception>
    public void Set(DbParameter parameter, object? value)
    {
        var logicalValue = value is not null && _convert is not null ? _convert(value) : value;
        var columnValue = ConvertValue(logicalValue);
        if (dialect.StoresEmptyAsNull && columnValue is ("" or byte[] { Length: 0 }))
        {
            ReportChangeOnce("holds null in place of an empty value");
        }

        try
        {
            dialect.SetValue(parameter, schema, columnValue, _typeName, _type);
        }
        catch (DataException e)
        {
            throw CreateValueError(value, e.Message, e);
        }

        CheckTimePrecision(columnValue);
        if (settings.Placeholders.IsPlaceholder(value))
        {
            ReportChangeOnce(
                "gets a placeholder in place of a large value. Set REPLICA IDENTITY FULL on the source table");
        }
        else if (columnValue is string text)
        {
            CheckText(text);
        }

        // Oracle's DATE has a time of day, in whole seconds.
        var isDateWithTime = _typeName.Name == "date" && _type.Kind == ColumnKind.Timestamp;
        if (isDateWithTime
            && ColumnValues.ConvertForColumn(_type, columnValue) is WideTime time
            && time.Ticks % TimeSpan.TicksPerSecond != 0)
        {
            ReportChangeOnce($"drops the fraction of a second from times such as {time}");
        }
    }

    public DataException CreateValueError(object? value, string reason, Exception? cause = null)
    {
        var timeFormat = schema.Name == LogicalTypes.Date ? "" : "'T'HH:mm:ss.FFFFFFF'Z'";
        var text = WideTime.Of(schema, value)?.ToString(timeFormat) ?? Reasons.FormatValue(value);
        return new DataException(
            $"The column '{Name}' ({column.Type}) of {table} cannot hold {text}: {reason} {TypeMismatchAdvice}", cause);
    }

    private void CheckTimePrecision(object? value)
    {
        var isTime = _type.Kind is ColumnKind.Time or ColumnKind.Timestamp or ColumnKind.Moment;
        if (!isTime || dialect.KeepsAnyValue || dialect.GetFractionDigits(_typeName) is not { } digits)
        {
            return;
        }

        Int128 ticks = value switch
        {
            DateTimeOffset time => time.Ticks,
            TimeOnly time => time.Ticks,
            TimeSpan time => time.Ticks,
            string text when WideTime.TryParse(text, out var time, out _) => time.Ticks,
            string text when TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var time) => time.Ticks,
            _ => 0,
        };
        var step = Math.Max(TimeSpan.TicksPerSecond / (long)Math.Pow(10, digits), 1);
        if (ticks % step != 0 || dialect.RoundsMilliseconds(_typeName, ticks))
        {
            ReportChangeOnce("rounds fractions of a second");
        }
    }

    private void CheckText(string text)
    {
        if (_hasReportedChange || !dialect.MayReplaceLetters(_typeName) || Ascii.IsValid(text))
        {
            return;
        }

        _encoding ??= FindEncoding(column.CodePage);
        if (_encoding.GetString(_encoding.GetBytes(text)) != text)
        {
            ReportChangeOnce($"gets letters outside of {_encoding.WebName}, and may store ? or a similar letter");
        }
    }

    /// <returns>Latin-1 if the code page is unknown.</returns>
    private static Encoding FindEncoding(int? codePage)
    {
        if (codePage == Encoding.UTF8.CodePage)
        {
            return Encoding.UTF8;
        }

        var encoding = codePage > 0 ? CodePagesEncodingProvider.Instance.GetEncoding(codePage.Value) : null;
        return encoding ?? Encoding.Latin1;
    }

    private static BigDecimal ToBigDecimal(object number) =>
        number as BigDecimal? ?? BigDecimal.Parse(Convert.ToString(number, CultureInfo.InvariantCulture)!);

    private static bool HasMoreDecimals(BigDecimal number, int scale) =>
        number.Scale > scale && !(number.Unscaled % BigInteger.Pow(10, number.Scale - scale)).IsZero;

    private object? ConvertValue(object? value) => value switch
    {
        DateOnly date when IsYear => date.Year,
        null or DateOnly => value,
        _ when WideTime.Of(schema, value) is { } time =>
            value is int ? FormatWideTime(time, offset: null, value) : ConvertInstant(time, value),
        int when schema.Name == LogicalTypes.Time => "24:00:00",
        string text => ConvertText(text),
        sbyte or short or int or long or float or double or BigDecimal => ConvertNumber(value),
        _ => value,
    };

    private object ConvertInstant(WideTime moment, object value)
    {
        var needsUtc = _type.Kind == ColumnKind.Moment && !dialect.ReadsOffsets;
        var offset = needsUtc ? TimeSpan.Zero : settings.Clock.OffsetAt(moment);
        var local = moment + offset;
        if (moment.FitsDateTime && local.FitsDateTime)
        {
            return new DateTimeOffset(local.Clamped.Ticks, offset);
        }

        if (!moment.FitsDateTime || dialect.WriteTime(local, offset) is not null)
        {
            return FormatWideTime(local, offset, value);
        }

        // Clamp the time. The end of the year 9999 often means "still valid", and only the time zone has moved it out
        // of range.
        ReportChangeOnce($"holds its closest time in place of {local}");
        return new DateTimeOffset(local.Clamped.Ticks, TimeSpan.Zero);
    }

    private object ConvertText(string text)
    {
        if (_type.IsNumber && !dialect.KeepsAnyValue && BigDecimal.TryParse(text, out var number))
        {
            return ConvertNumber(number);
        }

        if (_type.Kind is ColumnKind.Date or ColumnKind.Timestamp or ColumnKind.Moment && !dialect.KeepsAnyValue
            && WideTime.TryParse(text, out var time, out var offset))
        {
            return ConvertTimeText(text, time, offset);
        }

        // PostgreSQL also rejects a string that is too long, but its error names neither the value nor the column.
        if (!dialect.KeepsAnyValue && IsTooLong(text))
        {
            throw CreateValueError(text, "The text is too long.");
        }

        if (!dialect.HoldsZeroBytes && text.Contains('\0'))
        {
            throw CreateValueError(text, $"{dialect.Name} has no zero bytes in texts.");
        }

        return ReplaceLoneSurrogates(text);
    }

    private bool IsTooLong(string text) =>
        _typeName is { Word: "character", First: { } maxLength }
        && text.Length > maxLength
        && text.TrimEnd(' ').EnumerateRunes().Count() > maxLength;

    private string ReplaceLoneSurrogates(string text)
    {
        if (!text.AsSpan().ContainsAnyInRange('\ud800', '\udfff'))
        {
            return text;
        }

        // A lone surrogate cannot be encoded in UTF-8. The encoder replaces it.
        var repaired = Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text));
        if (repaired == text)
        {
            return text;
        }

        ReportChangeOnce("holds U+FFFD in place of half a character, such as a cut emoji");
        return repaired;
    }

    /// <summary>Converts a string that holds a date or time, unless the server parses it correctly as it is.</summary>
    private object ConvertTimeText(string text, WideTime time, TimeSpan? offset)
    {
        if (_type.Kind == ColumnKind.Date)
        {
            if (IsYear)
            {
                return time.Year;
            }

            return time.FitsDateTime ? text : FormatWideTime(time, offset: null, text);
        }

        if (offset is null && _type.Kind == ColumnKind.Timestamp)
        {
            return time.FitsDateTime ? text : FormatWideTime(time, TimeSpan.Zero, text);
        }

        if (dialect.ReadsOffsets && time.FitsDateTime)
        {
            return text;
        }

        var utc = offset is { } utcOffset ? time - utcOffset : settings.Clock.ToUtc(time);
        return ConvertInstant(utc, text);
    }

    private string FormatWideTime(WideTime time, TimeSpan? offset, object value) =>
        dialect.WriteTime(time, offset) ?? throw CreateValueError(value, $"{dialect.Name} has no such year.");

    private object ConvertNumber(object value)
    {
        if (IsNotFinite(value))
        {
            if (!dialect.Holds(Convert.ToDouble(value, CultureInfo.InvariantCulture)))
            {
                throw CreateValueError(value, $"{dialect.Name} has no such number.");
            }

            return value;
        }

        var isInteger = value is sbyte or short or int or long;
        return _type.Kind switch
        {
            ColumnKind.Float32 or ColumnKind.Float64 => ConvertToFloat(value),
            _ when dialect.KeepsAnyValue => IsStoredAsFloat(value) ? ConvertToFloat(value) : value,
            ColumnKind.Decimal => ConvertToDecimal(value),
            _ when _type.IsNumber && !isInteger => ConvertToInteger(value),
            ColumnKind.Date when isInteger && !IsYear && IsTooSmallForDate(value) =>
                throw CreateValueError(
                    value, "A number without a schema is no date. Dates need a converter that keeps schemas."),
            _ => value,
        };
    }

    private static bool IsNotFinite(object value) =>
        value is float or double && !double.IsFinite(Convert.ToDouble(value, CultureInfo.InvariantCulture));

    private static bool IsTooSmallForDate(object number) =>
        Convert.ToInt64(number, CultureInfo.InvariantCulture) is not 0 and < MinDateInDigits;

    /// <summary>In a numeric column, SQLite stores a decimal as a float unless it is a 64-bit integer.</summary>
    private bool IsStoredAsFloat(object value) =>
        _type.IsNumber
        && value is BigDecimal number
        && !long.TryParse(number.ToString(), CultureInfo.InvariantCulture, out _);

    private BigDecimal ConvertToInteger(object value)
    {
        if (HasMoreDecimals(ToBigDecimal(value), 0))
        {
            throw CreateValueError(value, "The decimals would be lost.");
        }

        if (value is BigDecimal number)
        {
            return number.WithScale(0);
        }

        return new BigDecimal(new BigInteger(Convert.ToDouble(value, CultureInfo.InvariantCulture)), 0);
    }

    private object ConvertToDecimal(object value)
    {
        var number = ToBigDecimal(value);
        var maxUnscaledDigits = _type.Precision - _type.Scale + number.Scale;
        if (_type.Precision > 0
            && BigInteger.Abs(number.Unscaled) >= BigInteger.Pow(10, Math.Max(maxUnscaledDigits, 0)))
        {
            throw CreateValueError(number, "The number has too many digits.");
        }

        if (_type.Precision > 0 && HasMoreDecimals(number, _type.Scale))
        {
            if (_type.Scale == 0)
            {
                throw CreateValueError(number, "The decimals would be lost.");
            }

            ReportChangeOnce($"rounds numbers such as {Reasons.FormatValue(number)}");
        }

        // Send a float or double as a decimal, because PostgreSQL's own conversion keeps only 15 digits.
        return value is float or double ? number : value;
    }

    private object ConvertToFloat(object value)
    {
        var isSingle = _type.Kind == ColumnKind.Float32;
        if (value is float single)
        {
            // Send the float as a double: MySQL parses the shortest string of the largest float as a double that is out
            // of range.
            return isSingle ? (double)single : value;
        }

        if (value is double && !isSingle)
        {
            return value;
        }

        var exact = ToBigDecimal(value);
        var doubleValue = double.Parse(exact.ToString(), CultureInfo.InvariantCulture);
        var stored = isSingle ? (object)(float)doubleValue : doubleValue;
        if (stored is float.PositiveInfinity or float.NegativeInfinity or double.PositiveInfinity
            or double.NegativeInfinity)
        {
            throw CreateValueError(value, "The number is out of range.");
        }

        var rounded = ToBigDecimal(stored);
        var scale = Math.Max(exact.Scale, rounded.Scale);
        if (exact.WithScale(scale) != rounded.WithScale(scale))
        {
            if (value is long && !isSingle)
            {
                throw CreateValueError(value, "The last digits would be lost.");
            }

            ReportChangeOnce($"rounds numbers such as {Reasons.FormatValue(value)}");
        }

        return value;
    }

    private void ReportChangeOnce(string change)
    {
        if (!_hasReportedChange)
        {
            _hasReportedChange = true;
            context.ReportDataLoss(
                $"column {table}.{Name}", $"The column '{Name}' ({column.Type}) of {table} {change}.");
        }
    }
}
