using System.Text.RegularExpressions;

namespace Milena.Operations.Connectors;

/// <summary>Finds the sentences for people in what a worker has logged about a failure.</summary>
internal static partial class FailureTrace
{
    /// <returns>The message of the failure, and of its deepest cause where that says something else.</returns>
    public static string Summarize(string trace)
    {
        var messages = new List<string>();
        foreach (var line in trace.ReplaceLineEndings("\n").Split('\n').Select(line => line.Trim()).TakeWhile(line => messages.Count < 50))
        {
            // .NET writes causes behind an arrow, Java behind "Caused by". What comes after the first frame of a stack belongs to no message.
            if (messages.Count == 0 || line.StartsWith("--->", StringComparison.Ordinal) || line.StartsWith("Caused by:", StringComparison.Ordinal))
            {
                messages.Add(TypeName().Replace(line, ""));
            }
        }

        var (first, deepest) = (messages[0], messages[^1]);
        // Some failures have no message: the name of their class has to do.
        return first.Length + deepest.Length == 0 ? trace.Split('\n')[0].Trim()
            : deepest.Length == 0 || first.Contains(deepest, StringComparison.Ordinal) ? first
            : first.Length == 0 ? deepest
            : $"{first.TrimEnd('.')}: {deepest}";
    }

    /// <summary>The name of an exception's class, with what stands before it.</summary>
    [GeneratedRegex(@"^(?:---> |Caused by: )?(?:\(Inner Exception #\d+\) )?[\w.+`$]+(?:Exception|Error)(?: \([^)]*\))?(?:: |$)")]
    private static partial Regex TypeName();
}
