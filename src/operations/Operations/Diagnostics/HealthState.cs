using Milena.Model;

namespace Milena.Operations.Diagnostics;

/// <summary>The kinds of health problems, in display order.</summary>
public enum SymptomKind
{
    Silent,
    NoQuorum,
    FailedDirectory,
    NoLeader,
    DiskFull,
    Damaged,
    OutOfSync,

    /// <summary>The metadata could not be confirmed, and may be stale.</summary>
    Unknown,

    /// <summary>A vote of the metadata quorum belongs to no node. It affects no single broker or partition.</summary>
    LostVoter,

    /// <summary>Another cluster expects one of its nodes at a broker's address. It affects all brokers.</summary>
    SecondCluster,
}

/// <summary>The effect of a finding on a specific broker, log directory or partition.</summary>
public sealed record Symptom(
    SymptomKind Kind, int? Broker = null, string? Directory = null, TopicPartition? Partition = null);

/// <summary>The state of a broker, log directory, topic or partition.</summary>
public sealed class HealthState(IEnumerable<Symptom> symptoms)
{
    public static HealthState Unknown { get; } = new([new(SymptomKind.Unknown)]);

    /// <summary>Each kind of symptom with the number of partitions that have it, the worst first.</summary>
    public IReadOnlyList<(SymptomKind Kind, int Partitions)> Symptoms { get; } =
    [
        .. symptoms.GroupBy(symptom => symptom.Kind, symptom => symptom.Partition)
            .OrderBy(kind => kind.Key)
            .Select(kind => (kind.Key, kind.OfType<TopicPartition>().Distinct().Count())),
    ];

    public bool IsHealthy => Symptoms.Count == 0;

    /// <summary>The most severe symptom; null if there are no symptoms.</summary>
    public SymptomKind? Worst => IsHealthy ? null : Symptoms[0].Kind;
}
