using Milena.Client;
using Milena.Model;
using Milena.Operations.Connectors;
using Milena.Operations.Groups;
using Milena.Operations.Sql;

namespace Milena.Operations.Diagnostics;

/// <summary>What checks judge by. What is not known is null or empty.</summary>
public sealed record Facts
{
    public MachineFacts? Machine { get; init; }

    public IReadOnlyList<BrokerFacts> Brokers { get; init; } = [];

    public IReadOnlyList<TopicFacts> Topics { get; init; } = [];

    public IReadOnlyList<GroupFacts> Groups { get; init; } = [];

    /// <summary>Why the cluster could not be looked at this time, so that all else is from before; null where it was.</summary>
    public string? Problem { get; init; }

    /// <summary>Why the consumer groups could not be looked at; null where they were.</summary>
    public string? GroupsProblem { get; init; }

    /// <summary>Topics of which brokers do not tell what tiered storage has.</summary>
    public IReadOnlyList<string> WithoutTier { get; init; } = [];

    /// <summary>The node that leads the metadata quorum, -1 where none does; null where the cluster does not tell.</summary>
    public int? QuorumLeader { get; init; }

    public IReadOnlyList<ConnectorStatus> Connectors { get; init; } = [];

    /// <summary>Those of SQL.</summary>
    public IReadOnlyList<CatalogQuery> Queries { get; init; } = [];

    public IReadOnlyList<CertificateFacts> Certificates { get; init; } = [];

    /// <summary>How many unread records a group may have; null for any number.</summary>
    public long? MostLag { get; init; }

    /// <summary>Takes from an earlier look what the cluster does not tell now, so that what was wrong does not seem to have passed.</summary>
    public Facts Following(Facts before) => this with
    {
        Groups = GroupsProblem is null ? GroupsAfter(before.Groups) : before.Groups,
        Brokers = [.. Brokers.Select(broker => broker.Directories.Count > 0 ? broker : broker with { Directories = before.Brokers.FirstOrDefault(one => one.Id == broker.Id)?.Directories ?? [] })],
    };

    /// <summary>A partition without a leader does not tell its end, and one of the topic with the offsets does not tell its groups.</summary>
    private IReadOnlyList<GroupFacts> GroupsAfter(IReadOnlyList<GroupFacts> before)
    {
        var silent = Topics.SelectMany(topic => topic.Topic.Partitions.Where(partition => partition.Leader is null).Select(partition => new TopicPartition(topic.Topic.Name, partition.Partition))).ToHashSet();
        if (silent.Count == 0)
        {
            return Groups;
        }

        var hidesGroups = silent.Any(partition => partition.Topic == TopicNames.ConsumerOffsets);
        var told = Groups.ToDictionary(group => group.Lag.Group);
        var kept = before.Where(group => told.TryGetValue(group.Lag.Group, out var now)
            ? now.Lag.Records < group.Lag.Records && now.Lag.Partitions.Any(partition => silent.Contains(partition.Partition))
            : hidesGroups).ToDictionary(group => group.Lag.Group);
        return [.. Groups.Where(group => !kept.ContainsKey(group.Lag.Group)), .. kept.Values];
    }
}

/// <param name="Listener">Its name, or <c>cluster</c> for that of other nodes.</param>
/// <param name="Left">Until it expires; negative when it has.</param>
public sealed record CertificateFacts(int Broker, string Listener, TimeSpan Left);

/// <summary>The machine that this program runs on.</summary>
/// <param name="OpenFiles">How many files a process may have open.</param>
/// <param name="HugePages">always, madvise or never.</param>
/// <param name="Data">The volume of the data directory.</param>
public sealed record MachineFacts(long? OpenFiles = null, long? MemoryBytes = null, long? AvailableBytes = null, string? HugePages = null, VolumeFacts? Data = null);

/// <param name="FileSystem">As the system names it, such as ext4.</param>
public sealed record VolumeFacts(string Directory, string FileSystem, long TotalBytes, long FreeBytes);

/// <param name="Settings">Those in force, without secrets.</param>
/// <param name="Versions">What its program speaks; equal for equal programs.</param>
public sealed record BrokerFacts(int Id, bool IsFenced = false, string? Versions = null)
{
    public IReadOnlyDictionary<string, string> Settings { get; init; } = new Dictionary<string, string>();

    public IReadOnlyList<DirectoryFacts> Directories { get; init; } = [];

    /// <inheritdoc cref="Model.LeftTierStore"/>
    public string? LeftTierStore { get; init; }
}

/// <param name="HasFailed">Whether the broker cannot use it any more.</param>
/// <param name="GrowthPerHour">Bytes that its partitions grew in the last hour; null where it is not known.</param>
/// <param name="ReservedBytes">With less than this free, the broker takes no records there; null where it has no such rule.</param>
public sealed record DirectoryFacts(string Path, bool HasFailed = false, long? TotalBytes = null, long? FreeBytes = null, double? GrowthPerHour = null, long? ReservedBytes = null);

public sealed record TopicFacts(TopicDescription Topic, IReadOnlyDictionary<string, string> Settings)
{
    /// <summary>How many replicas its partitions are to have.</summary>
    public int Replicas => Topic.Partitions.Select(partition => partition.Replicas.Count).DefaultIfEmpty().Max();

    /// <summary>How many replicas must have a record before producers hear that it is written.</summary>
    public int LeastInSync => Settings.TryGetValue("min.insync.replicas", out var text) && int.TryParse(text, out var least) ? least : 1;
}

/// <param name="Members">Null where the coordinator does not tell, or was not asked.</param>
public sealed record GroupFacts(int? Members, GroupLag Lag);
