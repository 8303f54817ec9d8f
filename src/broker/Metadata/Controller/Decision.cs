using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Metadata.Migrations;
using Milena.Protocol;
using Milena.Security.Authentication;
using Milena.Settings;

namespace Milena.Metadata.Controller;

/// <summary>
/// A decision of the controller: the records to write, and the response to send once they are committed.
/// </summary>
/// <param name="Records">Written as one atomic append; empty when nothing changes.</param>
public sealed record Decision(IReadOnlyList<IMessage> Records, IResponseMessage Response)
{
    public static Decision Reject(IResponseMessage response) => new([], response);
}

/// <summary>
/// The inputs of a decision besides the image: this node's settings, randomness and new ids. Tests can fix all of them.
/// </summary>
public sealed record ControllerContext(StaticSettings Settings, Random Random, Func<Guid> NewId)
{
    private const string ReplicationFactorSetting = "default.replication.factor";

    public short DefaultReplicationFactor => (short)Settings.GetInt(ReplicationFactorSetting);

    /// <summary>A factor that the user has set is required of a new topic. The built-in one is a target.</summary>
    public bool HasChosenReplicationFactor => Settings.FindSet(ReplicationFactorSetting) is not null;

    public int DefaultPartitions => Settings.GetInt("num.partitions");

    public string ClusterId { get; init; } = "";

    /// <summary>
    /// Whether the process of a registration is reachable. While it is, another process with the same broker id is
    /// rejected as a duplicate.
    /// </summary>
    public Func<BrokerRegistration, bool>? IsReachable { get; init; }

    /// <summary>Whether this node hears the broker itself. A fenced broker stays fenced until it does.</summary>
    public Func<BrokerRegistration, bool> IsPresent { get; init; } = _ => true;

    /// <summary>Asks a broker for the sizes of all its logs and disks; null if it does not respond.</summary>
    public Func<int, Task<DescribeLogDirsResponse?>> DescribeLogDirsAsync { get; init; } =
        _ => Task.FromResult<DescribeLogDirsResponse?>(new DescribeLogDirsResponse());

    /// <summary>Whether a node id belongs to a quorum voter. An initial voter may not have registered yet.</summary>
    public Func<int, bool> IsVoter { get; init; } = _ => false;

    /// <summary>
    /// The feature levels of a new cluster, from <see cref="Controller.InitialFeatures"/>; null for the highest.
    /// </summary>
    public IReadOnlyDictionary<string, short>? InitialFeatures { get; init; }

    /// <summary>The user to create in a cluster without users; null for none.</summary>
    public InitialUser? InitialUser { get; init; }

    /// <summary>
    /// The topics in which the node's services keep their state. They may be created while the cluster has only one
    /// node.
    /// </summary>
    public IReadOnlyCollection<string> ServiceTopics { get; init; } = [];

    /// <summary>The clock by which delegation tokens expire, and by which the balancer waits.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>For messages to the operator. Errors go to Akka's own log.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Where the controller notes that all its decisions are applied.</summary>
    public SettledController Settled { get; init; } = new();

    /// <param name="mayLead">
    /// Returns false for brokers that this decision disqualifies as leaders, although the image still allows them.
    /// </param>
    /// <param name="electUncleanly">Allows unclean elections for all topics, regardless of their settings.</param>
    internal PartitionChanges CreatePartitionChanges(
        MetadataImage image, Func<int, bool> mayLead, bool electUncleanly = false)
    {
        var configs = new ConfigResolver(Settings, brokerId: -1);
        var hasEarlierBroker = new Lazy<bool>(() => ReplicationDefaultsUpgrade.HasEarlierBroker(image));
        return new PartitionChanges(
            image,
            id => mayLead(id)
                && image.Brokers.TryGetValue(id, out var broker)
                && !broker.Fenced
                && !broker.InControlledShutdown,
            (topic, partition) => electUncleanly || AllowsUncleanElection(topic, partition),
            new EligibleLeaders(Features.KeepsEligibleLeaders(image) ? GetMinInSyncReplicas : null));
        bool AllowsUncleanElection(string topic, PartitionRegistration partition) =>
            bool.Parse(configs.TopicValue(image, topic, "unclean.leader.election.enable")!)
            && !AwaitedSurvivors.HoldPartition(image, partition);

        // The controller must never assume a higher minimum than a leader uses. A lower one only makes fewer replicas
        // eligible.
        int GetMinInSyncReplicas(string topic, PartitionRegistration partition)
        {
            var configured = configs.FindMinInSyncReplicas(image, topic);
            return configured is null && hasEarlierBroker.Value ? 1 : MinInSyncReplicas.Of(partition, configured);
        }
    }
}
