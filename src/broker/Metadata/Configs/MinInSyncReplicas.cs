using Milena.Metadata.Image;

namespace Milena.Metadata.Configs;

/// <summary>How many replicas of a partition must be in sync for a record to be committed.</summary>
/// <remarks>
/// The number depends only on the setting and the partition's own state. So the controller and the leader agree on it
/// in each partition epoch, which the eligible leader replicas rely on.
/// </remarks>
public static class MinInSyncReplicas
{
    public const string Setting = "min.insync.replicas";

    /// <summary>
    /// The setting, at most the number of replicas; without the setting, a majority. Replicas that a reassignment adds
    /// count only once it has ended, so that the partition takes writes while they catch up.
    /// </summary>
    /// <param name="configured">The result of <see cref="ConfigResolver.FindMinInSyncReplicas"/>.</param>
    public static int Of(PartitionRegistration partition, int? configured)
    {
        var replicas = Math.Max(1, partition.Replicas.Length - partition.AddingReplicas.Length);
        return configured is { } count ? Math.Min(count, replicas) : (replicas / 2) + 1;
    }

    /// <summary>What DescribeConfigs reports without the setting: the smallest majority of the partitions.</summary>
    internal static int GetDefault(TopicImage topic) =>
        topic.Partitions.Select(partition => Of(partition, configured: null)).DefaultIfEmpty(1).Min();
}
