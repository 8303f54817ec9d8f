using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Faults.Tests.OperatorYear;

/// <summary>Compares what <c>milena status</c> and <c>milena doctor</c> say with what the test knows.</summary>
internal sealed partial class SiteHealth(SecuredSite site)
{
    /// <summary>Every node must run and vote, and any one may restart.</summary>
    public void ExpectHealthy()
    {
        var ids = ListIds(site.Nodes);
        ExpectStatus(
            exitCode: 0, "healthy yes", $"brokers {site.Nodes.Count}", $"voters {ids}", "absent voters -",
            "unsafe to restart -");
        ExpectOutput("doctor", "no warning", result => result.ExitCode == 0 && !HasUnexpectedWarning(result.Output));
    }

    public void ExpectDeadVoter(SecuredNode node)
    {
        // Of five voters, the next failure still leaves a majority. Which nodes the partitions need is left open.
        var others = site.Nodes.Except([node]).ToList();
        string[] unsafeRestarts = others.Count == 2 ? [$"unsafe to restart {ListIds(others)}"] : [];
        ExpectStatus(
            exitCode: 1, ["healthy no", $"silent brokers {node.Id}", $"absent voters {node.Id}", .. unsafeRestarts]);
        ExpectDoctor(exitCode: 1, $"Broker {node.Id} does not respond to the controller.");
    }

    /// <param name="lines">Whole lines, with one space between name and value.</param>
    public void ExpectStatus(int exitCode, params string[] lines) => ExpectOutput(
        "status",
        $"exit code {exitCode} and {string.Join("; ", lines)}",
        result => result.ExitCode == exitCode && lines.All(SplitLines(result.Output).Contains));

    public void ExpectDoctor(int exitCode, string finding) => ExpectOutput(
        "doctor",
        $"exit code {exitCode} and '{finding}'",
        result => result.ExitCode == exitCode && result.Output.Contains(finding, StringComparison.Ordinal));

    public void ExpectDoctorWithout(string pattern) => ExpectOutput(
        "doctor", $"no '{pattern}'", result => result.ExitCode == 0 && !Regex.IsMatch(result.Output, pattern));

    /// <summary>Repeats a command, because the cluster needs some seconds to notice a change.</summary>
    public void ExpectOutput(string command, string expectation, Func<ProgramResult, bool> isExpected)
    {
        ProgramResult? result = null;
        Wait.Until(
            () =>
            {
                result = site.TryRun(command);
                return isExpected(result);
            },
            Wait.Timeout,
            () => $"milena {command} shows {expectation}. It ended with {result?.ExitCode}:\n{result?.Text}");
    }

    private static string ListIds(IEnumerable<SecuredNode> nodes) => string.Join(',', nodes.Select(node => node.Id));

    private static List<string> SplitLines(string text) => [.. Padding().Replace(text, " ").Split('\n')];

    private static bool HasUnexpectedWarning(string findings) => SplitLines(findings)
        .Any(line => line.StartsWith("warning:", StringComparison.Ordinal) && !ToleratedWarning().IsMatch(line));

    [GeneratedRegex(" +")]
    private static partial Regex Padding();

    /// <summary>The machine that runs the test may be overloaded, or short of disk space.</summary>
    [GeneratedRegex("If such pauses are normal|The volume .* % free")]
    private static partial Regex ToleratedWarning();
}
