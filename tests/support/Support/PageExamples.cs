using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Milena.Support;

/// <summary>Checks that the C# examples of a guide in <c>docs</c> also appear in a test, which runs them.</summary>
public static partial class PageExamples
{
    /// <summary>The examples of a page that differ from the code of the calling file, but for indentation.</summary>
    public static IReadOnlyList<string> MissingHere(string guide, [CallerFilePath] string file = "")
    {
        var code = Unindented(File.ReadAllText(file));
        var examples = Example().Matches(File.ReadAllText(Checkout.PathOf($"docs/{guide}.md")).ReplaceLineEndings("\n"))
            .Select(match => match.Groups[1].Value).ToList();
        if (examples.Count == 0)
        {
            return [$"The guide {guide} has no example."];
        }

        return [.. examples.Where(example => !code.Contains(Unindented(example), StringComparison.Ordinal))];
    }

    private static string Unindented(string code) =>
        string.Join(
            '\n', code.ReplaceLineEndings("\n").Split('\n').Select(line => line.Trim()).Where(line => line.Length > 0));

    [GeneratedRegex(@"^```csharp\n(.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Example();
}
