using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Repository.Tests.Outputs;

/// <summary>A fenced block of the language <c>output</c>, which shows what the block before it prints.</summary>
/// <param name="PagePath">The full path of its page.</param>
/// <param name="Index">The number of output blocks before it on that page.</param>
public sealed partial record OutputBlock(string PagePath, int Index, string Text)
{
    public const string Language = "output";

    private const int MaxProseWidth = 140;

    /// <summary>Test classes run in parallel, and several may write to one page.</summary>
    private static readonly Lock WriteLock = new();

    /// <summary>Whether the tests write the real output into the pages, instead of failing.</summary>
    public static bool IsUpdating { get; } = Environment.GetEnvironmentVariable("UPDATE_REFERENCE") == "1";

    public bool Matches(string printed) => OutputMask.Apply(printed) == OutputMask.Apply(Text);

    /// <summary>Fails if the page shows other output. With <see cref="IsUpdating"/>, rewrites the block.</summary>
    public void Verify(string printed)
    {
        if (Matches(printed))
        {
            return;
        }

        Assert.True(IsUpdating, DescribeMismatch(printed));
        Write(printed);
    }

    public string DescribeMismatch(string printed) =>
        $"{PagePath} shows:\n{Text}\nThe command prints:\n{printed}\n"
        + "If that is right, run the test with UPDATE_REFERENCE=1.";

    /// <summary>Replaces this block's text in its page.</summary>
    public void Write(string printed)
    {
        var lines = printed.ReplaceLineEndings("\n").Trim('\n').Split('\n').Select(line => WrapProse(line.TrimEnd()));
        var text = $"{string.Join('\n', lines)}\n";
        lock (WriteLock)
        {
            var page = File.ReadAllText(PagePath).ReplaceLineEndings("\n");
            var old = Fence().Matches(page)[Index].Groups["text"];
            File.WriteAllText(PagePath, page.Remove(old.Index, old.Length).Insert(old.Index, text));
        }
    }

    /// <summary>Wraps a long message, as a terminal would. A line with columns stays whole.</summary>
    private static string WrapProse(string line)
    {
        if (line.Contains("  ", StringComparison.Ordinal))
        {
            return line;
        }

        var wrapped = new StringBuilder();
        var rest = line;
        while (rest.Length > MaxProseWidth)
        {
            var space = rest.LastIndexOf(' ', MaxProseWidth);
            if (space < 0)
            {
                break;
            }

            wrapped.Append(rest, 0, space).Append('\n');
            rest = rest[(space + 1)..];
        }

        return wrapped.Append(rest).ToString();
    }

    [GeneratedRegex($"^```{Language}\n(?<text>.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Fence();
}
