using System.Text;

namespace Milena.TextFiles;

/// <summary>Chooses among the code pages for Latin letters, by the words that each makes of the same bytes.</summary>
internal static class LatinPages
{
    /// <summary>Signs that stand beside or within words in any language.</summary>
    private const string Signs = "’‘´·–—…\u00A0\u00AD°«»“”®™©§€×÷±•";

    /// <summary>Signs of Windows-1252 that hardly ever follow a letter. DOS and the Macintosh have letters in their places.</summary>
    private const string Rare = "‚ƒ„†‡ˆ‰‹˜Ÿ";

    /// <summary>Between two readings that both look like words, a language must explain so many words more than any western one.</summary>
    private const int Margin = 3;

    /// <summary>The letters beyond ASCII. Languages whose names often share a list share a line.</summary>
    private static readonly string[] WesternAlphabets = ["àáâãçèéêëìíîïñòóôùúûüœ", "äåæéëïöøüß", "áæðéíóöúýþ", "äõöüšž"];

    private static readonly string[] CentralAlphabets = ["ąćęłńóśźż", "áčďéěíňóřšťúůýž", "áäčďéíľňóôšťúýž", "áéíóöőúüű", "čćđšž", "ăâîşţ"];

    /// <summary>Of pages that fit equally, the first is chosen.</summary>
    private static readonly (string Page, string[] Alphabets)[] Others =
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

    /// <summary>Windows-1252, unless a fifth of its words are malformed, or one language of another page explains clearly more of them.</summary>
    /// <param name="words">Distinct, each with a byte beyond ASCII.</param>
    /// <param name="hasMacLines">Whether lines end as on the Macintosh. Its page then wins if it explains as many words as Windows-1252.</param>
    /// <returns>Null if the words are in no Latin script.</returns>
    public static Encoding? Choose(IReadOnlyList<byte[]> words, bool hasMacLines)
    {
        var western = words.Select(Western.GetString).ToList();
        var isMalformed = western.Count(IsMalformed) * 5 >= words.Count;
        if (isMalformed && western.Count(word => word.Any(char.IsAsciiLetter)) * 2 < words.Count)
        {
            return null;
        }

        string[] anyWestern = [string.Concat(WesternAlphabets)];
        if (hasMacLines && MaxThatFit([.. words.Select(Macintosh.GetString)], anyWestern) is var onMac
            && onMac * 10 >= words.Count * 9 && onMac >= MaxThatFit(western, anyWestern))
        {
            return Macintosh;
        }

        // Portuguese has õ only before e. Elsewhere it is Estonian, or the byte of Hungarian ő.
        var plain = western.ConvertAll(word => word.Replace("õe", "oe", StringComparison.OrdinalIgnoreCase));
        var (best, toBeat) = isMalformed ? (null, 0) : (Western, MaxThatFit(plain, WesternAlphabets) + Margin - 1);
        foreach (var (page, alphabets) in Others)
        {
            var encoding = Encodings.Find(page)!;
            var read = words.Select(encoding.GetString).ToList();
            var fitting = MaxThatFit(read, isMalformed ? [string.Concat(alphabets)] : alphabets);
            var differing = read.Where((word, i) => word != western[i]).Count();
            if (fitting > toBeat && fitting * 10 >= words.Count * 9 && (isMalformed || differing >= Margin))
            {
                best = encoding;
                toBeat = fitting;
            }
        }

        return best;
    }

    private static int MaxThatFit(List<string> words, string[] alphabets) => alphabets.Max(alphabet => words.Count(word =>
        word.All(character => char.IsAscii(character) || Signs.Contains(character) || alphabet.Contains(character)
            || alphabet.Contains(char.ToLowerInvariant(character)))
        && !HasMisplaced(word)));

    private static bool IsMalformed(string word) => HasMisplaced(word)
        // Other scripts become words without any ASCII letter, or long runs of accents.
        || (word.Where(character => !Signs.Contains(character)).Distinct().Count() >= 3 && !word.Any(char.IsAsciiLetter))
        || Enumerable.Range(0, Math.Max(0, word.Length - 4))
            .Any(at => word.Skip(at).Take(5).All(character => !char.IsAscii(character) && !Signs.Contains(character)));

    /// <summary>Whether a word has a control character, a symbol between letters, or an accented capital behind a small letter.</summary>
    private static bool HasMisplaced(string word)
    {
        for (var i = 0; i < word.Length; i++)
        {
            var before = i > 0 ? word[i - 1] : ' ';
            var character = word[i];
            var behind = i + 1 < word.Length ? word[i + 1] : ' ';
            if (!char.IsAscii(character) && !Signs.Contains(character) && (char.IsControl(character)
                || (char.IsLetter(before) && (Rare.Contains(character) || (!char.IsLetter(character) && char.IsLetter(behind))))
                || (char.IsLower(before) && before is not ('ß' or 'µ') && char.IsUpper(character))))
            {
                return true;
            }
        }

        return false;
    }
}
