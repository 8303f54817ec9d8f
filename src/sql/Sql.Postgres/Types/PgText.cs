using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Text;
using Milena.Sql.Functions;

namespace Milena.Sql.Postgres.Types;

/// <summary>Converts values to and from PostgreSQL's text format, which is used for literals and for results.</summary>
internal static class PgText
{
    /// <summary>The maximum length of a string produced by a function or operator.</summary>
    public const int MaxLength = TextFunctions.MaxLength;

    private static readonly UTF8Encoding StrictUtf8 =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static string Format(object value, SqlType type, PgContext context) => value switch
    {
        string text => text,
        true => "t",
        false => "f",
        double number => FormatFloat(number, isSingle: type == PgTypes.Real, context.Session.Styles.FloatDigits),
        decimal or WideDecimal => Decimals.Format(value, GetDeclaredScale(type)),
        byte[] bytes when context.Session.Styles.EscapesBytes => EscapeBytes(bytes),
        byte[] bytes => @"\x" + Convert.ToHexStringLower(bytes),
        Interval span => IntervalTexts.Format(span, context.Session.Styles.Intervals),
        int or long when type == SqlType.Bigint || type == SqlType.Integer =>
            Convert.ToString(value, CultureInfo.InvariantCulture)!,
        _ when type == SqlType.Date => PgTimeTexts.FormatDate((int)value),
        _ when type == SqlType.Time => PgTimeTexts.FormatTime(PgTimes.MicrosOf(value)),
        _ when type == SqlType.Timestamp => PgTimeTexts.FormatTimestamp(PgTimes.MicrosOf(value), zone: null),
        _ when type == PgTypes.TimestampTz =>
            PgTimeTexts.FormatTimestamp(PgTimes.MicrosOf(value), context.Session.Zone),
        long oid when PgTypes.IsReg(type) => oid == 0 ? "-" : context.Catalog.NameOf(type, oid),
        _ when PgTypes.IsShownAsJson(type) => PgJson.Serialize(value, type, context, isBinary: true),
        IList items when type is ArrayType array => FormatArray(items, array.Item, context),
        IList vector => string.Join(' ', vector.Cast<object>()),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    /// <exception cref="SqlException">The text is no value of the type.</exception>
    public static object Parse(string text, SqlType type, PgContext context) => type switch
    {
        _ when type == PgTypes.Char => GetFirstCharacter(text),
        _ when PgTypes.IsText(type) || type == PgTypes.AclItem || type == PgTypes.Void => text,
        _ when type == SqlType.Boolean =>
            TryParseBoolean(text.Trim().ToLowerInvariant()) ?? throw CreateInvalidInputError(text, type),
        _ when PgTypes.IsReg(type) => ParseOidOrName(text, type, context),
        _ when PgTypes.IsInteger(type) || PgTypes.IsOid(type) => ParseInteger(text, type),
        DecimalType digits => PgCasts.Fit(ParseNumeric(text), digits),
        _ when PgTypes.IsNumber(type) => ParseFloat(text, type),
        _ when type == SqlType.Bytes => ParseBytes(text),
        _ when type == PgTypes.Interval => IntervalTexts.Parse(text, context.Session.Styles.Intervals),
        _ when type == SqlType.Date || type == SqlType.Time || PgTypes.IsTimestamp(type) =>
            PgTimeTexts.Parse(text, type, context),
        _ when type == PgTypes.Uuid => ParseUuid(text),
        _ when type == PgTypes.Jsonb => PgJson.Canonicalize(PgJson.Parse(text)),
        _ when type == PgTypes.Json => PgJson.Parse(text).GetRawText(),
        _ when PgTypes.IsShownAsJson(type) =>
            PgJson.Deserialize(PgJson.Parse(text), type, context) ?? throw CreateInvalidInputError(text, type),
        _ when PgTypes.IsAbsent(type) => throw CreateUnsupportedTypeError(type),
        ArrayType array =>
            SplitArrayLiteral(text).ConvertAll(item => item is null ? null : Parse(item, array.Item, context)),
        _ => ParseVector(text, type),
    };

    public static SqlException CreateInvalidInputError(string text, SqlType type) =>
        SqlError.Of(
            SqlError.InvalidTextRepresentation, $"invalid input syntax for type {PgTypes.Display(type)}: \"{text}\"");

    public static SqlException CreateUnsupportedTypeError(SqlType type) =>
        SqlError.Of(SqlError.FeatureNotSupported, $"values of the type {PgTypes.Display(type)} are not supported");

    /// <summary>Parses a literal or parameter. Its memory stays reserved until the statement ends.</summary>
    public static object ParseConstant(string text, SqlType type, PgContext context)
    {
        if (type == SqlType.String)
        {
            return text;
        }

        var guardedParse = CallGuard.GuardConversion(SqlType.String, _ => Parse(text, type, context));
        return guardedParse(text)!;
    }

    /// <summary>
    /// Checks the length limit and reserves memory for a string. Call this before building the string.
    /// </summary>
    /// <exception cref="SqlException">The string would be too large.</exception>
    public static void CheckLength(long length)
    {
        CheckLimit(length);
        CallGuard.ReserveText(length);
    }

    /// <exception cref="SqlException">The length exceeds <see cref="MaxLength"/>.</exception>
    public static void CheckLimit(long length)
    {
        if (length > MaxLength)
        {
            throw SqlError.Of(
                SqlError.ProgramLimitExceeded,
                $"requested length too large: a value has at most {MaxLength} characters or items");
        }
    }

    /// <exception cref="SqlException">The bytes are no UTF-8.</exception>
    public static string DecodeUtf8(byte[] bytes)
    {
        if (!System.Text.Unicode.Utf8.IsValid(bytes))
        {
            throw SqlError.Of(SqlError.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\"");
        }

        return StrictUtf8.GetString(bytes);
    }

    private static int GetDeclaredScale(SqlType type) =>
        type is DecimalType digits && digits != PgTypes.Numeric ? digits.Scale : 0;

    private static string FormatArray(IList items, SqlType itemType, PgContext context)
    {
        var texts = items.Cast<object?>()
            .Select(item => item is null ? "NULL" : QuoteArrayItem(Format(item, itemType, context)));
        return $"{{{string.Join(',', texts)}}}";
    }

    private static string FormatFloat(double value, bool isSingle, int extraDigits)
    {
        if (extraDigits > 0 || !double.IsFinite(value))
        {
            return FormatShortestFloat(value, isSingle);
        }

        var typeDigits = isSingle ? PgCasts.RealDigits : PgCasts.DoubleDigits;
        return value.ToString($"g{Math.Max(1, typeDigits + extraDigits)}", CultureInfo.InvariantCulture);
    }

    /// <summary>The shortest digits that read back as the same number.</summary>
    private static string FormatShortestFloat(double value, bool isSingle)
    {
        var text = isSingle
            ? ((float)value).ToString(CultureInfo.InvariantCulture)
            : value.ToString(CultureInfo.InvariantCulture);
        var exponentThreshold = isSingle ? 1e6 : 1e15;
        if (!double.IsFinite(value)
            || Math.Abs(value) < exponentThreshold
            || text.Contains('E', StringComparison.Ordinal))
        {
            return text.Replace('E', 'e');
        }

        // PostgreSQL switches to scientific notation at smaller magnitudes than .NET, so convert the text here.
        var sign = value < 0 ? "-" : "";
        var magnitude = text[sign.Length..];
        var digits = magnitude.Replace(".", "", StringComparison.Ordinal).TrimEnd('0');
        var point = digits.Length > 1 ? "." : "";
        var exponent = magnitude.Split('.')[0].Length - 1;
        return $"{sign}{digits[0]}{point}{digits[1..]}e+{exponent:00}";
    }

    private static string EscapeBytes(byte[] bytes)
    {
        CallGuard.ReserveText(8L * bytes.Length);
        var text = new StringBuilder(bytes.Length);
        foreach (var value in bytes)
        {
            if (value < ' ' || value > '~')
            {
                // Three octal digits.
                text.Append('\\').Append(value >> 6).Append((value >> 3) & 7).Append(value & 7);
            }
            else if (value == '\\')
            {
                text.Append(@"\\");
            }
            else
            {
                text.Append((char)value);
            }
        }

        return text.ToString();
    }

    private static string QuoteArrayItem(string item)
    {
        var needsQuotes = item.Length == 0
            || item.AsSpan().ContainsAny("{},\"\\ \t\r\n\v\f")
            || item.Equals("NULL", StringComparison.OrdinalIgnoreCase);
        if (!needsQuotes)
        {
            return item;
        }

        var escaped = item.Replace(@"\", @"\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal);
        return $"\"{escaped}\"";
    }

    private static string GetFirstCharacter(string text)
    {
        if (text.Length <= 1)
        {
            return text;
        }

        return char.IsSurrogate(text[0]) ? text[..2] : text[..1];
    }

    private static object ParseOidOrName(string text, SqlType type, PgContext context)
    {
        if (text.Length > 0 && text.All(char.IsAsciiDigit))
        {
            return ParseInteger(text, type);
        }

        return text == "-" ? 0L : context.Catalog.OidOf(type, text);
    }

    private static string ParseUuid(string text)
    {
        if (!Guid.TryParse(text, out var id))
        {
            throw CreateInvalidInputError(text, PgTypes.Uuid);
        }

        return id.ToString();
    }

    private static List<object?> ParseVector(string text, SqlType type) => Allocations.ReserveAndSplit(text, " ")
        .Where(item => item.Length > 0)
        .Select(object? (item) => ParseInteger(item, PgTypes.ItemOf(type)!))
        .ToList();

    private static bool? TryParseBoolean(string word)
    {
        bool IsPrefixOf(string keyword) => word.Length > 0 && keyword.StartsWith(word, StringComparison.Ordinal);
        if (IsPrefixOf("true") || IsPrefixOf("yes") || word is "on" or "1")
        {
            return true;
        }

        if (IsPrefixOf("false") || IsPrefixOf("no") || word is "of" or "off" or "0")
        {
            return false;
        }

        return null;
    }

    private static object ParseInteger(string text, SqlType type)
    {
        var digits = text.AsSpan().Trim();
        if (long.TryParse(digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && PgCasts.CanHold(type, number))
        {
            return PgCasts.BoxInteger(number, type);
        }

        // Tell an out-of-range integer from invalid text. Only a prefix is parsed, to bound the cost.
        var leadingDigits = digits[..Math.Min(digits.Length, 100)];
        if (BigInteger.TryParse(leadingDigits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _))
        {
            throw CreateOutOfRangeError(text, type);
        }

        throw CreateInvalidInputError(text, type);
    }

    private static SqlException CreateOutOfRangeError(string text, SqlType type) =>
        SqlError.Of(
            SqlError.NumericValueOutOfRange, $"{PgTypes.Display(type)} cannot hold \"{text}\": it is out of range");

    private static object ParseNumeric(string text)
    {
        try
        {
            return Decimals.Parse(text.Trim());
        }
        catch (FormatException)
        {
            if (TryParseNonFinite(text) is not { } special)
            {
                throw CreateInvalidInputError(text, PgTypes.Numeric);
            }

            // This call throws, because a numeric cannot be NaN or infinite.
            return PgNumbers.FromDouble(special, 1);
        }
        catch (OverflowException)
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "value overflows numeric format");
        }
    }

    private static double? TryParseNonFinite(string text) => text.Trim().ToLowerInvariant() switch
    {
        "nan" => double.NaN,
        "inf" or "+inf" or "infinity" or "+infinity" => double.PositiveInfinity,
        "-inf" or "-infinity" => double.NegativeInfinity,
        _ => null,
    };

    private static double ParseFloat(string text, SqlType type)
    {
        if (TryParseNonFinite(text) is { } special)
        {
            return special;
        }

        if (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var parsed))
        {
            throw CreateInvalidInputError(text, type);
        }

        var number = type == PgTypes.Real ? (float)parsed : parsed;
        var hasUnderflowed = number == 0 && text.Split('e', 'E')[0].AsSpan().ContainsAnyInRange('1', '9');
        if (!double.IsFinite(number) || hasUnderflowed)
        {
            throw CreateOutOfRangeError(text, type);
        }

        return number;
    }

    private static byte[] ParseBytes(string text)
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

        // Escape format: \\ is a backslash, \ooo is an octal byte, and any other byte stands for itself.
        var source = Encoding.UTF8.GetBytes(text);
        var bytes = new List<byte>();
        for (var i = 0; i < source.Length;)
        {
            var (value, length) = source.AsSpan(i) switch
            {
                [(byte)'\\', (byte)'\\', ..] => ('\\', 2),
                [(byte)'\\', var high, var middle, var low, ..] when IsOctalByte(high, middle, low) =>
                    (((high - '0') * 64) + ((middle - '0') * 8) + low - '0', 4),
                [(byte)'\\', ..] => throw CreateInvalidInputError(text, SqlType.Bytes),
                _ => ((int)source[i], 1),
            };
            bytes.Add((byte)value);
            i += length;
        }

        return [.. bytes];
    }

    private static bool IsOctalByte(int high, int middle, int low) =>
        high is >= '0' and <= '3' && middle is >= '0' and <= '7' && low is >= '0' and <= '7';

    /// <summary>Splits an array such as <c>{a,"b c",NULL}</c>.</summary>
    private static List<string?> SplitArrayLiteral(string text)
    {
        Allocations.ReserveItems(text);
        if (text.AsSpan().Trim() is not ['{', .. var inner, '}'])
        {
            throw CreateMalformedArrayError(text);
        }

        var rest = inner.TrimStart();
        var items = new List<string?>();
        while (!rest.IsEmpty)
        {
            var item = rest[0] == '"' ? ReadQuotedItem(ref rest, text) : ReadUnquotedItem(ref rest, text);
            items.Add(item);
            if (rest.IsEmpty)
            {
                break;
            }

            var afterComma = rest[1..].TrimStart();
            if (rest[0] != ',' || afterComma.IsEmpty)
            {
                throw CreateMalformedArrayError(text);
            }

            rest = afterComma;
        }

        return items;
    }

    /// <param name="rest">
    /// Starts at the opening quote, and is advanced past the item and the white space after it.
    /// </param>
    private static string ReadQuotedItem(ref ReadOnlySpan<char> rest, string literal)
    {
        var item = new StringBuilder();
        for (var at = 1; at < rest.Length; at++)
        {
            if (rest[at] == '"')
            {
                rest = rest[(at + 1)..].TrimStart();
                return item.ToString();
            }

            if (rest[at..] is ['\\', _, ..])
            {
                at++;
            }

            item.Append(rest[at]);
        }

        throw CreateMalformedArrayError(literal);
    }

    /// <param name="rest">Is advanced to the next comma, or to the end.</param>
    private static string? ReadUnquotedItem(ref ReadOnlySpan<char> rest, string literal)
    {
        if (rest[0] == '{')
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "an array literal has only one dimension");
        }

        var item = new StringBuilder();
        var lastEscapeEnd = 0;
        while (!rest.IsEmpty && rest[0] != ',')
        {
            switch (rest)
            {
                case ['\\', var escaped, ..]:
                    item.Append(escaped);
                    lastEscapeEnd = item.Length;
                    rest = rest[2..];
                    break;
                case ['{' or '}' or '"', ..]:
                    throw CreateMalformedArrayError(literal);
                default:
                    item.Append(rest[0]);
                    rest = rest[1..];
                    break;
            }
        }

        // Trailing white space is dropped, unless it is escaped.
        var value = item.ToString(0, Math.Max(lastEscapeEnd, item.ToString().TrimEnd().Length));
        if (value.Length == 0)
        {
            throw CreateMalformedArrayError(literal);
        }

        var isNull = lastEscapeEnd == 0 && value.Equals("NULL", StringComparison.OrdinalIgnoreCase);
        return isNull ? null : value;
    }

    private static SqlException CreateMalformedArrayError(string text) =>
        SqlError.Of(SqlError.InvalidTextRepresentation, $"malformed array literal: \"{text}\"");
}
