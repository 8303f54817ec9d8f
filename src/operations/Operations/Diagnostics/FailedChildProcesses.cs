namespace Milena.Operations.Diagnostics;

/// <summary>The failures of the child process in which a node runs its services.</summary>
/// <param name="RecentFailures">Their number in the last 15 minutes.</param>
/// <param name="LastReason">A clause, such as "it has aborted".</param>
public sealed record ChildProcessFacts(bool IsDown, int RecentFailures, string LastReason);

/// <summary>Finds nodes whose child process is down, or fails again and again.</summary>
internal sealed class FailedChildProcesses : ICheck
{
    private const int MinRepeatedFailures = 3;

    private const string Remedy = "The node starts it again by itself, and its broker is not affected. Read the cause "
        + "in the node's log. Remove the plug-in, connector or query that causes it, or give the node more memory.";

    public IEnumerable<Finding> Check(Facts facts)
    {
        foreach (var broker in facts.Brokers)
        {
            if (broker.Report?.ChildProcess is { } child && DescribeProblem(child) is { } problem)
            {
                var sentence =
                    $"The child process with the services of broker {broker.Id} {problem}: {child.LastReason}.";
                yield return new Finding(Danger.Warning, sentence, Remedy)
                {
                    About = $"{broker.Id}",
                    Subject = Subject.Broker(broker.Id),
                };
            }
        }
    }

    private static string? DescribeProblem(ChildProcessFacts child)
    {
        if (child.RecentFailures >= MinRepeatedFailures)
        {
            return $"has failed {child.RecentFailures} times in 15 minutes";
        }

        return child.IsDown ? "is down" : null;
    }
}
