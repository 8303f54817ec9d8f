namespace Milena.Support;

/// <summary>Generates typing mistakes.</summary>
public static class Typos
{
    /// <summary>
    /// A name with one letter left out, doubled, replaced, or swapped with the next. It may still be a valid name.
    /// </summary>
    /// <param name="start">How many characters at the beginning stay.</param>
    public static string Of(string name, Random random, int start = 0)
    {
        var letters = Enumerable.Range(start, name.Length - start)
            .Where(index => char.IsAsciiLetter(name[index]))
            .ToList();
        var at = letters[random.Next(letters.Count)];
        return random.Next(4) switch
        {
            0 => name.Remove(at, 1),
            1 => name.Insert(at, $"{name[at]}"),
            2 when letters.Contains(at + 1) => $"{name[..at]}{name[at + 1]}{name[at]}{name[(at + 2)..]}",
            _ => $"{name[..at]}{(char.IsUpper(name[at]) ? 'Q' : 'q')}{name[(at + 1)..]}",
        };
    }

    /// <summary>Whether two names differ by at most one slip.</summary>
    public static bool AreNear(string first, string second) => Milena.Platform.Spelling.Distance(first, second) <= 1;
}
