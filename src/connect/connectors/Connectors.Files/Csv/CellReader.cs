using System.Globalization;
using System.Numerics;
using System.Text;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connectors.Files;

/// <summary>Converts cells to the values of fields.</summary>
internal sealed class CellReader(DateNotations dates)
{
    private const int MaxNumberLength = 48;

    public delegate bool TryRead(ReadOnlySpan<byte> cell, out object? value);

    /// <summary>The schema of a field that is generated from a column.</summary>
    public static Schema SchemaOf(CellType type, FieldTypes types) => (type.Kind switch
    {
        CellKind.Boolean => Schema.Boolean,
        CellKind.Whole => Schema.Int64,
        CellKind.Number => Schema.Float64,
        CellKind.Date or CellKind.Timestamp when types == FieldTypes.Plain => Schema.String,
        CellKind.Date => LogicalTypes.DateSchema,
        CellKind.Timestamp => LogicalTypes.TimestampSchema,
        _ => Schema.String,
    }).Optional();

    /// <param name="type">How the column's cells are spelled.</param>
    /// <exception cref="DataException">No cell can have a value of this type.</exception>
    public TryRead CreateParser(Field field, CellType type)
    {
        var schema = field.Schema;
        var decimalSign = type.Point;
        return (schema.Name, schema.Type) switch
        {
            (LogicalTypes.Date, _) => ReadDate,
            (LogicalTypes.Timestamp, _) => ReadTimestamp,
            (LogicalTypes.Time, _) => ReadTime,
            (LogicalTypes.Decimal, _) => CreateDecimalParser(decimalSign, LogicalTypes.ScaleOf(schema)),
            (_, SchemaType.String) when type.Spelling is not null => ReadDateAsIsoText,
            (_, SchemaType.String) => ReadText,
            (_, SchemaType.Boolean) => ReadBoolean,
            (_, SchemaType.Int8) =>
                CreateIntegerParser(decimalSign, sbyte.MinValue, sbyte.MaxValue, number => (sbyte)number),
            (_, SchemaType.Int16) =>
                CreateIntegerParser(decimalSign, short.MinValue, short.MaxValue, number => (short)number),
            (_, SchemaType.Int32) =>
                CreateIntegerParser(decimalSign, int.MinValue, int.MaxValue, number => (int)number),
            (_, SchemaType.Int64) => CreateIntegerParser(decimalSign, long.MinValue, long.MaxValue, number => number),
            (_, SchemaType.Float32) =>
                CreateFloatParser(decimalSign, number => float.IsFinite((float)number) ? (float)number : null),
            (_, SchemaType.Float64) => CreateFloatParser(decimalSign, number => number),
            _ => throw new DataException($"The field '{field.Name}' is {schema}, and no cell can have such a value."),
        };

        bool ReadDate(ReadOnlySpan<byte> cell, out object? value)
        {
            var isDate = dates.TryParse(type.Spelling, cell, out var time);
            value = DateOnly.FromDateTime(time);
            return isDate;
        }

        bool ReadTimestamp(ReadOnlySpan<byte> cell, out object? value)
        {
            var isTime = dates.TryParse(type.Spelling, cell, out var time);
            value = time;
            return isTime;
        }

        bool ReadDateAsIsoText(ReadOnlySpan<byte> cell, out object? value)
        {
            var isTime = dates.TryParse(type.Spelling, cell, out var time);
            var format = type.Kind == CellKind.Date ? "yyyy-MM-dd" : "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'";
            value = time.ToString(format, CultureInfo.InvariantCulture);
            return isTime;
        }
    }

    /// <summary>Explains why a cell was not read. The result follows the quoted cell in a message.</summary>
    public string ExplainFailure(Schema schema, ReadOnlySpan<byte> cell)
    {
        var isQuoted = cell is [(byte)'"' or (byte)'\'', .., var last] && last == cell[0];
        if (isQuoted)
        {
            return $"whose quotes are read as part of it. {CsvConfig.IgnoresQuotes} and {CsvConfig.Quote} decide about quotes.";
        }

        if (schema.Name is LogicalTypes.Date or LogicalTypes.Timestamp)
        {
            return dates.ExplainFailure(cell);
        }

        var mayHaveDecimalSign = cell.ContainsAny(".,"u8) && NumberNotation.GetShapes(cell) != 0;
        var ending = mayHaveDecimalSign ? $", and {CsvConfig.Point} about the decimal sign." : ".";
        return $"which is no {TypeNames.Of(schema)}. {SchemaConfig.Value} decides about types{ending}";
    }

    /// <summary>Explains why a cell keeps its column from having the type of the other cells.</summary>
    /// <remarks>The message suggests only STRING, because another type could make this cell a bad record.</remarks>
    public static string ExplainMismatch(ColumnGuess cells, Example misfit, DateNotations dates)
    {
        var text = Encoding.UTF8.GetBytes(misfit.Text);
        var kind = "boolean";
        var isOfKind = false;
        if (cells.MajorityKind == cells.Numbers)
        {
            kind = "number";
            isOfKind = NumberNotation.GetShapes(NumberNotation.NormalizeMinus(text)) != 0;
        }
        else if (cells.MajorityKind == cells.Dates)
        {
            kind = "date";
            isOfKind = dates.Match(dates.All, text) != 0;
        }

        var problem = isOfKind ? $"spelled differently from the {kind}s above it" : $"no plain {kind}";
        return $"{misfit} is {problem}. Change such cells, or declare the column as STRING in {SchemaConfig.Value}";
    }

    private static bool ReadTime(ReadOnlySpan<byte> cell, out object? value)
    {
        var isTime = TimesOfDay.TryParse(Encoding.UTF8.GetString(cell), out var time);
        value = time;
        return isTime;
    }

    private static bool ReadText(ReadOnlySpan<byte> cell, out object? value)
    {
        value = Encoding.UTF8.GetString(cell);
        return true;
    }

    private static bool ReadBoolean(ReadOnlySpan<byte> cell, out object? value)
    {
        var isKnown = ColumnGuess.TryParseBoolean(cell, out var flag);
        if (!isKnown)
        {
            var text = Encoding.UTF8.GetString(cell).ToUpperInvariant();
            flag = text is "1" or "T" or "Y" or "YES";
            isKnown = flag || text is "0" or "F" or "N" or "NO";
        }

        value = flag;
        return isKnown;
    }

    private static TryRead CreateIntegerParser(char sign, long min, long max, Func<long, object> convert) =>
        (ReadOnlySpan<byte> cell, out object? value) =>
        {
            value = null;
            if (!TryParseInteger(NumberNotation.NormalizeMinus(cell), sign, out var number))
            {
                return false;
            }

            if (number < min || number > max)
            {
                return false;
            }

            value = convert(number);
            return true;
        };

    private static bool TryParseInteger(ReadOnlySpan<byte> cell, char sign, out long number)
    {
        if (NumberNotation.TryParseWhole(cell, out number))
        {
            return true;
        }

        Span<byte> normalized = stackalloc byte[MaxNumberLength];
        return cell.Length <= MaxNumberLength
            && NumberNotation.TryNormalize(cell, sign, normalized, out var length, out _)
            && NumberNotation.TryParseWhole(normalized[..length], out number);
    }

    /// <param name="convert">Returns null for a number beyond the range of the type.</param>
    private static TryRead CreateFloatParser(char sign, Func<double, object?> convert) =>
        (ReadOnlySpan<byte> cell, out object? value) =>
        {
            var isNumber = NumberNotation.TryParse(NumberNotation.NormalizeMinus(cell), sign, out var number);
            value = convert(number);
            return isNumber && value is not null;
        };

    private static TryRead CreateDecimalParser(char sign, int scale) => (ReadOnlySpan<byte> cell, out object? value) =>
    {
        value = null;
        cell = NumberNotation.NormalizeMinus(cell);
        Span<byte> normalized = stackalloc byte[MaxNumberLength];
        if (cell.Length > MaxNumberLength || !NumberNotation.TryNormalize(cell, sign, normalized, out var length, out _)
            || !BigDecimal.TryParse(Encoding.ASCII.GetString(normalized[..length]), out var number))
        {
            return false;
        }

        // Digits beyond the schema's scale must be zeros: rounding would lose data.
        if (number.Scale > scale
            && !BigInteger.Remainder(number.Unscaled, BigInteger.Pow(10, number.Scale - scale)).IsZero)
        {
            return false;
        }

        value = number.WithScale(scale);
        return true;
    };
}
