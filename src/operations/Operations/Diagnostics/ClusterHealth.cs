using Milena.Model;

namespace Milena.Operations.Diagnostics;

/// <summary>
/// The health states shown by the command line and the console. They are derived from the same findings as alerts, so
/// states and alerts always agree.
/// </summary>
public sealed class ClusterHealth
{
    private readonly List<Symptom> _symptoms;
    private readonly ILookup<string?, Symptom> _byTopic;
    private readonly ILookup<int?, Symptom> _byBroker;
    private readonly HashSet<string> _topics;

    public ClusterHealth(Facts facts)
    {
        Facts = facts;
        var findings = Checks.States.SelectMany(check => check.Check(facts)).ToList();
        IsHealthy = findings.TrueForAll(finding => finding.LeavesClusterHealthy) && facts.IsMetadataConfirmed;
        _symptoms = [.. findings.SelectMany(finding => finding.Symptoms), .. FindUnconfirmedStates(facts)];
        _byTopic = _symptoms.ToLookup(symptom => symptom.Partition?.Topic);
        _byBroker = _symptoms.ToLookup(symptom => symptom.Broker);
        _topics = [.. facts.Topics.Select(topic => topic.Topic.Name)];
    }

    public Facts Facts { get; }

    /// <summary>
    /// Whether the quorum, and all brokers, log directories and partitions that were read, are confirmed to work.
    /// </summary>
    /// <remarks>Disks that the client is not authorized to see are ignored, not treated as unhealthy.</remarks>
    public bool IsHealthy { get; }

    public IEnumerable<Symptom> SymptomsOf(SymptomKind kind) => _symptoms.Where(symptom => symptom.Kind == kind);

    public HealthState OfBroker(int id) =>
        Facts.Brokers.Any(broker => broker.Id == id) ? new(_byBroker[id]) : HealthState.Unknown;

    /// <remarks>A directory's state is valid even without a quorum, because the broker reports it directly.</remarks>
    public HealthState OfDirectory(int brokerId, string path)
    {
        var broker = Facts.Brokers.FirstOrDefault(candidate => candidate.Id == brokerId);
        if (broker is not { Responds: true } || !broker.Directories.Any(directory => directory.Path == path))
        {
            return HealthState.Unknown;
        }

        var state = new HealthState(_byBroker[brokerId].Where(symptom => symptom.Directory == path));
        return state.IsHealthy && broker.AreDisksHidden ? HealthState.Unknown : state;
    }

    public HealthState OfTopic(string name) => _topics.Contains(name) ? new(_byTopic[name]) : HealthState.Unknown;

    public HealthState OfPartition(TopicPartition partition)
    {
        if (!_topics.Contains(partition.Topic))
        {
            return HealthState.Unknown;
        }

        return new(_byTopic[partition.Topic].Where(symptom => symptom.Partition == partition));
    }

    private static IEnumerable<Symptom> FindUnconfirmedStates(Facts facts)
    {
        var isStale = !facts.IsMetadataConfirmed;
        var silentBrokers = facts.Brokers.Where(broker => broker.IsSilent).Select(broker => broker.Id).ToHashSet();
        var partitions = facts.Partitions()
            .Where(partition => isStale || partition.State.InSyncReplicas.Any(silentBrokers.Contains))
            .Select(partition => new Symptom(SymptomKind.Unknown, Partition: partition.Name));
        if (!isStale)
        {
            return partitions;
        }

        return partitions.Concat(facts.Brokers.Select(broker => new Symptom(SymptomKind.Unknown, broker.Id)));
    }
}
