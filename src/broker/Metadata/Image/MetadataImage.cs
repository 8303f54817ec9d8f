using System.Collections.Immutable;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Image;

/// <summary>
/// The cluster's metadata as of one committed offset of the metadata log. An image is immutable, so a reader can keep
/// using it while newer images are published.
/// </summary>
/// <param name="Offset">The offset of the last metadata record in the image; -1 for an empty image.</param>
/// <param name="Epoch">The controller epoch that wrote that record.</param>
/// <param name="NextProducerId">The first producer id that no broker has been given yet.</param>
public sealed record MetadataImage(
    long Offset,
    int Epoch,
    ImmutableSortedDictionary<int, BrokerRegistration> Brokers,
    ImmutableDictionary<string, TopicImage> TopicsByName,
    ImmutableDictionary<Guid, TopicImage> TopicsById,
    ImmutableDictionary<ConfigResource, ImmutableSortedDictionary<string, string>> Configs,
    ImmutableSortedDictionary<string, short> Features,
    long NextProducerId)
{
    public static MetadataImage Empty { get; } = new(
        Offset: -1,
        Epoch: 0,
        ImmutableSortedDictionary<int, BrokerRegistration>.Empty,
        ImmutableDictionary<string, TopicImage>.Empty,
        ImmutableDictionary<Guid, TopicImage>.Empty,
        ImmutableDictionary<ConfigResource, ImmutableSortedDictionary<string, string>>.Empty,
        ImmutableSortedDictionary<string, short>.Empty,
        NextProducerId: 0);

    public AccessImage Access { get; init; } = AccessImage.Empty;

    public MirrorsImage Mirrors { get; init; } = MirrorsImage.Empty;

    internal LossesImage Losses { get; init; } = LossesImage.Empty;

    internal BookkeepingImage Bookkeeping { get; init; } = BookkeepingImage.Empty;

    /// <summary>The most recently deleted topics, by name.</summary>
    internal ImmutableDictionary<string, DeletedTopic> DeletedTopics { get; init; } = [];

    /// <summary>For each fork of a forced recovery, the leader epoch in which the groups' offsets continued.</summary>
    internal ImmutableSortedDictionary<long, int> OffsetsEpochsByFork { get; init; } =
        ImmutableSortedDictionary<long, int>.Empty;

    public TopicImage? FindTopic(string name) => TopicsByName.GetValueOrDefault(name);

    public TopicImage? FindTopic(Guid id) => TopicsById.GetValueOrDefault(id);

    /// <summary>A broker that has not registered a feature; null if all have.</summary>
    public BrokerRegistration? FindBrokerWithout(string feature) =>
        Brokers.Values.FirstOrDefault(broker => !broker.Supports(feature));

    /// <summary>Whether the log directory of a broker's replica is online, as far as the broker has reported.</summary>
    public bool HasOnlineReplica(PartitionRegistration partition, int brokerId) =>
        Brokers.TryGetValue(brokerId, out var broker) && broker.IsOnline(partition.DirectoryOf(brokerId));

    /// <summary>A preview of the image with these records applied. Offset and epoch stay the same.</summary>
    /// <exception cref="InvalidDataException">A record is inconsistent with the image.</exception>
    public MetadataImage With(IReadOnlyCollection<IMessage> records)
    {
        var delta = new MetadataDelta(this);
        foreach (var record in records)
        {
            delta.Replay(record);
        }

        return delta.Apply(Offset, Epoch);
    }

    /// <summary>The settings set on one resource, empty when there are none.</summary>
    public ImmutableSortedDictionary<string, string> ConfigOf(ConfigResource resource) =>
        Configs.GetValueOrDefault(resource) ?? ImmutableSortedDictionary<string, string>.Empty;
}

/// <summary>A topic and its partitions, which are numbered from 0 without holes.</summary>
public sealed record TopicImage(string Name, Guid Id, ImmutableArray<PartitionRegistration> Partitions)
{
    /// <summary>The log that the topic continues at the same offsets; empty if none is set.</summary>
    internal Guid ContinuedLogId { get; init; }

    internal LogHistory History { get; init; } = new(Id, Id, TopicForks.None);

    public PartitionRegistration? Find(int partition) =>
        partition >= 0 && partition < Partitions.Length ? Partitions[partition] : null;
}

/// <param name="NextLeaderEpoch">The lowest leader epoch that no deleted topic of this name has used.</param>
/// <param name="MetadataOffset">The offset of the image before the deletion.</param>
internal sealed record DeletedTopic(int NextLeaderEpoch, long MetadataOffset);

/// <summary>A partition's replicas, ISR and leader. Ids are broker ids.</summary>
/// <param name="Leader">The leader, or <see cref="NoLeader"/>.</param>
/// <param name="LeaderEpoch">Grows by one with each change of leader.</param>
/// <param name="PartitionEpoch">Grows by one with each change of anything here; guards concurrent ISR changes.</param>
/// <param name="Directories">
/// For each replica the id of the log directory that holds it, all zero while unassigned.
/// </param>
public sealed record PartitionRegistration(
    ImmutableArray<int> Replicas,
    ImmutableArray<Guid> Directories,
    ImmutableArray<int> Isr,
    ImmutableArray<int> RemovingReplicas,
    ImmutableArray<int> AddingReplicas,
    ImmutableArray<int> EligibleLeaderReplicas,
    ImmutableArray<int> LastKnownElr,
    int Leader,
    int LeaderEpoch,
    int PartitionEpoch)
{
    public const int NoLeader = -1;

    /// <summary>Kafka's code: 1 while a leader that was elected uncleanly is recovering, otherwise 0.</summary>
    public sbyte LeaderRecoveryState { get; init; }

    /// <summary>
    /// The replicas that hold all committed records: the ISR and the eligible leader replicas. If both are empty, this
    /// is the last known leader, which may lack some records.
    /// </summary>
    public ImmutableArray<int> Holders
    {
        get
        {
            ImmutableArray<int> all = [.. Isr.Union(EligibleLeaderReplicas)];
            return all.IsEmpty ? LastKnownElr : all;
        }
    }

    /// <summary>
    /// The directory that holds a broker's replica; unassigned if it is unknown or the broker has no replica.
    /// </summary>
    public Guid DirectoryOf(int brokerId)
    {
        var index = Replicas.IndexOf(brokerId);
        return index >= 0 ? Directories[index] : DirectoryIds.Unassigned;
    }
}

/// <summary>One broker as it registered itself with the controller.</summary>
/// <param name="Epoch">The offset of its registration record; a later incarnation has a higher one.</param>
/// <param name="LogDirectories">The ids of the online directories; empty if the broker never reported any.</param>
/// <param name="Fenced">True while the broker may not lead or serve. Clients do not see a fenced broker.</param>
public sealed record BrokerRegistration(
    int Id,
    long Epoch,
    Guid IncarnationId,
    ImmutableArray<BrokerEndPoint> EndPoints,
    ImmutableArray<Guid> LogDirectories,
    string? Rack,
    bool Fenced,
    bool InControlledShutdown)
{
    /// <summary>The feature levels that the broker supports.</summary>
    public ImmutableArray<FeatureRange> Features { get; init; } = [];

    public bool Supports(string feature) => Features.Any(registered => registered.Name == feature);

    /// <summary>
    /// The ids of the log directories that take no new replicas, as the broker reported them (KIP-1066).
    /// </summary>
    public ImmutableArray<Guid> CordonedDirectories { get; init; } = [];

    /// <summary>Whether all log directories are cordoned, so that the broker gets no new replicas.</summary>
    public bool IsCordoned => !LogDirectories.IsEmpty && LogDirectories.All(CordonedDirectories.Contains);

    /// <summary>The directory of a new replica if the broker has only one; otherwise unassigned.</summary>
    public Guid OnlyDirectory => LogDirectories.Length == 1 ? LogDirectories[0] : DirectoryIds.Unassigned;

    /// <summary>Whether a replica in that directory can be served, as far as the broker has reported.</summary>
    public bool IsOnline(Guid directory) =>
        directory != DirectoryIds.Lost
        && (directory == DirectoryIds.Unassigned || directory == DirectoryIds.Migrating
            || LogDirectories.IsEmpty || LogDirectories.Contains(directory));

    public BrokerEndPoint? EndPoint(string listenerName) =>
        EndPoints.FirstOrDefault(endPoint => endPoint.ListenerName == listenerName);
}

/// <summary>The levels of one feature that a broker supports, both inclusive.</summary>
public sealed record FeatureRange(string Name, short Min, short Max);

/// <summary>Where clients reach a broker on one of its listeners.</summary>
/// <param name="SecurityProtocol">Kafka's number: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.</param>
public sealed record BrokerEndPoint(string ListenerName, string Host, int Port, short SecurityProtocol)
{
    /// <summary>
    /// The name under which a broker registers its address for other nodes (Akka remoting); no listener for clients may
    /// have it.
    /// </summary>
    public const string ClusterListener = "CLUSTER";
}

/// <summary>The kinds of resources that have settings. The numbers are Kafka's.</summary>
public enum ConfigResourceType : sbyte
{
    Unknown = 0,
    Topic = 2,
    Broker = 4,
    BrokerLogger = 8,
    ClientMetrics = 16,
    Group = 32,
}

/// <param name="Name">The topic, the broker id as text, or empty for the default of all brokers.</param>
public readonly record struct ConfigResource(ConfigResourceType Type, string Name)
{
    public static ConfigResource Topic(string name) => new(ConfigResourceType.Topic, name);

    public static ConfigResource Broker(int id) =>
        new(ConfigResourceType.Broker, id.ToString(System.Globalization.CultureInfo.InvariantCulture));

    public static ConfigResource AllBrokers { get; } = new(ConfigResourceType.Broker, "");
}
