using System.Globalization;

namespace Milena.Sql.Functions;

/// <summary>
/// Converts case as Java does. .NET maps one character to one character, and so leaves unchanged the letters that
/// expand, such as ß to SS.
/// </summary>
internal static class LetterCase
{
    /// <summary>Each word is a letter followed by its upper-case form, from Unicode's SpecialCasing.txt.</summary>
    private const string SpecialCasing = """
        ßSS ŉʼN ǰJ̌ ΐΪ́ ΰΫ́ ևԵՒ ẖH̱ ẗT̈ ẘW̊ ẙY̊ ẚAʾ ὐΥ̓ ὒΥ̓̀ ὔΥ̓́ ὖΥ̓͂ ᾀἈΙ ᾁἉΙ ᾂἊΙ ᾃἋΙ ᾄἌΙ ᾅἍΙ ᾆἎΙ ᾇἏΙ ᾈἈΙ ᾉἉΙ ᾊἊΙ ᾋἋΙ ᾌἌΙ ᾍἍΙ ᾎἎΙ ᾏἏΙ ᾐἨΙ ᾑἩΙ ᾒἪΙ ᾓἫΙ ᾔἬΙ ᾕἭΙ ᾖἮΙ ᾗἯΙ
        ᾘἨΙ ᾙἩΙ ᾚἪΙ ᾛἫΙ ᾜἬΙ ᾝἭΙ ᾞἮΙ ᾟἯΙ ᾠὨΙ ᾡὩΙ ᾢὪΙ ᾣὫΙ ᾤὬΙ ᾥὭΙ ᾦὮΙ ᾧὯΙ ᾨὨΙ ᾩὩΙ ᾪὪΙ ᾫὫΙ ᾬὬΙ ᾭὭΙ ᾮὮΙ ᾯὯΙ ᾲᾺΙ ᾳΑΙ ᾴΆΙ ᾶΑ͂ ᾷΑ͂Ι ᾼΑΙ ῂῊΙ ῃΗΙ ῄΉΙ ῆΗ͂ ῇΗ͂Ι ῌΗΙ ῒΪ̀ ΐΪ́ ῖΙ͂
        ῗΪ͂ ῢΫ̀ ΰΫ́ ῤΡ̓ ῦΥ͂ ῧΫ͂ ῲῺΙ ῳΩΙ ῴΏΙ ῶΩ͂ ῷΩ͂Ι ῼΩΙ ﬀFF ﬁFI ﬂFL ﬃFFI ﬄFFL ﬅST ﬆST ﬓՄՆ ﬔՄԵ ﬕՄԻ ﬖՎՆ ﬗՄԽ ıI ſS
        """;

    private static readonly Dictionary<char, string> SpecialUpperCases = SpecialCasing.Split(
        (char[]?)null, StringSplitOptions.RemoveEmptyEntries)
        .ToDictionary(text => text[0], text => text[1..]);

    private static readonly Dictionary<char, string> SpecialLowerCases = new()
    {
        // Capital I with a dot above, and the Kelvin sign.
        ['\u0130'] = "i\u0307",
        ['\u212A'] = "k",
    };

    public static string ToUpper(string text) => ReplaceLetters(text, SpecialUpperCases).ToUpperInvariant();

    public static string ToLower(string text)
    {
        if (text.Contains('Σ', StringComparison.Ordinal))
        {
            text = ReplaceFinalSigmas(text);
        }

        return ReplaceLetters(text, SpecialLowerCases).ToLowerInvariant();
    }

    private static string ReplaceLetters(string text, Dictionary<char, string> letters)
    {
        if (System.Text.Ascii.IsValid(text) || !text.Any(letters.ContainsKey))
        {
            return text;
        }

        return string.Concat(text.Select(letter => letters.GetValueOrDefault(letter) ?? letter.ToString()));
    }

    /// <summary>
    /// Converts a sigma at the end of a word to the final sigma, unless it is the word's only letter.
    /// </summary>
    private static string ReplaceFinalSigmas(string text) => string.Create(text.Length, text, (result, source) =>
    {
        for (var i = 0; i < source.Length; i++)
        {
            var isFinalSigma = source[i] == 'Σ'
                && HasAdjacentCasedLetter(source, i, step: -1)
                && !HasAdjacentCasedLetter(source, i, step: 1);
            result[i] = isFinalSigma ? 'ς' : source[i];
        }
    });

    /// <summary>
    /// Whether the next character in this direction is a cased letter, ignoring accents and apostrophes.
    /// </summary>
    private static bool HasAdjacentCasedLetter(string text, int index, int step)
    {
        for (var i = index + step; i >= 0 && i < text.Length; i += step)
        {
            if (!IsCaseIgnorable(text[i]))
            {
                return IsCasedLetter(text[i]);
            }
        }

        return false;
    }

    private static bool IsCaseIgnorable(char character) =>
        character is '\'' or '’' or '.' or ':'
        || char.GetUnicodeCategory(character)
            is UnicodeCategory.NonSpacingMark or UnicodeCategory.Format or UnicodeCategory.ModifierSymbol;

    private static bool IsCasedLetter(char character) => char.GetUnicodeCategory(character)
        is UnicodeCategory.UppercaseLetter or UnicodeCategory.LowercaseLetter or UnicodeCategory.TitlecaseLetter;
}
