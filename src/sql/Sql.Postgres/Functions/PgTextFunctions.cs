using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's string functions. Character positions are one-based.</summary>
internal static partial class PgTextFunctions
{
    public static void AddTo(PgFunctions functions)
    {
        AddConcatenationFunctions(functions);
        AddCharacterFunctions(functions);
        AddSubstringFunctions(functions);
        AddEditingFunctions(functions);
        AddConversionFunctions(functions);
    }

    private static void AddConcatenationFunctions(PgFunctions functions)
    {
        functions.Add("||(text, text) text", (string left, string right) => Join("", [left, right]));
        functions.Define(
            "||(text, anynonarray) text",
            (call, values) => Join("", [(string)values[0]!, CastArgumentToText(call, values, 1)!]));
        functions.Define(
            "||(anynonarray, text) text",
            (call, values) => Join("", [CastArgumentToText(call, values, 0)!, (string)values[1]!]));
        functions.Define(
            "concat(any, any...) text",
            (call, values) => Join("", FormatNonNullArguments(call, values, 0)),
            takesNull: true);
        functions.Define(
            "concat_ws(text, any...) text",
            (call, values) =>
                values[0] is string separator ? Join(separator, FormatNonNullArguments(call, values, 1)) : null,
            takesNull: true);
        functions.Define(
            "format(text, any...) text",
            (call, values) => values[0] is string form ? ExpandFormatString(form, call, values) : null,
            takesNull: true);
    }

    private static void AddCharacterFunctions(PgFunctions functions)
    {
        functions.Add("lower(text) text", (string text) => text.ToLowerInvariant());
        functions.Add("upper(text) text", (string text) => text.ToUpperInvariant());
        functions.Add<string>("initcap(text) text", CapitalizeWords);
        functions.Add("length|char_length|character_length(text) int4", (string text) => CodePoints.Count(text));
        functions.Add("octet_length(text) int4", (string text) => Encoding.UTF8.GetByteCount(text));
        functions.Add("bit_length(text) int4", (string text) => 8 * Encoding.UTF8.GetByteCount(text));
        functions.Add("ascii(text) int4", (string text) => text.EnumerateRunes().FirstOrDefault().Value);
        functions.Add<int>("chr(int4) text", ConvertCodePoint);
    }

    private static void AddSubstringFunctions(PgFunctions functions)
    {
        functions.Add(
            "substring|substr(text, int4) text",
            (string text, int from) => CodePoints.Substring(text, from - 1L, long.MaxValue));
        functions.Add("substring|substr(text, int4, int4) text", (string text, int from, int count) =>
            CodePoints.Substring(text, from - 1L, GetSubstringEnd(from, count)));
        functions.Add(
            "overlay(text, text, int4) text",
            (string text, string part, int from) => Overlay(text, part, from, CodePoints.Count(part)));
        functions.Add<string, string, int, int>("overlay(text, text, int4, int4) text", Overlay);
        functions.Add("left(text, int4) text", (string text, int count) =>
        {
            var end = count < 0 ? CodePoints.Count(text) + count : count;
            return CodePoints.Substring(text, 0, end);
        });
        functions.Add("right(text, int4) text", (string text, int count) =>
        {
            var start = count < 0 ? -(long)count : CodePoints.Count(text) - count;
            return CodePoints.Substring(text, start, long.MaxValue);
        });
        functions.Add("position|strpos(text, text) int4", (string text, string substring) =>
        {
            var index = text.IndexOf(substring, StringComparison.Ordinal);
            return index < 0 ? 0 : CodePoints.Count(text.AsSpan(0, index)) + 1;
        });
        foreach (var name in new[] { "starts_with", "^@" })
        {
            functions.Add(
                $"{name}(text, text) bool",
                (string text, string start) => text.StartsWith(start, StringComparison.Ordinal));
        }
    }

    private static void AddEditingFunctions(PgFunctions functions)
    {
        foreach (var (name, isLeft, isRight) in new[]
        {
            ("ltrim", true, false),
            ("rtrim", false, true),
            ("btrim", true, true),
        })
        {
            functions.Add($"{name}(text) text", (string text) => TrimCharacters(text, " ", isLeft, isRight));
            functions.Add(
                $"{name}(text, text) text",
                (string text, string characters) => TrimCharacters(text, characters, isLeft, isRight));
        }

        foreach (var (name, isLeft) in new[] { ("lpad", true), ("rpad", false) })
        {
            functions.Add(
                $"{name}(text, int4) text", (string text, int length) => PadToLength(text, length, " ", isLeft));
            functions.Add(
                $"{name}(text, int4, text) text",
                (string text, int length, string fill) => PadToLength(text, length, fill, isLeft));
        }

        functions.Add<string, int>("repeat(text, int4) text", Repeat);
        functions.Add("reverse(text) text", (string text) => string.Concat(text.EnumerateRunes().Reverse()));
        functions.Add<string, string, string>("replace(text, text, text) text", Replace);
        functions.Add<string, string, string>("translate(text, text, text) text", Translate);
        functions.Add<string, string, int>("split_part(text, text, int4) text", SplitPart);
    }

    private static void AddConversionFunctions(PgFunctions functions)
    {
        foreach (var (name, result) in new[] { ("string_to_array", "text[]"), ("string_to_table", "setof text") })
        {
            functions.Define($"{name}(text, text) {result}", (_, values) => SplitToArray(values), takesNull: true);
            functions.Define(
                $"{name}(text, text, text) {result}", (_, values) => SplitToArray(values), takesNull: true);
        }

        functions.Define("array_to_string(anyarray, text) text", JoinItems, takesNull: true);
        functions.Define("array_to_string(anyarray, text, text) text", JoinItems, takesNull: true);
        functions.Add<string>("quote_ident(text) text", PgNames.QuoteIfNeeded);
        functions.Define(
            "quote_literal(any) text", (call, values) => QuoteLiteral(CastArgumentToText(call, values, 0)));
        functions.Define(
            "quote_nullable(any) text",
            (call, values) => QuoteLiteral(CastArgumentToText(call, values, 0)),
            takesNull: true);
        functions.Add<string>("parse_ident(text) text[]", ParseIdentifiers);
        functions.Add("to_hex(int4) text", (int number) => number.ToString("x", CultureInfo.InvariantCulture));
        functions.Add("to_hex(int8) text", (long number) => number.ToString("x", CultureInfo.InvariantCulture));
    }

    /// <summary>The exclusive, zero-based end of a substring whose start is one-based.</summary>
    public static long GetSubstringEnd(int from, int count)
    {
        if (count < 0)
        {
            throw SqlError.Of(SqlError.SubstringError, "the length of a substring is 0 or more");
        }

        return from - 1L + count;
    }

    /// <summary>Joins strings. Throws if the result would exceed the length limit.</summary>
    public static string Join(string separator, ReadOnlySpan<string> parts)
    {
        long length = -separator.Length;
        foreach (var part in parts)
        {
            length += part.Length + separator.Length;
        }

        PgText.CheckLength(length);
        return string.Join(separator, parts);
    }

    private static string Replace(string text, string old, string replacement)
    {
        var count = old.Length == 0 ? 0 : text.AsSpan().Count(old);
        if (count == 0)
        {
            return text;
        }

        Allocations.ReserveParts(count);
        PgText.CheckLength(text.Length + ((long)count * (replacement.Length - old.Length)));
        return text.Replace(old, replacement, StringComparison.Ordinal);
    }

    private static string CapitalizeWords(string text) => string.Concat(text.Select((letter, index) =>
    {
        var isInsideWord = index > 0 && char.IsLetterOrDigit(text[index - 1]);
        return isInsideWord ? char.ToLowerInvariant(letter) : char.ToUpperInvariant(letter);
    }));

    private static string ConvertCodePoint(int point)
    {
        if (point <= 0 || !Rune.IsValid(point))
        {
            throw SqlError.Of(
                SqlError.ProgramLimitExceeded, $"{point} is not the code point of a character that a text can hold");
        }

        return char.ConvertFromUtf32(point);
    }

    /// <param name="number">Counts from 1 at the start, or from -1 at the end.</param>
    private static string SplitPart(string text, string separator, int number)
    {
        if (number == 0)
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue,
                "fields are counted from 1, or from -1 at the end; there is no field 0");
        }

        if (separator.Length == 0)
        {
            return number is 1 or -1 ? text : "";
        }

        var index = number > 0 ? number - 1 : text.AsSpan().Count(separator) + 1 + number;
        foreach (var part in text.AsSpan().Split(separator))
        {
            if (index == 0)
            {
                return text[part];
            }

            index--;
        }

        return "";
    }

    /// <summary>Converts an argument in the same way as a cast to text.</summary>
    private static string? CastArgumentToText(PgCall call, object?[] values, int index) => values[index] switch
    {
        null => null,
        true => "true",
        false => "false",
        string text => call.Types[index] == PgTypes.Bpchar ? text.TrimEnd(' ') : text,
        var value => PgText.Format(value, call.Types[index], call.Context),
    };

    /// <summary>
    /// Formats the non-null arguments, starting at index <paramref name="from"/>, in the text format sent to clients.
    /// </summary>
    private static string[] FormatNonNullArguments(PgCall call, object?[] values, int from) =>
        [.. values.Index().Skip(from).Where(entry => entry.Item is not null).Select(
            entry => PgText.Format(entry.Item!, call.Types[entry.Index], call.Context))];

    private static string? JoinItems(PgCall call, object?[] values)
    {
        if (values is not [IList items, string separator, ..])
        {
            return null;
        }

        // Null items are skipped, unless the third argument gives a text for them.
        var nullText = (string?)values.ElementAtOrDefault(2);
        var itemType = PgTypes.ItemOf(call.Types[0])!;
        var texts = items.Cast<object?>()
            .Select(item => item is null ? nullText : PgText.Format(item, itemType, call.Context));
        return Join(separator, [.. texts.OfType<string>()]);
    }

    private static List<object?>? SplitToArray(object?[] values)
    {
        if (values[0] is not string text)
        {
            return null;
        }

        if (text.Length == 0)
        {
            return [];
        }

        var nullText = values.ElementAtOrDefault(2);
        var parts = values[1] is string separator
            ? Allocations.ReserveAndSplit(text, separator)
            : Allocations.ReserveAndSplitCharacters(text);
        return [.. parts.Select(part => part.Equals(nullText) ? null : part)];
    }

    private static string Overlay(string text, string part, int from, int count)
    {
        var prefix = CodePoints.Substring(text, 0, GetSubstringEnd(1, Math.Max(from, 0) - 1));
        var suffix = CodePoints.Substring(text, from - 1L + count, long.MaxValue);
        return Join("", [prefix, part, suffix]);
    }

    private static string TrimCharacters(string text, string characters, bool isLeft, bool isRight)
    {
        var rest = text.AsSpan();
        var runesToTrim = characters.EnumerateRunes().ToList();
        while (isLeft && !rest.IsEmpty)
        {
            Rune.DecodeFromUtf16(rest, out var first, out var length);
            if (!runesToTrim.Contains(first))
            {
                break;
            }

            rest = rest[length..];
        }

        while (isRight && !rest.IsEmpty)
        {
            Rune.DecodeLastFromUtf16(rest, out var last, out var length);
            if (!runesToTrim.Contains(last))
            {
                break;
            }

            rest = rest[..^length];
        }

        return rest.ToString();
    }

    private static string Repeat(string text, int count)
    {
        PgText.CheckLength((long)text.Length * count);
        return new StringBuilder().Insert(0, text, Math.Max(count, 0)).ToString();
    }

    private static string PadToLength(string text, int length, string fill, bool isLeft)
    {
        var missing = (long)length - CodePoints.Count(text);
        if (missing <= 0 || fill.Length == 0)
        {
            return CodePoints.Substring(text, 0, length);
        }

        PgText.CheckLength(length);
        CallGuard.Reserve(3L * sizeof(char) * length);
        var repetitions = (int)((missing - 1) / CodePoints.Count(fill)) + 1;
        var padding = CodePoints.Substring(Repeat(fill, repetitions), 0, missing);
        return isLeft ? padding + text : text + padding;
    }

    private static string Translate(string text, string from, string to)
    {
        var targetLetters = to.EnumerateRunes().Select(letter => letter.ToString()).ToList();
        var replacements = new Dictionary<Rune, string>();
        foreach (var (index, letter) in from.EnumerateRunes().Index())
        {
            replacements.TryAdd(letter, targetLetters.ElementAtOrDefault(index) ?? "");
        }

        return string.Concat(
            text.EnumerateRunes().Select(letter => replacements.GetValueOrDefault(letter) ?? letter.ToString()));
    }

    private static string QuoteLiteral(string? text)
    {
        if (text is null)
        {
            return "NULL";
        }

        var prefix = text.Contains('\\', StringComparison.Ordinal) ? "E" : "";
        var escaped = text.Replace("'", "''", StringComparison.Ordinal).Replace(@"\", @"\\", StringComparison.Ordinal);
        return $"{prefix}'{escaped}'";
    }

    private static List<object?> ParseIdentifiers(string text)
    {
        var tokens = PgLexer.Scan(text).SkipLast(1).ToList();
        var endsWithName = tokens.Count % 2 == 1;
        if (!endsWithName || !tokens.Index().All(entry => IsExpectedToken(entry.Item, entry.Index)))
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue,
                $"\"{text}\" cannot be read as a name, or as names with dots between them");
        }

        return [.. tokens.Where(token => !token.Is(".")).Select(GetName)];

        // Names and dots alternate.
        static bool IsExpectedToken(Token token, int index) =>
            index % 2 == 1 ? token.Is(".") : token.Kind is TokenKind.Word or TokenKind.QuotedName;

        string GetName(Token token) =>
            token.Kind == TokenKind.Word ? text[token.Start..token.End].ToLowerInvariant() : token.Text;
    }

    private static string ExpandFormatString(string format, PgCall call, object?[] values)
    {
        var index = 0;
        var length = 0L;
        return Placeholder().Replace(format, match =>
        {
            if (Allocations.ReserveMatch(match).Value == "%%")
            {
                return "%";
            }

            var position = match.Groups["index"];
            index = position.Success ? int.Parse(position.ValueSpan, CultureInfo.InvariantCulture) : index + 1;
            if (index < 1 || index >= values.Length)
            {
                throw SqlError.Of(
                    SqlError.InvalidParameterValue,
                    "the pattern of format() has more placeholders than there are values");
            }

            var text = values[index] is { } value ? PgText.Format(value, call.Types[index], call.Context) : null;
            text = match.Groups["kind"].Value switch
            {
                "s" => text ?? "",
                "L" => QuoteLiteral(text),
                "I" =>
                    PgNames.QuoteIfNeeded(
                        text
                            ?? throw SqlError.Of(
                                SqlError.NullValueNotAllowed, "%I needs a name, and its argument is null")),
                var other => throw SqlError.Of(
                    SqlError.InvalidParameterValue, $"unrecognized format() type specifier \"{other}\""),
            };
            // Reserve memory per placeholder, because several placeholders may format the same argument.
            CallGuard.Reserve(values[index] is string ? Sizes.Of(text) : (int)Growth.Usual * Sizes.Of(values[index]));
            var width = int.Parse("0" + match.Groups["width"].Value, CultureInfo.InvariantCulture);
            text = PadToLength(
                text, Math.Max(width, CodePoints.Count(text)), " ", isLeft: !match.Groups["left"].Success);
            length += text.Length;
            PgText.CheckLength(length);
            return text;
        });
    }

    /// <summary>Matches a placeholder of <c>format()</c>: <c>%[index$][-][width]kind</c>.</summary>
    [GeneratedRegex(@"%(?:(?<index>[0-9]{1,9})\$)?(?<left>-)?(?<width>[0-9]{0,9})(?<kind>.?)")]
    private static partial Regex Placeholder();
}
