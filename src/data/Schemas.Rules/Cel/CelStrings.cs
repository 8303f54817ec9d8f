namespace Milena.Schemas.Rules;

/// <summary>CEL's string extension. Positions count Unicode code points, not UTF-16 code units.</summary>
internal static class CelStrings
{
    private const long NoLimit = -1;

    /// <summary>Each function takes the array of its arguments, and returns null if no overload accepts them.</summary>
    public static Dictionary<string, Func<object?[], object?>> Functions { get; } = new()
    {
        ["charAt"] = static a =>
            a is [string text, long at] ? GetSubstring(text, at, Math.Min(at + 1, CountCodePoints(text))) : null,
        ["indexOf"] = static a => a switch
        {
            [string text, string part] => ToCodePointPosition(text, text.IndexOf(part, StringComparison.Ordinal)),
            [string text, string part, long from] =>
                ToCodePointPosition(text, text.IndexOf(part, ToUtf16Index(text, from), StringComparison.Ordinal)),
            _ => null,
        },
        ["lastIndexOf"] = static a => a switch
        {
            [string text, string part] => ToCodePointPosition(text, text.LastIndexOf(part, StringComparison.Ordinal)),
            [string text, string part, long from] =>
                ToCodePointPosition(
                    text,
                    text[..Math.Min(text.Length, ToUtf16Index(text, from) + part.Length)].LastIndexOf(
                        part, StringComparison.Ordinal)),
            _ => null,
        },
        ["join"] = static a => a switch
        {
            [IReadOnlyList<object?> list] when list.All(item => item is string) => string.Concat(list),
            [IReadOnlyList<object?> list, string separator] when list.All(item => item is string) =>
                Join(separator, list),
            _ => null,
        },
        ["lowerAscii"] = static a =>
            a is [string text] ? MapCharacters(text, char.IsAsciiLetterUpper, char.ToLowerInvariant) : null,
        ["upperAscii"] = static a =>
            a is [string text] ? MapCharacters(text, char.IsAsciiLetterLower, char.ToUpperInvariant) : null,
        ["replace"] = static a => a switch
        {
            [string text, string old, string with] => Replace(text, old, with, NoLimit),
            [string text, string old, string with, long max] => Replace(text, old, with, max),
            _ => null,
        },
        ["split"] = static a => a switch
        {
            [string text, string separator] => Split(text, separator, NoLimit),
            [string text, string separator, long max] => Split(text, separator, max),
            _ => null,
        },
        ["substring"] = static a => a switch
        {
            [string text, long from] => GetSubstring(text, from, CountCodePoints(text)),
            [string text, long from, long to] => GetSubstring(text, from, to),
            _ => null,
        },
        ["reverse"] = static a => a is [string text] ? string.Concat(text.EnumerateRunes().Reverse()) : null,
        ["format"] = static a =>
            a is [string text, IReadOnlyList<object?> values] ? CelFormatter.Format(text, values) : null,
        ["strings.quote"] = static a => a is [string text] ? CelFormatter.Quote(text) : null,
        ["trim"] = static a => a is [string text] ? text.Trim() : null,
    };

    public static long CountCodePoints(string text)
    {
        var length = 0L;
        foreach (var unused in text.EnumerateRunes())
        {
            length++;
        }

        return length;
    }

    /// <summary>
    /// Compares by code points. An ordinal comparison would wrongly sort surrogate pairs before U+E000 to U+FFFF, so
    /// surrogates are ranked above all other code units.
    /// </summary>
    public static int Compare(string left, string right)
    {
        var firstDifference = left.AsSpan().CommonPrefixLength(right);
        return RankAt(left).CompareTo(RankAt(right));

        int RankAt(string text)
        {
            if (firstDifference == text.Length)
            {
                return -1;
            }

            return char.IsSurrogate(text[firstDifference]) ? text[firstDifference] + 0x10000 : text[firstDifference];
        }
    }

    private static long ToCodePointPosition(string text, int at) => at < 0 ? -1 : CountCodePoints(text[..at]);

    /// <summary>Converts a position in code points to a UTF-16 index.</summary>
    private static int ToUtf16Index(string text, long position)
    {
        var at = 0;
        var remaining = position;
        foreach (var rune in text.EnumerateRunes())
        {
            if (remaining == 0)
            {
                break;
            }

            at += rune.Utf16SequenceLength;
            remaining--;
        }

        if (remaining != 0)
        {
            throw new CelException(
                $"The position {position} is none of a string of {CountCodePoints(text)} characters.");
        }

        return at;
    }

    private static string GetSubstring(string text, long from, long to)
    {
        if (from > to)
        {
            throw new CelException($"A part of a string begins at {from}, behind its end at {to}.");
        }

        return text[ToUtf16Index(text, from)..ToUtf16Index(text, to)];
    }

    private static string MapCharacters(string text, Func<char, bool> shouldChange, Func<char, char> change) =>
        string.Create(text.Length, (text, shouldChange, change), static (destination, state) =>
        {
            for (var i = 0; i < destination.Length; i++)
            {
                destination[i] = state.shouldChange(state.text[i]) ? state.change(state.text[i]) : state.text[i];
            }
        });

    /// <param name="max">The most occurrences to replace; negative for all.</param>
    private static string Replace(string text, string oldValue, string newValue, long max)
    {
        RuleBudget.SpendOnText((long)text.Length / Math.Max(1, oldValue.Length) * newValue.Length);
        if (oldValue.Length == 0)
        {
            // The empty string matches before each character, and at the end.
            return string.Concat(
                Split(text, "", NoLimit)
                    .Append("")
                    .Select((character, i) => max < 0 || i < max ? newValue + character : character));
        }

        return max < 0
            ? text.Replace(oldValue, newValue, StringComparison.Ordinal)
            : string.Join(newValue, Split(text, oldValue, Math.Min(max, int.MaxValue) + 1));
    }

    public static string Join(string separator, IReadOnlyList<object?> parts)
    {
        RuleBudget.SpendOnText((long)separator.Length * parts.Count);
        return string.Join(separator, parts);
    }

    /// <param name="max">The most parts to return; negative for all.</param>
    private static List<object?> Split(string text, string separator, long max)
    {
        if (max == 0)
        {
            return [];
        }

        RuleBudget.Spend(text.Length / Math.Max(1, separator.Length));
        if (separator.Length > 0)
        {
            return [.. text.Split(separator, max < 0 ? int.MaxValue : (int)Math.Min(max, int.MaxValue))];
        }

        var characters = text.EnumerateRunes().Select(rune => rune.ToString()).ToList();
        if (max < 0 || max >= characters.Count)
        {
            return [.. characters];
        }

        return [.. characters.Take((int)max - 1), string.Concat(characters.Skip((int)max - 1))];
    }
}
