using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors;

namespace Milena.Operations.Diagnostics;

/// <summary>The input of the checks. Unknown facts are null or empty.</summary>
public sealed record Facts
{
    /// <summary>When the facts were read.</summary>
    public DateTimeOffset At { get; init; }

    public MachineFacts? Machine { get; init; }

    public ClusterDescription Cluster { get; init; } = new(null, null, [], null);

    public IReadOnlyList<BrokerFacts> Brokers { get; init; } = [];

    public IReadOnlyList<TopicFacts> Topics { get; init; } = [];

    public IReadOnlyList<GroupFacts> Groups { get; init; } = [];

    /// <summary>
    /// Why the cluster could not be read this time; null if it could. If set, all other facts are from an earlier
    /// reading.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>Why the consumer groups could not be read; null if they could.</summary>
    public string? GroupsProblem { get; init; }

    /// <summary>The topics whose tiered storage the brokers cannot query.</summary>
    public IReadOnlyList<string> WithoutTier { get; init; } = [];

    /// <summary>The first offset of each partition.</summary>
    public IReadOnlyDictionary<TopicPartition, long> Starts { get; init; } = new Dictionary<TopicPartition, long>();

    /// <summary>
    /// The leader of the metadata quorum; -1 if there is none, null if the cluster does not report it.
    /// </summary>
    public int? QuorumLeader { get; init; }

    public Listing<ConnectorFacts> Connectors { get; init; } = new([]);

    /// <summary>The persistent SQL queries.</summary>
    public Listing<QueryFacts> Queries { get; init; } = new([]);

    /// <summary>As <see cref="NodeReport.HeldStatement"/>, for a node without a broker that checks itself.</summary>
    public string? HeldStatement { get; init; }

    /// <summary>As <see cref="NodeReport.LostLogEntries"/>, for a node without a broker that checks itself.</summary>
    public IReadOnlyDictionary<string, long> LostLogEntries { get; init; } = new Dictionary<string, long>();

    /// <summary>As <see cref="NodeReport.ServiceWarnings"/>, for a node without a broker that checks itself.</summary>
    public IReadOnlyList<ServiceWarning> ServiceWarnings { get; init; } = [];

    public Listing<MirrorStatus> Mirrors { get; init; } = new([]);

    /// <summary>The losses in the metadata that no operator has acknowledged, the oldest first.</summary>
    internal Listing<LossDescription> Losses { get; init; } = new([]);

    public LagLimits Limits { get; init; } = LagLimits.Default;

    /// <summary>
    /// False if the metadata about leaders, ISRs and fenced brokers may be stale, because a broker without a quorum
    /// keeps serving its last metadata. If the client cannot see the quorum, an unresponsive broker that has not been
    /// fenced is the only sign of this.
    /// </summary>
    public bool IsMetadataConfirmed
    {
        get
        {
            if (Problem is not null
                || !Brokers.Any(broker => broker.Responds)
                || Brokers.Any(broker => broker.IsCutOff))
            {
                return false;
            }

            return QuorumLeader is { } leader ? leader >= 0 : !Brokers.Any(broker => broker.IsSilent);
        }
    }

    /// <summary>
    /// Fills in from earlier facts what the cluster does not report now, so that a problem does not seem resolved.
    /// </summary>
    public Facts Following(Facts before)
    {
        var groups = GroupsProblem is null ? MergeEarlierGroups(before.Groups) : before.Groups;
        var connectorsProblem = Connectors.Problem ?? DescribeLostService(before, node => node.HasConnectors);
        var queriesProblem = Queries.Problem ?? DescribeLostService(before, node => node.HasQueries);
        return this with
        {
            Groups = groups,
            Connectors = (Connectors with { Problem = connectorsProblem }).WithFallbackTo(before.Connectors),
            Queries = (Queries with { Problem = queriesProblem }).WithFallbackTo(before.Queries),
            Mirrors = Mirrors.WithFallbackTo(before.Mirrors),
            Losses = Losses.WithFallbackTo(before.Losses),
            Brokers = [.. Brokers.Select(broker => FillInFromEarlierFacts(broker, before))],
        };
    }

    internal IEnumerable<(TopicPartition Name, PartitionDescription State, TopicFacts Topic)> Partitions() =>
        from topic in Topics
        from partition in topic.Topic.Partitions
        select (new TopicPartition(topic.Topic.Name, partition.Partition), partition, topic);

    /// <summary>
    /// The partitions whose leaders can be asked. A request for any other would be retried until its timeout.
    /// </summary>
    internal List<TopicPartition> ReachablePartitions()
    {
        var leaders = Brokers.Where(broker => broker.Responds && !broker.IsCutOff)
            .Select(broker => (int?)broker.Id)
            .ToHashSet();
        return
        [
            .. Partitions()
                .Where(partition => leaders.Contains(partition.State.Leader))
                .Select(partition => partition.Name),
        ];
    }

    /// <summary>The size of each partition's largest replica, as an estimate of the leader's log size.</summary>
    internal Dictionary<TopicPartition, long?> PartitionSizes() => Brokers.SelectMany(broker => broker.Directories)
        .SelectMany(directory => directory.Replicas)
        .Where(replica => !replica.IsFuture)
        .GroupBy(replica => replica.Partition, replica => (long?)replica.SizeBytes)
        .ToDictionary(sizes => sizes.Key, sizes => sizes.Max());

    /// <summary>
    /// Returns the groups that consume in this cluster. Omits empty groups with offsets in a mirrored topic, because
    /// their consumers still read from the mirror's source.
    /// </summary>
    internal IEnumerable<GroupFacts> GetLocalGroups()
    {
        var mirrored = Mirrors.Items.SelectMany(mirror => mirror.Topics)
            .Where(topic => !topic.IsWritable())
            .Select(topic => topic.Name)
            .ToHashSet();
        return Groups.Where(
            group => group.Members > 0
                || !group.Lag.Partitions.Any(partition => mirrored.Contains(partition.Partition.Topic)));
    }

    private static BrokerFacts FillInFromEarlierFacts(BrokerFacts broker, Facts before)
    {
        if (before.Brokers.FirstOrDefault(facts => facts.Id == broker.Id) is not { } earlier)
        {
            return broker;
        }

        var directories = broker.Directories.Count > 0 ? broker.Directories : earlier.Directories;
        var report = broker.Responds ? broker.Report : earlier.Report;
        return broker with { Directories = directories, Report = report };
    }

    /// <summary>
    /// Returns an error if all nodes that ran a service are down, so that none reports its connectors or queries.
    /// </summary>
    private string? DescribeLostService(Facts before, Func<NodeReport, bool> serves)
    {
        if (Brokers.Any(HasService))
        {
            return null;
        }

        var downIds = Brokers.Where(broker => !broker.Responds).Select(broker => broker.Id).ToHashSet();
        var lost = before.Brokers.FirstOrDefault(broker => downIds.Contains(broker.Id) && HasService(broker));
        return lost is null ? null : $"broker {lost.Id}, which runs them, does not respond.";

        bool HasService(BrokerFacts broker) => broker.Report is { } report && serves(report);
    }

    /// <summary>
    /// Keeps the earlier lag of groups affected by a leaderless partition. Such a partition has no known end offset,
    /// and if it belongs to the offsets topic, its groups are not listed at all.
    /// </summary>
    private IReadOnlyList<GroupFacts> MergeEarlierGroups(IReadOnlyList<GroupFacts> before)
    {
        var leaderless = Partitions()
            .Where(partition => partition.State.Leader is null)
            .Select(partition => partition.Name)
            .ToHashSet();
        if (leaderless.Count == 0)
        {
            return Groups;
        }

        var hidesGroups = leaderless.Any(partition => partition.Topic == TopicNames.ConsumerOffsets);
        var reported = Groups.ToDictionary(group => group.Lag.Group);
        var carriedOver = before.Where(IsAffected).ToDictionary(group => group.Lag.Group);
        return [.. Groups.Where(group => !carriedOver.ContainsKey(group.Lag.Group)), .. carriedOver.Values];

        bool IsAffected(GroupFacts earlier)
        {
            if (!reported.TryGetValue(earlier.Lag.Group, out var current))
            {
                return hidesGroups;
            }

            return current.Lag.Records < earlier.Lag.Records
                && current.Lag.Partitions.Any(partition => leaderless.Contains(partition.Partition));
        }
    }
}

/// <summary>The machine that this program runs on.</summary>
/// <param name="OpenFiles">How many files a process may have open.</param>
/// <param name="HugePages">always, madvise or never.</param>
/// <param name="Data">The volume of the data directory.</param>
public sealed record MachineFacts(
    long? OpenFiles = null,
    long? MemoryBytes = null,
    long? AvailableBytes = null,
    string? HugePages = null,
    VolumeFacts? Data = null);

/// <param name="FileSystem">As the system names it, such as ext4.</param>
public sealed record VolumeFacts(string Directory, string FileSystem, long TotalBytes, long FreeBytes);

/// <param name="Settings">The effective settings, without secrets.</param>
/// <param name="Versions">The API versions that the broker supports; equal for equal builds.</param>
public sealed record BrokerFacts(int Id, bool IsFenced = false, string? Versions = null)
{
    public IReadOnlyDictionary<string, string> Settings { get; init; } = new Dictionary<string, string>();

    public IReadOnlyList<DirectoryFacts> Directories { get; init; } = [];

    /// <summary>Why the broker has refused to list its log directories.</summary>
    public ClientException? DirectoriesError { get; init; }

    /// <summary>Whether the client lacks a right that it needs to see full, failed or damaged disks.</summary>
    public bool AreDisksHidden { get; init; }

    /// <summary>Whether the controller counts the broker as alive, and it has not responded.</summary>
    public bool IsSilent { get; init; }

    public bool Responds => !IsFenced && !IsSilent;

    /// <summary>Whether no log directory takes new replicas.</summary>
    internal bool IsCordoned =>
        Directories.Count > 0 && Directories.All(directory => directory.IsCordoned || directory.HasFailed);

    /// <summary>Whether the broker reports that it has no contact with a leader of the metadata quorum.</summary>
    public bool IsCutOff => Responds && Report?.QuorumLeader < 0;

    /// <summary>The node's self-report; null for Apache Kafka brokers, or if the client may not read it.</summary>
    public NodeReport? Report { get; init; }

    /// <summary>Null without <see cref="NodeReport.Clock"/>.</summary>
    internal ClockRange? Clock { get; init; }
}

/// <param name="HasFailed">Whether the broker can no longer use the directory.</param>
/// <param name="GrowthPerHour">The bytes added to the directory in the last hour; null if unknown.</param>
/// <param name="ReservedBytes">
/// The free space below which the broker rejects writes to this directory; null if there is no such limit.
/// </param>
public sealed record DirectoryFacts(
    string Path,
    bool HasFailed = false,
    long? TotalBytes = null,
    long? FreeBytes = null,
    double? GrowthPerHour = null,
    long? ReservedBytes = null)
{
    public bool IsCordoned { get; init; }

    public IReadOnlyList<LogDirectoryReplica> Replicas { get; init; } = [];
}

public sealed record TopicFacts(TopicDescription Topic, IReadOnlyDictionary<string, string> Settings)
{
    internal const string GrowthAdvice =
        "They gain replicas by themselves while three brokers run; 'milena cluster brokers' shows which do.";

    /// <summary>Whether the controller adds replicas once there are brokers for them.</summary>
    internal bool IsGrowing =>
        int.TryParse(Settings.GetValueOrDefault("milena.target.replication.factor"), out var target)
        && target > Replicas;

    /// <summary>The replication factor.</summary>
    public int Replicas => Topic.Partitions.Select(partition => partition.Replicas.Count).DefaultIfEmpty().Max();

    /// <summary>How many replicas must have a record before it is acknowledged to the producer.</summary>
    public int MinInSync =>
        Settings.TryGetValue("min.insync.replicas", out var text) && int.TryParse(text, out var least) ? least : 1;
}

/// <param name="Members">Null if the coordinator did not report the members.</param>
public sealed record GroupFacts(int? Members, GroupLag Lag);
