using System.Text;

namespace Milena.TextFiles;

/// <summary>Guesses a Latin code page by decoding words with each candidate and scoring the results.</summary>
internal static class LatinPages
{
    /// <summary>Symbols that may appear next to or inside words in any language.</summary>
    private const string CommonSymbols = "’‘´·–—…\u00A0\u00AD°«»“”®™©§€×÷±•";

    /// <summary>
    /// Windows-1252 symbols that rarely follow a letter. The DOS and Macintosh code pages use their bytes for letters.
    /// </summary>
    private const string RareSymbols = "‚ƒ„†‡ˆ‰‹˜Ÿ";

    /// <summary>
    /// If Windows-1252 gives plausible words, another code page must fit at least this many more words to win.
    /// </summary>
    private const int WinningMargin = 3;

    private const int ImplausibleAccentRun = 5;

    /// <summary>
    /// The non-ASCII letters of each group of languages. Languages that are often mixed share an entry.
    /// </summary>
    private static readonly string[] WesternAlphabets =
        ["àáâãçèéêëìíîïñòóôùúûüœ", "äåæéëïöøüß", "áæðéíóöúýþ", "äõöüšž"];

    private static readonly string[] CentralAlphabets =
        ["ąćęłńóśźż", "áčďéěíňóřšťúůýž", "áäčďéíľňóôšťúýž", "áéíóöőúüű", "čćđšž", "ăâîşţ"];

    /// <summary>The alternatives to Windows-1252. On a tie, the earlier one wins.</summary>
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
    /// Chooses Windows-1252, unless it makes at least 20% of the words malformed, or another code page makes clearly
    /// more of the words fit one language's alphabet.
    /// </summary>
    /// <param name="words">Distinct words, each with at least one non-ASCII byte.</param>
    /// <param name="hasMacLines">
    /// Whether lines end with a lone carriage return. The Macintosh code page then wins a tie with Windows-1252.
    /// </param>
    /// <returns>Null if the words are not in a Latin script.</returns>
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

        // Portuguese uses õ only in "õe", so that sequence is not scored as an accent. Any other õ is Estonian, or a
        // Hungarian ő decoded with the wrong code page.
        var normalizedWords = westernWords.ConvertAll(
            word => word.Replace("õe", "oe", StringComparison.OrdinalIgnoreCase));
        var best = isMalformed ? null : Western;
        var scoreToBeat = isMalformed ? 0 : CountFittingWords(normalizedWords, WesternAlphabets) + WinningMargin - 1;
        foreach (var (page, alphabets) in CandidatePages)
        {
            var encoding = Encodings.Find(page)!;
            var decodedWords = words.Select(encoding.GetString).ToList();
            var allowedAlphabets = isMalformed ? [string.Concat(alphabets)] : alphabets;
            var score = CountFittingWords(decodedWords, allowedAlphabets);
            var differingWords = decodedWords.Where((word, i) => word != westernWords[i]).Count();
            var canReplaceWestern = isMalformed || differingWords >= WinningMargin;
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

        // Decoding a non-Latin script with a Latin code page gives words without ASCII letters, or long runs of
        // accents.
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
    /// Whether a word has a control character, a symbol between letters, or an accented capital after a lowercase
    /// letter.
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
