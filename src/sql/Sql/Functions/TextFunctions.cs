using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Milena.Sql.Functions;

/// <summary>String functions, and functions that replace nulls.</summary>
internal static class TextFunctions
{
    /// <summary>The maximum length of a result that is built from shorter inputs, in characters or bytes.</summary>
    public const int MaxLength = 1 << 24;

    private const int MaxCodePoint = 0x10FFFF;

    /// <summary>The length of a Unicode escape: a backslash, a u, and four hexadecimal digits.</summary>
    private const int EscapeLength = 6;

    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define("UCASE", "The text in upper case.")
            .AddOverload("text STRING -> STRING", arguments => LetterCase.ToUpper(AsText(arguments[0])));
        catalog.Define("LCASE", "The text in lower case.")
            .AddOverload("text STRING -> STRING", arguments => LetterCase.ToLower(AsText(arguments[0])));
        catalog.Define("TRIM", "The text without spaces at its ends.")
            .AddOverload("text STRING -> STRING", arguments => Trim(AsText(arguments[0])));
        catalog.Define("LEN", "The number of characters of a text, or of bytes.")
            .AddOverload("text STRING -> INTEGER", arguments => AsText(arguments[0]).Length)
            .AddOverload("bytes BYTES -> INTEGER", arguments => ((byte[])arguments[0]!).Length);
        catalog.Define(
            "INITCAP", "The text with the first letter of each word in upper case and all others in lower case.")
            .AddOverload("text STRING -> STRING", arguments => CapitalizeWords(AsText(arguments[0])));
        catalog.Define("CONCAT", "Joins texts or bytes; nulls are left out.")
            .AddOverload("texts STRING... -> STRING", arguments => string.Concat(arguments), takesNull: true)
            .AddOverload(
                "bytes BYTES... -> BYTES",
                arguments => arguments.OfType<byte[]>().SelectMany(bytes => bytes).ToArray(),
                takesNull: true);
        catalog.Define("CONCAT_WS", "Joins texts or bytes with a separator between them; nulls are left out.")
            .AddOverload(
                "separator STRING, first STRING, texts STRING... -> STRING",
                ConcatTextsWithSeparator,
                takesNull: true)
            .AddOverload(
                "separator BYTES, first BYTES, bytes BYTES... -> BYTES",
                ConcatBytesWithSeparator,
                takesNull: true);
        catalog.Define("REPLACE", "Replaces one text by another wherever it occurs.")
            .AddOverload(
                "text STRING, old STRING, new STRING -> STRING",
                arguments => ReplaceAll(AsText(arguments[0]), AsText(arguments[1]), AsText(arguments[2])));
        catalog.Define(
            "SUBSTRING",
            "The part of a text or of bytes from a position on, counted from 1, or from the end where it is negative, with a length if given.")
            .AddOverload(
                "text STRING, position INTEGER -> STRING",
                arguments => SliceText(AsText(arguments[0]), (int)arguments[1]!, int.MaxValue))
            .AddOverload(
                "text STRING, position INTEGER, length INTEGER -> STRING",
                arguments => SliceText(AsText(arguments[0]), (int)arguments[1]!, (int)arguments[2]!))
            .AddOverload(
                "bytes BYTES, position INTEGER -> BYTES",
                arguments => SliceBytes((byte[])arguments[0]!, (int)arguments[1]!, int.MaxValue))
            .AddOverload(
                "bytes BYTES, position INTEGER, length INTEGER -> BYTES",
                arguments => SliceBytes((byte[])arguments[0]!, (int)arguments[1]!, (int)arguments[2]!));
        DefinePadding(
            catalog,
            "LPAD",
            "Brings a text or bytes to a length, by padding in front or by cutting at the end.",
            isLeft: true);
        DefinePadding(
            catalog, "RPAD", "Brings a text or bytes to a length, by padding or cutting at the end.", isLeft: false);
        catalog.Define(
            "INSTR",
            "The position of a text in another, counted from 1, or 0. The search starts at a position, from the end where that is negative, "
                + "and finds the given occurrence.")
            .AddOverload(
                "text STRING, part STRING -> INTEGER",
                arguments => FindOccurrence(arguments, position: 1, occurrence: 1),
                takesNull: true)
            .AddOverload(
                "text STRING, part STRING, position INTEGER -> INTEGER",
                arguments => FindOccurrence(arguments, (int?)arguments[2], occurrence: 1),
                takesNull: true)
            .AddOverload(
                "text STRING, part STRING, position INTEGER, occurrence INTEGER -> INTEGER",
                arguments => FindOccurrence(arguments, (int?)arguments[2], (int?)arguments[3]),
                takesNull: true);
        catalog.Define("CHR", "The character of a number in Unicode, or of an escape such as \\u0041.")
            .AddOverload("code INTEGER -> STRING", arguments => FromCodePoint((int)arguments[0]!))
            .AddOverload("escape STRING -> STRING", arguments => Unescape(AsText(arguments[0])));
        catalog.Define("MD5", "The MD5 hash of a text, in hexadecimal digits.")
            .AddOverload(
                "text STRING -> STRING",
                arguments => Convert.ToHexStringLower(MD5.HashData(Encoding.UTF8.GetBytes(AsText(arguments[0])))));
        catalog.Define("UUID", "A new random UUID, or that of 16 bytes.")
            .AddOverload(" -> STRING", _ => Guid.NewGuid().ToString())
            .AddOverload(
                "bytes BYTES -> STRING",
                arguments =>
                    arguments[0] is byte[] { Length: 16 } bytes ? new Guid(bytes, bigEndian: true).ToString() : null);
        catalog.Define("SPLIT", "Splits a text or bytes at a delimiter; an empty one splits at each character.")
            .AddOverload(
                "text STRING, delimiter STRING -> ARRAY<STRING>",
                arguments => SplitText(AsText(arguments[0]), AsText(arguments[1])))
            .AddOverload(
                "bytes BYTES, delimiter BYTES -> ARRAY<BYTES>",
                arguments => BytesFunctions.Split((byte[])arguments[0]!, (byte[])arguments[1]!));
        catalog.Define("SPLIT_TO_MAP", "Splits a text into entries, and each entry into a key and a value.")
            .AddOverload(
                "text STRING, entries STRING, pairs STRING -> MAP<STRING, STRING>",
                arguments => SplitToMap(AsText(arguments[0]), AsText(arguments[1]), AsText(arguments[2])));
        catalog.Define("ELT", "The text at a position of the list, counted from 1; null outside of it.")
            .AddOverload("position INTEGER, texts STRING... -> STRING", GetTextAtPosition, takesNull: true);
        catalog.Define("FIELD", "The position of a text in the list behind it, counted from 1, or 0.")
            .AddOverload(
                "text STRING, texts STRING... -> INTEGER", arguments => FindPositionInList(arguments), takesNull: true);
        catalog.Define("COALESCE", "The first value that is not null.", category: "CONDITIONAL")
            .AddOverload(
                "first T, values T... -> T",
                arguments => arguments.FirstOrDefault(argument => argument is not null),
                takesNull: true);
        catalog.Define("IFNULL", "The first value, or the second where the first is null.", category: "CONDITIONAL")
            .AddOverload("value T, otherwise T -> T", arguments => arguments[0] ?? arguments[1], takesNull: true);
        catalog.Define("NULLIF", "Null where both values are the same, and else the first.", category: "CONDITIONAL")
            .AddOverload(
                "value T, other T -> T",
                arguments => Values.AreEqual(arguments[0], arguments[1]) ? null : arguments[0],
                takesNull: true);
    }

    public static string AsText(object? value) => (string)value!;

    public static string Join(string separator, string[] parts)
    {
        CallGuard.ReserveText((long)separator.Length * parts.Length);
        return string.Join(separator, parts);
    }

    /// <summary>Trims as Java does: it removes all characters up to U+0020 from both ends.</summary>
    public static string Trim(string text)
    {
        var start = 0;
        var end = text.Length;
        while (start < end && text[start] <= ' ')
        {
            start++;
        }

        while (end > start && text[end - 1] <= ' ')
        {
            end--;
        }

        return text[start..end];
    }

    private static void DefinePadding(FunctionCatalog catalog, string name, string description, bool isLeft) =>
        catalog.Define(name, description)
            .AddOverload(
                "text STRING, length INTEGER, padding STRING -> STRING",
                arguments => PadText(AsText(arguments[0]), (int)arguments[1]!, AsText(arguments[2]), isLeft))
            .AddOverload(
                "bytes BYTES, length INTEGER, padding BYTES -> BYTES",
                arguments => Pad((byte[])arguments[0]!, (int)arguments[1]!, (byte[])arguments[2]!, isLeft));

    private static string? ConcatTextsWithSeparator(object?[] arguments) =>
        arguments[0] is string separator ? Join(separator, [.. arguments.Skip(1).OfType<string>()]) : null;

    private static byte[]? ConcatBytesWithSeparator(object?[] arguments) =>
        arguments[0] is byte[] separator ? BytesFunctions.Join(separator, arguments.Skip(1).OfType<byte[]>()) : null;

    private static string? FromCodePoint(int code) => code switch
    {
        < 0 or > MaxCodePoint => null,
        <= char.MaxValue => ((char)code).ToString(),
        _ => char.ConvertFromUtf32(code),
    };

    private static object? GetTextAtPosition(object?[] arguments)
    {
        if (arguments[0] is not int position || position <= 0 || position >= arguments.Length)
        {
            return null;
        }

        return arguments[position];
    }

    private static int FindPositionInList(object?[] arguments)
    {
        if (arguments[0] is null || arguments.Length == 1)
        {
            return 0;
        }

        return Math.Max(0, Array.IndexOf(arguments, arguments[0], 1));
    }

    private static string CapitalizeWords(string text)
    {
        var result = new StringBuilder(text.Length);
        foreach (var character in text.TrimStart())
        {
            var startsWord = result.Length == 0 || char.IsWhiteSpace(result[^1]);
            result.Append(startsWord ? char.ToUpperInvariant(character) : char.ToLowerInvariant(character));
        }

        return result.ToString();
    }

    /// <summary>An empty search string matches before each character and at the end.</summary>
    private static string ReplaceAll(string text, string search, string replacement)
    {
        var estimatedMatches = search.Length == 0 ? text.Length : text.AsSpan().Count(search) + 1L;
        var maxMatches = (long)text.Length / Math.Max(1, search.Length);
        var addedLength = replacement.Length * estimatedMatches;
        if (addedLength > MaxLength && maxMatches * replacement.Length > MaxLength)
        {
            throw new ArgumentException($"REPLACE makes texts of at most {MaxLength} characters.");
        }

        CallGuard.ReserveText(addedLength);
        if (search.Length > 0)
        {
            return text.Replace(search, replacement, StringComparison.Ordinal);
        }

        var result = new StringBuilder(replacement);
        foreach (var character in text)
        {
            result.Append(character).Append(replacement);
        }

        return result.ToString();
    }

    private static string SliceText(string text, int position, int length) =>
        text[GetSliceRange(text.Length, position, length)];

    private static byte[] SliceBytes(byte[] bytes, int position, int length) =>
        bytes[GetSliceRange(bytes.Length, position, length)];

    private static Range GetSliceRange(int size, int position, int length)
    {
        var start = position < 0 ? Math.Max(0, size + position) : Math.Clamp(position - 1, 0, size);
        return start..(start + Math.Clamp(length, 0, size - start));
    }

    private static string? PadText(string text, int length, string padding, bool isLeft)
    {
        var padded = Pad(text.ToCharArray(), length, padding.ToCharArray(), isLeft);
        return padded is null ? null : new string(padded);
    }

    private static T[]? Pad<T>(T[] value, int length, T[] padding, bool isLeft)
    {
        if (length < 0 || padding.Length == 0)
        {
            return null;
        }

        if (length > MaxLength)
        {
            throw new ArgumentException($"The length {length} is more than {MaxLength}, the most that is padded.");
        }

        if (value.Length >= length)
        {
            return value[..length];
        }

        CallGuard.ReserveText(length);
        var padded = new T[length];
        var valueStart = isLeft ? length - value.Length : 0;
        var paddingStart = isLeft ? 0 : value.Length;
        value.CopyTo(padded, valueStart);
        for (var i = 0; i < length - value.Length; i++)
        {
            padded[paddingStart + i] = padding[i % padding.Length];
        }

        return padded;
    }

    private static object FindOccurrence(object?[] arguments, int? position, int? occurrence)
    {
        if (arguments[0] is not string text || arguments[1] is not string part)
        {
            return 0;
        }

        var from = position ?? 0;
        var remaining = occurrence ?? 0;
        if (remaining <= 0 || from == 0 || Math.Abs((long)from) > text.Length)
        {
            return 0;
        }

        // In a backward search, the position is the last character that may be part of the match.
        var start = from > 0 ? from - 1 : text.Length + from + 1 - part.Length;
        var step = Math.Sign(from);
        for (var index = start; index >= 0 && index <= text.Length - part.Length; index += step)
        {
            if (string.CompareOrdinal(text, index, part, 0, part.Length) != 0)
            {
                continue;
            }

            remaining--;
            if (remaining == 0)
            {
                return index + 1;
            }
        }

        return 0;
    }

    private static string? Unescape(string text)
    {
        if (text.Length < EscapeLength || !text.StartsWith("\\u", StringComparison.Ordinal))
        {
            return null;
        }

        var result = new StringBuilder();
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] == '\\' && i + EscapeLength <= text.Length && text[i + 1] == 'u')
            {
                var digits = text.AsSpan(i + 2, 4);
                result.Append((char)ushort.Parse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));
                i += EscapeLength - 1;
            }
            else
            {
                result.Append(text[i]);
            }
        }

        return result.ToString();
    }

    private static List<object?> SplitText(string text, string delimiter)
    {
        if (delimiter.Length == 0 && text.Length > 0)
        {
            return [.. Allocations.ReserveAndSplitCharacters(text)];
        }

        return [.. Allocations.ReserveAndSplit(text, delimiter)];
    }

    private static Dictionary<object, object?>? SplitToMap(string text, string entryDelimiter, string pairDelimiter)
    {
        if (entryDelimiter.Length == 0 || pairDelimiter.Length == 0 || entryDelimiter == pairDelimiter)
        {
            return null;
        }

        var map = new Dictionary<object, object?>();
        foreach (var entry in Allocations.ReserveAndSplit(text, entryDelimiter))
        {
            if (entry.Split(pairDelimiter, 3) is [var key, var value, ..])
            {
                map[key] = value;
            }
        }

        return map;
    }
}
