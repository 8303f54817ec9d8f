namespace Milena.Platform;

/// <summary>Suggests the intended name for a mistyped setting, command, option or function.</summary>
/// <remarks>Comparisons ignore case, and treat dots, dashes, underscores and spaces as the same separator.</remarks>
internal static class Spelling
{
    private const int MaxEdits = 3;

    /// <summary>A shorter text would match too many names.</summary>
    private const int MinLength = 3;

    private const int CharactersPerAllowedEdit = 3;
    private const int MaxTextToNameLengthRatio = 3;

    /// <summary>
    /// A "Did you mean" question with a leading space, to append to an error; empty if no name is similar.
    /// </summary>
    public static string Suggest(string typed, IEnumerable<string> known) =>
        Nearest(typed, known) is { } name ? $" Did you mean '{name}'?" : "";

    /// <summary>
    /// Finds the most similar name. It first looks for a typo, then for a name that differs by a missing or extra
    /// suffix, or by missing or extra words.
    /// </summary>
    /// <returns>Null if no name is near.</returns>
    public static string? Nearest(string typed, IEnumerable<string> known)
    {
        var names = known.ToList();
        var text = Normalize(typed);
        return FindMistyped(typed, names)
            ?? FindClosestName(text, names.Where(name => IsPrefixOrWordSubset(text, Normalize(name))));
    }

    /// <summary>The name from which a text differs in at most a third of its letters, and at most three.</summary>
    /// <returns>Null if there is none.</returns>
    public static string? FindMistyped(string typed, IEnumerable<string> known)
    {
        var text = Normalize(typed);
        return FindClosestName(text, known.Where(name => IsMistyped(text, Normalize(name))));
    }

    /// <summary>
    /// The edit distance: the number of insertions, deletions, substitutions and swaps of adjacent letters that turn
    /// one text into the other.
    /// </summary>
    public static int Distance(string first, string second)
    {
        var edits = new int[first.Length + 1, second.Length + 1];
        for (var i = 0; i <= first.Length; i++)
        {
            for (var j = 0; j <= second.Length; j++)
            {
                if (i == 0 || j == 0)
                {
                    edits[i, j] = i + j;
                    continue;
                }

                var byInsertionOrDeletion = Math.Min(edits[i - 1, j], edits[i, j - 1]) + 1;
                var substitutionCost = first[i - 1] == second[j - 1] ? 0 : 1;
                edits[i, j] = Math.Min(byInsertionOrDeletion, edits[i - 1, j - 1] + substitutionCost);

                var isTransposition = i > 1 && j > 1 && first[i - 1] == second[j - 2] && first[i - 2] == second[j - 1];
                if (isTransposition)
                {
                    edits[i, j] = Math.Min(edits[i, j], edits[i - 2, j - 2] + 1);
                }
            }
        }

        return edits[first.Length, second.Length];
    }

    private static string? FindClosestName(string text, IEnumerable<string> names) =>
        names.OrderBy(name => Distance(text, Normalize(name)))
            .ThenBy(name => name, StringComparer.Ordinal)
            .FirstOrDefault();

    private static bool IsMistyped(string text, string name)
    {
        var allowed = Math.Min(Math.Max(text.Length, name.Length) / CharactersPerAllowedEdit, MaxEdits);
        return Math.Abs(text.Length - name.Length) <= allowed && Distance(text, name) <= allowed;
    }

    private static bool IsPrefixOrWordSubset(string text, string name)
    {
        var (shorter, longer) = text.Length < name.Length ? (text, name) : (name, text);
        // A name much shorter than the text is an unlikely match. Skipping it also bounds the work for a long text.
        if (shorter.Length < MinLength || text.Length > MaxTextToNameLengthRatio * name.Length)
        {
            return false;
        }

        return longer.StartsWith(shorter, StringComparison.Ordinal)
            || !shorter.Split('.').Except(longer.Split('.')).Any();
    }

    private static string Normalize(string name) =>
        name.ToLowerInvariant().Replace('-', '.').Replace('_', '.').Replace(' ', '.').Trim('.');
}
