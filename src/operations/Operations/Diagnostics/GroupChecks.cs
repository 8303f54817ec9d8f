using System.Globalization;
using Milena.Operations.Connectors;
using Milena.Operations.Groups;

namespace Milena.Operations.Diagnostics;

/// <summary>
/// Finds groups that are further behind than <see cref="LagLimits"/> allow, or whose offsets lie outside of their
/// partitions.
/// </summary>
internal sealed class LateGroups : ICheck
{
    internal const string GroupDeletionWarning =
        "A consumer that comes back to a deleted group has lost its offsets, and reads records twice or skips them.";

    public IEnumerable<Finding> Check(Facts facts)
    {
        var owners = GroupOwner.Of(facts.Connectors.Items, facts.Queries.Items);
        foreach (var group in facts.GetLocalGroups().OrderByDescending(group => group.Lag.Records))
        {
            var owner = owners.GetValueOrDefault(group.Lag.Group);
            // Ignore the lag of a connector or query that is not running. Either it was paused on purpose, or another
            // check reports the cause.
            var late = owner is { Condition: not Condition.Running } ? null : CheckLag(facts, group, owner);
            if ((CheckOffsetsInRange(facts, group, owner) ?? late) is { } finding)
            {
                yield return finding with
                {
                    About = group.Lag.Group,
                    Subject = owner?.Subject ?? new(SubjectKind.Group, group.Lag.Group),
                };
            }
        }
    }

    /// <summary>
    /// Whether a group is named like that of a connector or query, but no node can confirm its owner.
    /// </summary>
    internal static bool SeemsOwned(Facts facts, string group)
    {
        if (group.StartsWith("connect-", StringComparison.Ordinal))
        {
            return facts.Connectors.Problem is not null
                || !facts.Brokers.Any(broker => broker.Report is { HasConnectors: true });
        }

        if (group.StartsWith("_confluent-ksql-", StringComparison.Ordinal))
        {
            return facts.Queries.Problem is not null
                || !facts.Brokers.Any(broker => broker.Report is { HasQueries: true });
        }

        return false;
    }

    private static Finding? CheckOffsetsInRange(Facts facts, GroupFacts group, GroupOwner? owner)
    {
        var lag = group.Lag;
        var describe = $"milena group describe {Checks.QuoteForShell(lag.Group)}";
        if (lag.Partitions.FirstOrDefault(partition => partition.Committed > partition.End)
            is { Partition: var beyond })
        {
            return new Finding(
                Danger.Warning,
                $"{DescribeReader(lag, owner)} has an offset beyond the end of {beyond.Topic}-{beyond.Partition}, and will skip records or read them again.",
                $"Stop its consumers, and reset its offsets to where they have to continue. To see the offsets: {describe}");
        }

        // A gap of one offset may be only a transaction marker.
        var beforeLogStart = lag.Partitions.FirstOrDefault(
            partition => partition.Committed + 1 < facts.Starts.GetValueOrDefault(partition.Partition));
        if (beforeLogStart is null)
        {
            return null;
        }

        var missed = beforeLogStart.Partition;
        var problem = $"{DescribeReader(lag, owner)} has missed records of {missed.Topic}-{missed.Partition}: they were deleted before it read them.";
        if (owner is null && group.Members == 0)
        {
            return new Finding(Danger.Warning, problem, DescribeEmptyGroupRemedy(facts, lag.Group));
        }

        return new Finding(
            Danger.Warning,
            problem,
            $"Raise the topic's retention, or give it more consumers. The alert ends with the next commit: {describe}");
    }

    private static Finding? CheckLag(Facts facts, GroupFacts group, GroupOwner? owner)
    {
        var lag = group.Lag;
        if (DescribeExceededLimit(facts, lag, owner) is not { } excess)
        {
            return null;
        }

        var name = DescribeReader(lag, owner);
        var quotedGroup = Checks.QuoteForShell(lag.Group);
        if (owner is not null)
        {
            return new(
                Danger.Warning,
                $"{name} has {excess}.",
                $"It needs more tasks or nodes if it does not catch up: milena group describe {quotedGroup}");
        }

        if (group.Members != 0)
        {
            return new(
                Danger.Warning,
                $"{name} has {excess}.",
                $"See whether its consumers run and keep up: milena group describe {quotedGroup}");
        }

        return new(Danger.Warning, $"{name} has no members, and {excess}.", DescribeEmptyGroupRemedy(facts, lag.Group));
    }

    /// <summary>Names the limit and not the lag, so that the text stays the same while the problem lasts.</summary>
    private static string? DescribeExceededLimit(Facts facts, GroupLag lag, GroupOwner? owner)
    {
        var limits = facts.Limits;
        if (lag.Records > limits.Records)
        {
            return $"a lag of more than {limits.Records} records";
        }

        // Exempt sinks from the time limit. A sink may commit only after writing a whole file, which can take hours.
        if (owner?.Subject.Kind != SubjectKind.Connector && limits.Age is { } maxAge && lag.Age(facts.At) > maxAge)
        {
            return $"a time lag of more than {FormatAge(maxAge)}";
        }

        return null;
    }

    private static string DescribeEmptyGroupRemedy(Facts facts, string group)
    {
        if (SeemsOwned(facts, group))
        {
            return "By its name it belongs to a connector or query. Start the service that runs it.";
        }

        return $"Start its consumers. {GroupDeletionWarning} If none will come back: milena group delete {Checks.QuoteForShell(group)}";
    }

    private static string DescribeReader(GroupLag lag, GroupOwner? owner) =>
        owner is { Subject: var (kind, name) }
            ? $"The {kind.ToString().ToLowerInvariant()} {name}"
            : $"The group {lag.Group}";

    private static string FormatAge(TimeSpan age)
    {
        var minutes = age.TotalMinutes;
        if (minutes >= 2 && double.IsInteger(minutes))
        {
            return string.Create(CultureInfo.InvariantCulture, $"{minutes} minutes");
        }

        return string.Create(CultureInfo.InvariantCulture, $"{age.TotalSeconds} s");
    }
}

/// <summary>Finds groups that have lag and no members, but have not yet exceeded the lag limits.</summary>
internal sealed class AbandonedGroups : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        var ownedOrLate = GroupOwner.Of(facts.Connectors.Items, facts.Queries.Items).Keys
            .Concat(new LateGroups().Check(facts).Select(finding => finding.About))
            .ToHashSet();
        var groups = facts.GetLocalGroups()
            .Where(group => group is { Members: 0, Lag.Records: > 0 } && !ownedOrLate.Contains(group.Lag.Group))
            .Where(group => !LateGroups.SeemsOwned(facts, group.Lag.Group))
            .OrderByDescending(group => group.Lag.Records)
            .Select(group => $"{group.Lag.Group} (lag {group.Lag.Records})")
            .ToList();
        if (groups.Count == 0)
        {
            return [];
        }

        var finding = new Finding(
            Danger.Notice,
            $"These groups have lag and no members: {Checks.Names(groups)}.",
            $"Start their consumers. {LateGroups.GroupDeletionWarning} If none will come back: milena group delete GROUP");
        return [finding];
    }
}
