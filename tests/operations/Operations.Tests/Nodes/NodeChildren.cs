using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Operations.Tests.Nodes;

/// <summary>Finds and ends the child processes of a node, by the ids in its log.</summary>
internal static class NodeChildren
{
    public const string Variable = "MILENA_SERVICES_CHILD_PROCESS";

    public static int FindChildId(this NodeProcess node)
    {
        const string Start = @"start in the child process (\d+)";
        node.AwaitMatch(Start);
        return int.Parse(Regex.Matches(node.Output, Start)[^1].Groups[1].Value, CultureInfo.InvariantCulture);
    }

    /// <summary>Kills the child, and waits until the next one serves.</summary>
    public static void ReplaceChild(this NodeProcess node)
    {
        const string Recovery = "The services run again";
        var recoveries = Regex.Count(node.Output, Recovery);
        using var child = Process.GetProcessById(node.FindChildId());
        child.Kill();
        node.AwaitMatch($"(?s)(?:{Recovery}.*?){{{recoveries + 1}}}");
    }
}
