using System.Text.RegularExpressions;

namespace Milena.Operations.Connectors;

/// <summary>Extracts a readable message from the stack trace that a worker logged.</summary>
internal static partial class FailureTrace
{
    private const int MaxMessages = 50;

    /// <returns>The top-level message, followed by the root cause's message if that adds information.</returns>
    public static string Summarize(string trace)
    {
        var messages = new List<string>();
        var lines = trace.ReplaceLineEndings("\n").Split('\n').Select(line => line.Trim());
        foreach (var line in lines.TakeWhile(_ => messages.Count < MaxMessages))
        {
            // Keep only the first line and the causes, not stack frames. .NET marks a cause with an arrow, Java with
            // "Caused by".
            if (messages.Count == 0
                || line.StartsWith("--->", StringComparison.Ordinal)
                || line.StartsWith("Caused by:", StringComparison.Ordinal))
            {
                messages.Add(Stage().Replace(TypeName().Replace(line, ""), "A record fails in $1: "));
            }
        }

        var first = messages[0];
        var deepest = messages[^1];
        if (first.Length == 0 && deepest.Length == 0)
        {
            // If the exception has no message, use its class name.
            return trace.Split('\n')[0].Trim();
        }

        if (deepest.Length == 0 || first.Contains(deepest, StringComparison.Ordinal))
        {
            return first;
        }

        return first.Length == 0 ? deepest : $"{first.TrimEnd('.')}: {deepest}";
    }

    /// <summary>Matches what a worker writes before the message about a bad record.</summary>
    [GeneratedRegex(@"^Tolerance exceeded in error handler: stage '(\w+)' with class '[^']*': ")]
    private static partial Regex Stage();

    /// <summary>Matches the class name of an exception, with its prefix.</summary>
    [GeneratedRegex(
        @"^(?:---> |Caused by: )?(?:\(Inner Exception #\d+\) )?[\w.+`$]+(?:Exception|Error)(?: \([^)]*\))?(?:: |$)")]
    private static partial Regex TypeName();
}
