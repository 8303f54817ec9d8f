using System.Text;

namespace Milena.TextFiles;

/// <summary>Chooses among the code pages for Latin letters, by the words that each makes of the same bytes.</summary>
internal static class LatinPages
{
    /// <summary>Signs that stand beside or within words in any language.</summary>
    private const string CommonSymbols = "’‘´·–—…\u00A0\u00AD°«»“”®™©§€×÷±•";

    /// <summary>
    /// Signs of Windows-1252 that hardly ever follow a letter. DOS and the Macintosh have letters in their places.
    /// </summary>
    private const string RareSymbols = "‚ƒ„†‡ˆ‰‹˜Ÿ";

    /// <summary>
    /// Between two readings that both look like words, a language must explain so many words more than any western one.
    /// </summary>
    private const int Margin = 3;

    private const int ImplausibleAccentRun = 5;

    /// <summary>The letters beyond ASCII. Languages whose names often share a list share a line.</summary>
    private static readonly string[] WesternAlphabets =
        ["àáâãçèéêëìíîïñòóôùúûüœ", "äåæéëïöøüß", "áæðéíóöúýþ", "äõöüšž"];

    private static readonly string[] CentralAlphabets =
        ["ąćęłńóśźż", "áčďéěíňóřšťúůýž", "áäčďéíľňóôšťúýž", "áéíóöőúüű", "čćđšž", "ăâîşţ"];

    /// <summary>Of pages that fit equally, the first is chosen.</summary>
    private static readonly (string Page, string[] Alphabets)[] CandidatePages =
    [
        ("windows-1250", CentralAlphabets),
        ("iso-8859-2", CentralAlphabets),
        ("windows-1254", ["âçğıİîöşûü"]),
        ("windows-1257", ["ąčęėįšųūž", "āčēģīķļņšūž"]),
        ("ibm850", WesternAlphabets),
        ("macintosh", WesternAlphabets),
    ];

    private static readonly Encoding Macintosh = Encodings.Find("macintosh")!;

    public static Encoding Western { get; } = Encodings.Find("windows-1252")!;

    /// <summary>
    /// Windows-1252, unless a fifth of its words are malformed, or one language of another page explains clearly more
    /// of them.
    /// </summary>
    /// <param name="words">Distinct, each with a byte beyond ASCII.</param>
    /// <param name="hasMacLines">
    /// Whether lines end as on the Macintosh. Its page then wins if it explains as many words as Windows-1252.
    /// </param>
    /// <returns>Null if the words are in no Latin script.</returns>
    public static Encoding? Choose(IReadOnlyList<byte[]> words, bool hasMacLines)
    {
        var westernWords = words.Select(Western.GetString).ToList();
        var isMalformed = westernWords.Count(IsMalformed) * 5 >= words.Count;
        if (isMalformed && westernWords.Count(word => word.Any(char.IsAsciiLetter)) * 2 < words.Count)
        {
            return null;
        }

        if (hasMacLines && FitsMacintosh(words, westernWords))
        {
            return Macintosh;
        }

        // Portuguese has õ only before e. Elsewhere it is Estonian, or the byte of Hungarian ő.
        var normalizedWords = westernWords.ConvertAll(
            word => word.Replace("õe", "oe", StringComparison.OrdinalIgnoreCase));
        var best = isMalformed ? null : Western;
        var scoreToBeat = isMalformed ? 0 : CountFittingWords(normalizedWords, WesternAlphabets) + Margin - 1;
        foreach (var (page, alphabets) in CandidatePages)
        {
            var encoding = Encodings.Find(page)!;
            var decodedWords = words.Select(encoding.GetString).ToList();
            var allowedAlphabets = isMalformed ? [string.Concat(alphabets)] : alphabets;
            var score = CountFittingWords(decodedWords, allowedAlphabets);
            var differingWords = decodedWords.Where((word, i) => word != westernWords[i]).Count();
            var canReplaceWestern = isMalformed || differingWords >= Margin;
            if (score > scoreToBeat && IsAtLeast90Percent(score, words.Count) && canReplaceWestern)
            {
                best = encoding;
                scoreToBeat = score;
            }
        }

        return best;
    }

    private static bool FitsMacintosh(IReadOnlyList<byte[]> words, List<string> westernWords)
    {
        string[] anyWestern = [string.Concat(WesternAlphabets)];
        var score = CountFittingWords([.. words.Select(Macintosh.GetString)], anyWestern);
        return IsAtLeast90Percent(score, words.Count) && score >= CountFittingWords(westernWords, anyWestern);
    }

    private static bool IsAtLeast90Percent(int count, int total) => count * 10 >= total * 9;

    /// <returns>The count for the alphabet that fits best.</returns>
    private static int CountFittingWords(List<string> words, string[] alphabets) =>
        alphabets.Max(alphabet => words.Count(word => FitsAlphabet(word, alphabet) && !HasMisplacedCharacter(word)));

    private static bool FitsAlphabet(string word, string alphabet) => word.All(character =>
        IsLanguageNeutral(character)
        || alphabet.Contains(character)
        || alphabet.Contains(char.ToLowerInvariant(character)));

    private static bool IsLanguageNeutral(char character) =>
        char.IsAscii(character) || CommonSymbols.Contains(character);

    private static bool IsMalformed(string word)
    {
        if (HasMisplacedCharacter(word))
        {
            return true;
        }

        // Other scripts become words without any ASCII letter, or long runs of accents.
        var distinctLetters = word.Where(character => !CommonSymbols.Contains(character)).Distinct().Count();
        var lacksAsciiLetters = distinctLetters >= 3 && !word.Any(char.IsAsciiLetter);
        return lacksAsciiLetters || HasLongAccentRun(word);
    }

    private static bool HasLongAccentRun(string word)
    {
        var runLength = 0;
        foreach (var character in word)
        {
            runLength = IsLanguageNeutral(character) ? 0 : runLength + 1;
            if (runLength == ImplausibleAccentRun)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether a word has a control character, a symbol between letters, or an accented capital behind a small letter.
    /// </summary>
    private static bool HasMisplacedCharacter(string word)
    {
        for (var i = 0; i < word.Length; i++)
        {
            var character = word[i];
            if (IsLanguageNeutral(character))
            {
                continue;
            }

            var previous = i > 0 ? word[i - 1] : ' ';
            var next = i + 1 < word.Length ? word[i + 1] : ' ';
            var isRareAfterLetter = char.IsLetter(previous) && RareSymbols.Contains(character);
            var isSymbolBetweenLetters = char.IsLetter(previous) && !char.IsLetter(character) && char.IsLetter(next);
            var isUpperAfterLower = char.IsLower(previous) && previous is not ('ß' or 'µ') && char.IsUpper(character);
            if (char.IsControl(character) || isRareAfterLetter || isSymbolBetweenLetters || isUpperAfterLower)
            {
                return true;
            }
        }

        return false;
    }
}
