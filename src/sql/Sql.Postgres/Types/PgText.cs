using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Text;
using Milena.Sql.Functions;

namespace Milena.Sql.Postgres.Types;

/// <summary>The text forms of values in PostgreSQL's dialect: what literals say, and what clients get.</summary>
internal static class PgText
{
    /// <summary>The limit on a text that a function or operator makes.</summary>
    public const int MaxLength = TextFunctions.MaxLength;

    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static string Format(object value, SqlType type, PgContext context) => value switch
    {
        string text => text,
        bool flag => flag ? "t" : "f",
        double number when context.Session.Styles.FloatDigits is <= 0 and var extra && double.IsFinite(number) =>
            number.ToString($"g{Math.Max(1, (type == PgTypes.Real ? 6 : 15) + extra)}", CultureInfo.InvariantCulture),
        double number => Format(number, type == PgTypes.Real),
        decimal or WideDecimal => Decimals.TextOf(value, type is DecimalType digits && digits != PgTypes.Numeric ? digits.Scale : 0),
        byte[] bytes => context.Session.Styles.EscapesBytes ? Escaped(bytes) : @"\x" + Convert.ToHexStringLower(bytes),
        Interval span => IntervalTexts.Format(span, context.Session.Styles.Intervals),
        int or long when type == SqlType.Bigint || type == SqlType.Integer => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        _ when type == SqlType.Date => PgTimeTexts.OfDate((int)value),
        _ when type == SqlType.Time => PgTimeTexts.OfTime(PgTimes.MicrosOf(value)),
        _ when PgTypes.IsTimestamp(type) => PgTimeTexts.OfTimestamp(PgTimes.MicrosOf(value), type == SqlType.Timestamp ? null : context.Session.Zone),
        long oid when PgTypes.IsReg(type) => oid == 0 ? "-" : context.Catalog.NameOf(type, oid),
        _ when PgTypes.IsShownAsJson(type) => PgJson.Of(value, type, context, isBinary: true),
        IList items when type is ArrayType array =>
            $"{{{string.Join(',', items.Cast<object?>().Select(item => item is null ? "NULL" : Quoted(Format(item, array.Item, context))))}}}",
        IList vector => string.Join(' ', vector.Cast<object>()),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    /// <exception cref="SqlException">The text is no value of the type.</exception>
    public static object Parse(string text, SqlType type, PgContext context) => type switch
    {
        _ when type == PgTypes.Char => text.Length > 1 ? text[..(char.IsSurrogate(text[0]) ? 2 : 1)] : text,
        _ when PgTypes.IsText(type) || type == PgTypes.AclItem || type == PgTypes.Void => text,
        _ when type == SqlType.Boolean => Boolean(text.Trim().ToLowerInvariant()) ?? throw Invalid(text, type),
        _ when PgTypes.IsReg(type) && !(text.Length > 0 && text.All(char.IsAsciiDigit)) => text == "-" ? 0L : context.Catalog.OidOf(type, text),
        _ when PgTypes.IsInteger(type) || PgTypes.IsOid(type) => Integer(text, type),
        DecimalType digits => PgCasts.Fit(Numeric(text), digits),
        _ when PgTypes.IsNumber(type) => Float(text, type),
        _ when type == SqlType.Bytes => Bytes(text),
        _ when type == PgTypes.Interval => IntervalTexts.Parse(text, context.Session.Styles.Intervals),
        _ when type == SqlType.Date || type == SqlType.Time || PgTypes.IsTimestamp(type) => PgTimeTexts.Parse(text, type, context),
        _ when type == PgTypes.Uuid => Guid.TryParse(text, out var id) ? id.ToString() : throw Invalid(text, type),
        _ when type == PgTypes.Jsonb => PgJson.Canonical(PgJson.Parse(text)),
        _ when type == PgTypes.Json => PgJson.Parse(text).GetRawText(),
        _ when PgTypes.IsShownAsJson(type) => PgJson.ValueOf(PgJson.Parse(text), type, context) ?? throw Invalid(text, type),
        _ when PgTypes.IsAbsent(type) => throw Absent(type),
        ArrayType array => Items(text).ConvertAll(item => item is null ? null : Parse(item, array.Item, context)),
        _ => Allocations.Split(text, " ").Where(item => item.Length > 0)
            .Select(object? (item) => Integer(item, PgTypes.ItemOf(type)!)).ToList(),
    };

    public static SqlException Invalid(string text, SqlType type) =>
        SqlError.Of(SqlError.InvalidTextRepresentation, $"invalid input syntax for type {PgTypes.Display(type)}: \"{text}\"");

    public static SqlException Absent(SqlType type) =>
        SqlError.Of(SqlError.FeatureNotSupported, $"values of the type {PgTypes.Display(type)} are not supported");

    /// <summary>Parses a literal or parameter. Its memory stays reserved until the statement ends.</summary>
    public static object ParseConstant(string text, SqlType type, PgContext context) =>
        type == SqlType.String ? text : CallGuard.Around(SqlType.String, _ => Parse(text, type, context))(text)!;

    /// <summary>Call it before a text is made. It reserves the memory.</summary>
    /// <exception cref="SqlException">A text of this length must not be made.</exception>
    public static void CheckLength(long length)
    {
        CheckLimit(length);
        CallGuard.ReserveText(length);
    }

    /// <exception cref="SqlException">No value may have this length.</exception>
    public static void CheckLimit(long length)
    {
        if (length > MaxLength)
        {
            throw SqlError.Of(SqlError.ProgramLimitExceeded, $"requested length too large: a value has at most {MaxLength} characters or items");
        }
    }

    /// <exception cref="SqlException">The bytes are no UTF-8.</exception>
    public static string OfUtf8(byte[] bytes)
    {
        if (!System.Text.Unicode.Utf8.IsValid(bytes))
        {
            throw SqlError.Of(SqlError.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\"");
        }

        return Strict.GetString(bytes);
    }

    /// <summary>The shortest digits that read back as the same number.</summary>
    private static string Format(double value, bool isSingle)
    {
        var text = isSingle ? ((float)value).ToString(CultureInfo.InvariantCulture) : value.ToString(CultureInfo.InvariantCulture);
        if (!double.IsFinite(value) || Math.Abs(value) < (isSingle ? 1e6 : 1e15) || text.Contains('E', StringComparison.Ordinal))
        {
            return text.Replace('E', 'e');
        }

        // .NET changes to an exponent later than PostgreSQL.
        var (sign, size) = value < 0 ? ("-", text[1..]) : ("", text);
        var digits = size.Replace(".", "", StringComparison.Ordinal).TrimEnd('0');
        return $"{sign}{digits[0]}{(digits.Length > 1 ? "." : "")}{digits[1..]}e+{size.Split('.')[0].Length - 1:00}";
    }

    private static string Escaped(byte[] bytes)
    {
        CallGuard.ReserveText(8L * bytes.Length);
        var text = new StringBuilder(bytes.Length);
        foreach (var value in bytes)
        {
            _ = value is < 32 or > 126 ? text.Append('\\').Append(value >> 6).Append((value >> 3) & 7).Append(value & 7)
                : text.Append((char)value, value == '\\' ? 2 : 1);
        }

        return text.ToString();
    }

    private static string Quoted(string item) =>
        item.Length > 0 && !item.AsSpan().ContainsAny("{},\"\\ \t\r\n\v\f") && !item.Equals("NULL", StringComparison.OrdinalIgnoreCase)
            ? item
            : $"\"{item.Replace(@"\", @"\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    private static bool? Boolean(string word)
    {
        bool Begins(string whole) => word.Length > 0 && whole.StartsWith(word, StringComparison.Ordinal);
        return Begins("true") || Begins("yes") || word is "on" or "1" ? true
            : Begins("false") || Begins("no") || word is "of" or "off" or "0" ? false
            : null;
    }

    private static object Integer(string text, SqlType type)
    {
        var digits = text.AsSpan().Trim();
        if (long.TryParse(digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) && PgCasts.Holds(type, number))
        {
            return PgCasts.Integer(number, type);
        }

        throw BigInteger.TryParse(digits[..Math.Min(digits.Length, 100)], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _)
            ? SqlError.Of(SqlError.NumericValueOutOfRange, $"{PgTypes.Display(type)} cannot hold \"{text}\": it is out of range")
            : Invalid(text, type);
    }

    private static object Numeric(string text)
    {
        try
        {
            return Decimals.Parse(text.Trim());
        }
        catch (FormatException)
        {
            if (NotFinite(text) is not { } special)
            {
                throw Invalid(text, PgTypes.Numeric);
            }

            return PgNumbers.Of(special, 1);
        }
        catch (OverflowException)
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "value overflows numeric format");
        }
    }

    private static double? NotFinite(string text) => text.Trim().ToLowerInvariant() switch
    {
        "nan" => double.NaN,
        "inf" or "+inf" or "infinity" or "+infinity" => double.PositiveInfinity,
        "-inf" or "-infinity" => double.NegativeInfinity,
        _ => null,
    };

    private static double Float(string text, SqlType type)
    {
        if (NotFinite(text) is { } special)
        {
            return special;
        }

        if (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var read))
        {
            throw Invalid(text, type);
        }

        var number = read;
        number = type == PgTypes.Real ? (float)number : number;
        return double.IsFinite(number) && (number != 0 || !text.Split('e', 'E')[0].AsSpan().ContainsAnyInRange('1', '9'))
            ? number
            : throw SqlError.Of(SqlError.NumericValueOutOfRange, $"{PgTypes.Display(type)} cannot hold \"{text}\": it is out of range");
    }

    private static byte[] Bytes(string text)
    {
        if (text.StartsWith(@"\x", StringComparison.Ordinal))
        {
            var digits = string.Concat(text[2..].Split());
            if (digits.Length % 2 != 0 || !digits.All(char.IsAsciiHexDigit))
            {
                throw SqlError.Of(SqlError.InvalidParameterValue, "invalid hexadecimal data");
            }

            return Convert.FromHexString(digits);
        }

        var source = Encoding.UTF8.GetBytes(text);
        var bytes = new List<byte>();
        for (var i = 0; i < source.Length;)
        {
            var (value, length) = source.AsSpan(i) switch
            {
                [(byte)'\\', (byte)'\\', ..] => ('\\', 2),
                [(byte)'\\', >= 48 and <= 51 and var high, >= 48 and <= 55 and var middle, >= 48 and <= 55 and var low, ..] =>
                    (((high - 48) * 64) + ((middle - 48) * 8) + low - 48, 4),
                [(byte)'\\', ..] => throw Invalid(text, SqlType.Bytes),
                _ => ((int)source[i], 1),
            };
            bytes.Add((byte)value);
            i += length;
        }

        return [.. bytes];
    }

    /// <summary>Splits an array such as <c>{a,"b c",NULL}</c>.</summary>
    private static List<string?> Items(string text)
    {
        Allocations.ReserveItems(text);
        var malformed = SqlError.Of(SqlError.InvalidTextRepresentation, $"malformed array literal: \"{text}\"");
        if (text.AsSpan().Trim() is not ['{', .. var inner, '}'])
        {
            throw malformed;
        }

        var rest = inner.TrimStart();
        var items = new List<string?>();
        while (!rest.IsEmpty)
        {
            var item = new StringBuilder();
            var isQuoted = rest[0] == '"';
            var kept = 0;
            var at = isQuoted ? 1 : 0;
            for (; at < rest.Length && rest[at] != (isQuoted ? '"' : ','); at++)
            {
                var isEscaped = rest[at] == '\\' && at + 1 < rest.Length;
                item.Append(
                    isEscaped ? rest[++at]
                    : isQuoted || rest[at] is not ('{' or '}' or '"') ? rest[at]
                    : throw (rest[0] == '{' ? SqlError.Of(SqlError.FeatureNotSupported, "an array literal has only one dimension") : malformed));
                kept = isEscaped || isQuoted ? item.Length : kept;
            }

            var value = item.ToString(0, Math.Max(kept, item.ToString().TrimEnd().Length));
            items.Add(kept == 0 && value.Equals("NULL", StringComparison.OrdinalIgnoreCase) ? null : value);
            var isComplete = isQuoted ? at < rest.Length : value.Length > 0;
            rest = isComplete ? rest[(isQuoted ? at + 1 : at)..].TrimStart() : throw malformed;
            rest = rest.IsEmpty ? rest : rest[0] == ',' && rest[1..].TrimStart() is { IsEmpty: false } next ? next : throw malformed;
        }

        return items;
    }
}
