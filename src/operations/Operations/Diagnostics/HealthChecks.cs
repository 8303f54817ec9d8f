using Milena.Model;

namespace Milena.Operations.Diagnostics;

internal sealed class LeaderlessPartitions : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        var leaderless = facts.Partitions()
            .Where(partition => partition.State.Leader is null)
            .Select(partition => new Symptom(SymptomKind.NoLeader, Partition: partition.Name))
            .ToList();
        if (leaderless.Count == 0)
        {
            return [];
        }

        var finding = CreatePartitionFinding(
            Danger.Serious,
            "These partitions have no leader, and take and give no records",
            leaderless,
            "Start the brokers that hold their replicas; 'milena topic describe TOPIC' names them.");
        return [finding];
    }

    /// <summary>
    /// Creates a finding that lists partitions. Sorts them, because brokers return topics in any order.
    /// </summary>
    internal static Finding CreatePartitionFinding(
        Danger danger, string problem, IReadOnlyList<Symptom> symptoms, string remedy)
    {
        var partitions = symptoms.Select(symptom => symptom.Partition).OfType<TopicPartition>().Distinct();
        var ordered = partitions.OrderBy(partition => partition.Topic, StringComparer.Ordinal)
            .ThenBy(partition => partition.Partition)
            .ToList();
        return new(
            danger,
            $"{problem}: {Checks.Names(ordered.ConvertAll(partition => $"{partition.Topic}-{partition.Partition}"))}.",
            remedy)
        {
            Subject = new(SubjectKind.Topic, ordered[0].Topic),
            Symptoms = symptoms,
        };
    }
}

internal sealed class MissingReplicas : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        var symptomsByUnderMinIsr = (
            from partition in facts.Partitions()
            where partition.State.Leader is not null
                && partition.State.InSyncReplicas.Count < partition.State.Replicas.Count
            from broker in partition.State.Replicas.Except(partition.State.InSyncReplicas)
            let isUnderMinIsr = partition.State.InSyncReplicas.Count < partition.Topic.MinInSync
            select (IsUnderMinIsr: isUnderMinIsr,
                Symptom: new Symptom(SymptomKind.OutOfSync, broker, Partition: partition.Name)))
            .ToLookup(entry => entry.IsUnderMinIsr, entry => entry.Symptom);
        if (symptomsByUnderMinIsr[true].ToList() is { Count: > 0 } underMinIsr)
        {
            var finding = LeaderlessPartitions.CreatePartitionFinding(
                Danger.Serious,
                "These partitions have fewer replicas in sync than min.insync.replicas, and refuse records",
                underMinIsr,
                "Start the brokers that are away; 'milena cluster brokers' shows them.");
            yield return finding with { About = "closed" };
        }

        if (symptomsByUnderMinIsr[false].ToList() is { Count: > 0 } underReplicated)
        {
            yield return LeaderlessPartitions.CreatePartitionFinding(
                Danger.Warning,
                "These partitions lack replicas",
                underReplicated,
                "Start the brokers that are away, or wait until replicas have caught up; 'milena cluster brokers' shows them.");
        }
    }
}

/// <summary>Reports that the cluster cannot be queried. Otherwise it would appear healthy.</summary>
internal sealed class SilentCluster : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        if (facts.Problem is not { } problem)
        {
            return [];
        }

        var finding = new Finding(
            Danger.Serious,
            $"The cluster cannot be looked at, and other alerts may be out of date: {problem}",
            "See which brokers do not respond, and read their logs: milena doctor");
        return [finding];
    }
}

/// <summary>Reports that consumer groups cannot be read from their coordinators.</summary>
internal sealed class SilentCoordinators : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        if (facts.GroupsProblem is not { } problem)
        {
            return [];
        }

        var finding = new Finding(
            Danger.Serious,
            $"Consumer groups cannot be looked at: {problem}",
            "Start the brokers that are away. To see those that hold the groups: milena topic describe __consumer_offsets");
        return [finding];
    }
}

/// <summary>Finds brokers that are fenced, unresponsive, or disconnected from a working quorum.</summary>
internal sealed class SilentBrokers : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        where !broker.Responds || IsCutOffFromLiveQuorum(broker, facts)
        select CreateFinding(broker) with
        {
            About = $"{broker.Id}",
            Subject = Subject.Broker(broker.Id),
            Symptoms = [new(broker.IsCutOff ? SymptomKind.NoQuorum : SymptomKind.Silent, broker.Id)],
        };

    private static bool IsCutOffFromLiveQuorum(BrokerFacts broker, Facts facts) =>
        broker.IsCutOff && facts.Brokers.Any(other => other is { Responds: true, Report.QuorumLeader: >= 0 });

    private static Finding CreateFinding(BrokerFacts broker) => broker switch
    {
        { IsFenced: true } => new(
            Danger.Serious,
            $"Broker {broker.Id} does not respond to the controller.",
            $"Start it and read its log, or give its work to a new node with 'milena cluster replace {broker.Id} ID'. "
                + "If it is gone for good, and with it the records of which it had the only replica: "
                + $"milena cluster forget {broker.Id}"),
        { IsCutOff: true } => new(
            Danger.Serious,
            $"Broker {broker.Id} does not hear the leader of the metadata quorum, and its metadata may be out of date.",
            "Read its log, and see that it reaches the other nodes at their cluster ports."),
        _ => new(
            Danger.Warning,
            $"Broker {broker.Id} does not respond to clients.",
            "Start it if it is down. Otherwise read its log, and see that the address which it advertises can be reached: milena cluster brokers"),
    };
}

internal sealed class FailedDirectories : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        facts.Brokers.SelectMany(
            broker => broker.Directories.Where(directory => directory.HasFailed).Select(directory =>
                new Finding(
                    Danger.Serious,
                    $"The log directory {directory.Path} of broker {broker.Id} does not work.",
                    "Repair or replace its disk, and start the broker again.")
                {
                    About = $"{broker.Id} {directory.Path}",
                    Subject = Subject.Broker(broker.Id),
                    Symptoms = [new(SymptomKind.FailedDirectory, broker.Id, directory.Path)],
                }));
}

internal sealed class QuorumWithoutLeader : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        if (facts.QuorumLeader is null or >= 0)
        {
            return [];
        }

        var finding = new Finding(
            Danger.Serious,
            "The metadata quorum has no leader: nothing can be created or changed, and no partition gets a new leader.",
            "Start nodes until a majority of the voters runs. If half or more of their disks are lost, see "
                + "docs/operate/recovery.md: milena cluster recover")
        {
            Symptoms = [.. facts.Brokers.Select(broker => new Symptom(SymptomKind.NoQuorum, broker.Id))],
        };
        return [finding];
    }
}

/// <summary>Finds topics whose tiered storage is unavailable.</summary>
internal sealed class SilentTier : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        if (facts.WithoutTier.Count == 0)
        {
            return [];
        }

        var finding = new Finding(
            Danger.Warning,
            $"The tiered storage of these topics cannot be used: {Checks.Names(facts.WithoutTier)}. Their old records cannot be read, "
                + "and new ones fill the disks of brokers.",
            "Read in the brokers' logs what is wrong with it.")
        {
            Subject = new(SubjectKind.Topic, facts.WithoutTier[0]),
        };
        return [finding];
    }
}

/// <summary>Reports checks skipped for lack of node reports, so that no findings is not mistaken for health.</summary>
internal sealed class MissingReports : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        if (!facts.Brokers.Any(broker => broker.Responds) || facts.Brokers.Any(broker => broker.Report is not null))
        {
            return [];
        }

        var finding = new Finding(
            Danger.Notice,
            "Connectors, queries and certificates are not looked at: the brokers do not report them to this client.",
            "Authenticate as a user with Describe and DescribeConfigs on the cluster. With Kafka, ask the worker: milena connect status");
        return [finding];
    }
}

internal sealed class MixedVersions : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        var versions = facts.Brokers.Where(broker => broker.Versions is not null)
            .GroupBy(broker => broker.Versions)
            .OrderByDescending(group => group.Count())
            .ToList();
        if (versions.Count < 2)
        {
            return [];
        }

        var brokerLists = versions.Select(group => Checks.Names([.. group.Select(broker => $"{broker.Id}")]));
        var finding = new Finding(
            Danger.Warning,
            $"Brokers run different versions: {string.Join(" differ from ", brokerLists)}.",
            "Bring all brokers to the same version.");
        return [finding];
    }
}
