using System.Collections.Frozen;
using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Settings;

namespace Milena.Replication;

/// <summary>
/// Limits the bytes of throttled partitions that this broker sends as leader or fetches as follower (KIP-73).
/// </summary>
/// <remarks>
/// Only replicas that are catching up have to wait. The bytes of in-sync replicas count, but are never delayed, because
/// a delay would remove them from the ISR. Thread-safe.
/// </remarks>
public sealed class ReplicationThrottle
{
    private readonly int _brokerId;
    private readonly string _replicasSetting;
    private readonly string _rateSetting;

    /// <summary>A null set stands for all partitions of its topic.</summary>
    private FrozenDictionary<string, FrozenSet<int>?> _throttledPartitionsByTopic =
        FrozenDictionary<string, FrozenSet<int>?>.Empty;

    private ReplicationThrottle(int brokerId, ReplicationQuota quota, string replicasSetting, string rateSetting)
    {
        _brokerId = brokerId;
        Quota = quota;
        _replicasSetting = replicasSetting;
        _rateSetting = rateSetting;
    }

    public ReplicationQuota Quota { get; }

    public static ReplicationThrottle Leading(int brokerId, ReplicationQuota quota) =>
        new(brokerId, quota, "leader.replication.throttled.replicas", "leader.replication.throttled.rate");

    public static ReplicationThrottle Following(int brokerId, ReplicationQuota quota) =>
        new(brokerId, quota, "follower.replication.throttled.replicas", "follower.replication.throttled.rate");

    /// <summary>Applies the settings of a committed image.</summary>
    public void ApplySettings(MetadataImage image, ConfigResolver configs)
    {
        Quota.BytesPerSecond = long.Parse(configs.BrokerValue(image, _rateSetting)!, CultureInfo.InvariantCulture);
        var throttled = new Dictionary<string, FrozenSet<int>?>();
        foreach (var (resource, settings) in image.Configs)
        {
            if (resource.Type == ConfigResourceType.Topic && settings.TryGetValue(_replicasSetting, out var replicas))
            {
                throttled[resource.Name] = ParseThrottledPartitions(replicas);
            }
        }

        Volatile.Write(ref _throttledPartitionsByTopic, throttled.ToFrozenDictionary());
    }

    /// <summary>Whether the partition is throttled, so that its bytes count against the quota.</summary>
    public bool IsThrottled(TopicPartition partition) =>
        Volatile.Read(ref _throttledPartitionsByTopic).TryGetValue(partition.Topic, out var partitions)
        && (partitions is null || partitions.Contains(partition.Partition));

    public void Record(TopicPartition partition, long bytes)
    {
        if (IsThrottled(partition))
        {
            Quota.Record(bytes);
        }
    }

    /// <summary>
    /// How long an out-of-sync replica of the partition must wait from now, by the current rate; zero if it need not
    /// wait.
    /// </summary>
    public TimeSpan PauseOf(TopicPartition partition) => IsThrottled(partition) ? Quota.Pause : TimeSpan.Zero;

    /// <summary>
    /// Parses <c>partition:broker,…</c> into the partitions that are throttled on this broker; null for <c>*</c>, which
    /// means all.
    /// </summary>
    private FrozenSet<int>? ParseThrottledPartitions(string setting)
    {
        var entries = SettingDefinition.SplitList(setting);
        if (entries.Contains("*"))
        {
            return null;
        }

        var partitions = new List<int>();
        foreach (var entry in entries)
        {
            var numbers = Array.ConvertAll(entry.Split(':'), text => int.Parse(text, CultureInfo.InvariantCulture));
            var partition = numbers[0];
            var brokerId = numbers[1];
            if (brokerId == _brokerId)
            {
                partitions.Add(partition);
            }
        }

        return partitions.ToFrozenSet();
    }
}
