namespace Milena.Operations.Diagnostics;

internal sealed class LeaderlessPartitions : ICheck
{
    public IEnumerable<Finding> Look(Facts facts)
    {
        var names = facts.Topics
            .SelectMany(topic =>
                topic.Topic.Partitions.Where(partition => partition.Leader is null).Select(partition => $"{topic.Topic.Name}-{partition.Partition}"))
            .ToList();
        return names.Count == 0
            ? []
            : [
                new(
                    Danger.Serious,
                    $"These partitions have no leader, and take and give no records: {Checks.Names(names)}.",
                    "Start the brokers that hold their replicas; 'milena topic describe TOPIC' names them.")
            ];
    }
}

internal sealed class MissingReplicas : ICheck
{
    public IEnumerable<Finding> Look(Facts facts)
    {
        var lacking = facts.Topics.SelectMany(topic => topic.Topic.Partitions
            .Where(partition => partition.Leader is not null && partition.InSyncReplicas.Count < partition.Replicas.Count)
            .Select(partition => (Name: $"{topic.Topic.Name}-{partition.Partition}", IsClosed: partition.InSyncReplicas.Count < topic.LeastInSync)))
            .ToLookup(one => one.IsClosed, one => one.Name);
        if (lacking[true].ToList() is { Count: > 0 } closed)
        {
            yield return new(
                Danger.Serious,
                $"These partitions have fewer replicas in sync than min.insync.replicas, and refuse records: {Checks.Names(closed)}.",
                "Start the brokers that are away; 'milena cluster brokers' shows them.")
            { About = "closed" };
        }

        if (lacking[false].ToList() is { Count: > 0 } open)
        {
            yield return new(
                Danger.Warning,
                $"These partitions lack replicas: {Checks.Names(open)}.",
                "Start the brokers that are away, or wait until replicas have caught up; 'milena cluster brokers' shows them.");
        }
    }
}

/// <summary>Without this alert, a cluster that cannot be looked at would seem to be well.</summary>
internal sealed class SilentCluster : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) => facts.Problem is { } problem
        ? [
            new(
                Danger.Serious,
                $"The cluster cannot be looked at, and other alerts may be out of date: {problem}",
                "See which brokers do not answer, and read their logs: milena doctor")
        ]
        : [];
}

internal sealed class SilentCoordinators : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) =>
        facts.GroupsProblem is { } problem
            ? [
                new(
                    Danger.Serious,
                    $"Consumer groups cannot be looked at: {problem}",
                    "See that all partitions of __consumer_offsets have a leader: milena topic describe __consumer_offsets")
            ]
            : [];
}

internal sealed class SilentBrokers : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) => facts.Brokers.Where(broker => broker.IsFenced).Select(broker =>
        new Finding(
            Danger.Serious,
            $"Broker {broker.Id} does not answer the controller.",
            $"Start it and read its log. If it does not come back: milena cluster forget {broker.Id}")
        { About = $"{broker.Id}" });
}

internal sealed class FailedDirectories : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) =>
        facts.Brokers.SelectMany(broker => broker.Directories.Where(directory => directory.HasFailed).Select(directory =>
            new Finding(
                Danger.Serious,
                $"The log directory {directory.Path} of broker {broker.Id} does not work.",
                "Repair or replace its disk, and start the broker again.")
            { About = $"{broker.Id} {directory.Path}" }));
}

internal sealed class QuorumWithoutLeader : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) => facts.QuorumLeader is < 0
        ? [
            new(
                Danger.Serious,
                "The metadata quorum has no leader: nothing can be created or changed, and no partition gets a new leader.",
                "Start nodes until a majority of the voters runs.")
        ]
        : [];
}

internal sealed class SilentTier : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) => facts.WithoutTier.Count == 0 ? [] : [new(
        Danger.Warning,
        $"The tiered storage of these topics cannot be used: {Checks.Names(facts.WithoutTier)}. Their old records cannot be read, "
            + "and new ones fill the disks of brokers.",
        "Read in the brokers' logs what is wrong with it.")];
}

internal sealed class LeftRecords : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) =>
        facts.Brokers.Where(broker => broker.LeftTierStore is not null).GroupBy(broker => broker.LeftTierStore).Select(group => new Finding(
            Danger.Warning,
            $"Old records of topics are in the tiered storage {group.Key}, and cannot be read: milena.tier.url of these brokers names another one: "
                + $"{Checks.Names([.. group.Select(broker => $"{broker.Id}")])}.",
            "Copy all objects from there into the new one without overwriting any. Then delete the file tier.store of each broker, "
                + "which its log names, and start it again."));
}

internal sealed class AbandonedGroups : ICheck
{
    public IEnumerable<Finding> Look(Facts facts)
    {
        var groups = facts.Groups.Where(group => group is { Members: 0, Lag.Records: > 0 })
            .OrderByDescending(group => group.Lag.Records)
            .Select(group => $"{group.Lag.Group} ({group.Lag.Records} unread)")
            .ToList();
        return groups.Count == 0
            ? []
            : [
                new(
                    Danger.Warning,
                    $"These groups have unread records and no members: {Checks.Names(groups)}.",
                    "Start their consumers, or delete groups that are not needed any more: milena group delete GROUP")
            ];
    }
}

internal sealed class MixedVersions : ICheck
{
    public IEnumerable<Finding> Look(Facts facts)
    {
        var versions = facts.Brokers.Where(broker => broker.Versions is not null)
            .GroupBy(broker => broker.Versions)
            .OrderByDescending(group => group.Count())
            .ToList();
        return versions.Count < 2 ? []
            : [
                new(
                    Danger.Warning,
                    "Brokers run different versions: "
                        + $"{string.Join(" differ from ", versions.Select(group => Checks.Names([.. group.Select(broker => $"{broker.Id}")])))}.",
                    "Bring all brokers to the same version.")
            ];
    }
}
