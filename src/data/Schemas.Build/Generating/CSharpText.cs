using System.Security;

namespace Milena.Schemas.Build.Generating;

/// <summary>Formats C# identifiers, string literals and documentation comments.</summary>
internal static class CSharpText
{
    /// <summary>
    /// <c>order_id</c>, <c>orderId</c> and <c>ORDER_ID</c> all become <c>OrderId</c>. The result needs no escaping,
    /// because C# keywords are lowercase.
    /// </summary>
    public static string ToPascalCase(string name)
    {
        var words = name.Split('_', StringSplitOptions.RemoveEmptyEntries);
        var pascal = string.Concat(words.Select(CapitalizeWord));
        var startsWithLetter = pascal.Length > 0 && char.IsLetter(pascal[0]);
        return startsWithLetter ? pascal : $"_{pascal}";
    }

    /// <summary>Converts each name to PascalCase, and appends underscores until it is unique.</summary>
    public static IReadOnlyList<string> CreateUniqueNames(IEnumerable<string> names, IEnumerable<string> reserved)
    {
        var taken = reserved.ToHashSet();
        var uniqueNames = new List<string>();
        foreach (var name in names)
        {
            var candidate = ToPascalCase(name);
            while (!taken.Add(candidate))
            {
                candidate += "_";
            }

            uniqueNames.Add(candidate);
        }

        return uniqueNames;
    }

    public static string ToStringLiteral(string text) => $"\"{string.Concat(text.Select(EscapeCharacter))}\"";

    public static string FormatSummary(string text) =>
        $"/// <summary>{SecurityElement.Escape(text.ReplaceLineEndings(" "))}</summary>";

    private static string CapitalizeWord(string word)
    {
        var rest = word.Any(char.IsLower) ? word[1..] : word[1..].ToLowerInvariant();
        return char.ToUpperInvariant(word[0]) + rest;
    }

    private static string EscapeCharacter(char c) => c switch
    {
        '"' or '\\' => $"\\{c}",
        < ' ' or > '~' => $"\\u{(int)c:x4}",
        _ => $"{c}",
    };
}
