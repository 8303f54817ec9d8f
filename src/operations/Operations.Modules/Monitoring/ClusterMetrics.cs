using Milena.Client;
using Milena.Host.Metrics;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Metrics;
using Milena.Model;
using Milena.Operations.Groups;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>
/// Topics and groups of the whole cluster, with the names of kafka_exporter. Only the quorum's leader reports them, so
/// that they are collected once.
/// </summary>
internal sealed class ClusterMetrics(
    MetadataStore metadata, Func<QuorumStatus> quorum, Func<MilenaClient?> client, TimeProvider time)
    : IMetricsSource
{
    /// <summary>
    /// The lag in seconds is computed only for this many groups with the greatest lag, because it requires reading
    /// records.
    /// </summary>
    private const int MaxGroupsWithTimeLag = 100;

    private volatile Snapshot? _snapshot;

    private sealed record Snapshot(
        IReadOnlyDictionary<TopicPartition, long> Oldest,
        IReadOnlyDictionary<TopicPartition, long> Newest,
        IReadOnlyList<GroupLag> Groups,
        IReadOnlyDictionary<string, int> Members);

    private bool IsQuorumLeader => quorum().Role == QuorumRole.Leader;

    public async Task RefreshAsync(CancellationToken cancellation)
    {
        if (!IsQuorumLeader || client() is not { } clusterClient)
        {
            _snapshot = null;
            return;
        }

        try
        {
            _snapshot = await ReadSnapshotAsync(clusterClient, cancellation);
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException or ObjectDisposedException)
        {
            // A silent broker must not block other metrics. Drop the old values, so that a stale lag does not look
            // current.
            _snapshot = null;
        }
    }

    public void Write(MetricsText text)
    {
        if (!IsQuorumLeader)
        {
            return;
        }

        var image = metadata.Current;
        text.Gauge("kafka_brokers", "Brokers that serve clients.")
            .Add(image.Brokers.Values.Count(broker => !broker.Fenced));
        var topics = image.TopicsByName.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal).ToList();
        text.Gauge("kafka_topic_partitions", "Partitions of a topic.");
        topics.ForEach(topic => text.Add(topic.Partitions.Length, ("topic", topic.Name)));
        var partitions = topics
            .SelectMany(
                topic => topic.Partitions.Select(
                    (partition, number) => (Id: new TopicPartition(topic.Name, number), Partition: partition)))
            .Take(MetricsPage.MaxPartitions)
            .ToList();
        WritePartitionGauge(
            "leader", "The broker that leads a partition; -1 while none does.", partition => partition.Leader);
        WritePartitionGauge(
            "leader_is_preferred",
            "1 where a partition's first replica leads it.",
            partition => partition.Leader == partition.Replicas[0] ? 1 : 0);
        WritePartitionGauge("replicas", "Replicas of a partition.", partition => partition.Replicas.Length);
        WritePartitionGauge("in_sync_replica", "In-sync replicas of a partition.", partition => partition.Isr.Length);
        WritePartitionGauge(
            "under_replicated_partition",
            "1 where a partition lacks an in-sync replica.",
            partition => partition.Isr.Length < partition.Replicas.Length ? 1 : 0);
        if (_snapshot is { } snapshot)
        {
            WriteOffsetGauge("oldest_offset", "The first offset of a partition.", snapshot.Oldest);
            WriteOffsetGauge("current_offset", "The offset after the last of a partition.", snapshot.Newest);
            WriteGroups(text, snapshot);
        }

        void WritePartitionGauge(string name, string help, Func<PartitionRegistration, int> getValue)
        {
            text.Gauge($"kafka_topic_partition_{name}", help);
            partitions.ForEach(partition =>
                text.Add(
                    getValue(partition.Partition),
                    ("topic", partition.Id.Topic),
                    ("partition", $"{partition.Id.Partition}")));
        }

        void WriteOffsetGauge(string name, string help, IReadOnlyDictionary<TopicPartition, long> offsets)
        {
            text.Gauge($"kafka_topic_partition_{name}", help);
            foreach (var (id, _) in partitions)
            {
                if (offsets.TryGetValue(id, out var offset))
                {
                    text.Add(offset, ("topic", id.Topic), ("partition", $"{id.Partition}"));
                }
            }
        }
    }

    private void WriteGroups(MetricsText text, Snapshot snapshot)
    {
        var groupPartitions = snapshot.Groups.SelectMany(
            group => group.Partitions.Select(partition => (group.Group, Partition: partition)))
            .Take(MetricsPage.MaxPartitions)
            .ToList();
        WritePartitionGauge(
            "current_offset", "Up to where a group has read a partition.", partition => partition.Committed);
        WritePartitionGauge(
            "lag",
            "Records of a partition that a group has not read yet; -1 where nothing tells the partition's end.",
            partition => partition.Records ?? -1);
        var sums = snapshot.Groups.SelectMany(group => group.Partitions.GroupBy(partition => partition.Partition.Topic)
            .Select(topic => (group.Group, Topic: topic.Key, Partitions: topic))).ToList();
        text.Gauge(
            "kafka_consumergroup_current_offset_sum",
            "Up to where a group has read a topic, summed over its partitions.");
        sums.ForEach(
            sum => text.Add(
                sum.Partitions.Sum(partition => partition.Committed),
                ("consumergroup", sum.Group),
                ("topic", sum.Topic)));
        text.Gauge("kafka_consumergroup_lag_sum", "Records of a topic that a group has not read yet.");
        sums.ForEach(
            sum => text.Add(
                sum.Partitions.Sum(partition => partition.Records ?? 0),
                ("consumergroup", sum.Group),
                ("topic", sum.Topic)));
        text.Gauge("kafka_consumergroup_members", "Members of a group.");
        foreach (var (group, members) in snapshot.Members)
        {
            text.Add(members, ("consumergroup", group));
        }

        var now = time.GetUtcNow();
        text.Gauge(
            "milena_consumergroup_lag_seconds",
            $"How long ago the first record was written that a group has not read yet; of the {MaxGroupsWithTimeLag} groups with the highest lag.");
        foreach (var group in snapshot.Groups)
        {
            if (group.Age(now) is { } age)
            {
                text.Add(age.TotalSeconds, ("consumergroup", group.Group));
            }
        }

        void WritePartitionGauge(string name, string help, Func<PartitionLag, long> getValue)
        {
            text.Gauge($"kafka_consumergroup_{name}", help);
            foreach (var (group, lag) in groupPartitions)
            {
                var id = lag.Partition;
                text.Add(
                    getValue(lag), ("consumergroup", group), ("topic", id.Topic), ("partition", $"{id.Partition}"));
            }
        }
    }

    private async Task<Snapshot> ReadSnapshotAsync(MilenaClient clusterClient, CancellationToken cancellation)
    {
        var partitions = metadata.Current.TopicsByName.Values
            .SelectMany(
                topic => topic.Partitions.Select(
                    (partition, number) => (Id: new TopicPartition(topic.Name, number), partition.Leader)))
            .Where(entry => entry.Leader != PartitionRegistration.NoLeader)
            .Take(MetricsPage.MaxPartitions)
            .Select(entry => entry.Id)
            .ToList();
        var oldest = ListOffsetsAsync(clusterClient, partitions, OffsetSpec.Earliest, cancellation);
        var newest = ListOffsetsAsync(clusterClient, partitions, OffsetSpec.Latest, cancellation);
        var groups = await clusterClient.Admin.ListGroupsAsync(cancellation: cancellation);
        var lags =
            await clusterClient.LagOfGroupsAsync([.. groups.Select(group => group.Id)], cancellation: cancellation);
        var laggingGroups = lags.Values.Where(lag => lag.Records > 0)
            .OrderByDescending(lag => lag.Records)
            .Take(MaxGroupsWithTimeLag)
            .Select(lag => lag.Group)
            .ToList();
        var times = laggingGroups.Count > 0
            ? await clusterClient.LagOfGroupsAsync(laggingGroups, withTimes: true, cancellation)
            : new Dictionary<string, GroupLag>();
        var described = await clusterClient.Admin.DescribeGroupsAsync(
            groups.Where(group => group.State != "Empty").Select(group => group.Id), cancellation: cancellation);
        var groupLags = lags.Values.Select(lag => times.GetValueOrDefault(lag.Group, lag))
            .OrderBy(lag => lag.Group, StringComparer.Ordinal);
        return new Snapshot(
            await oldest, await newest, [.. groupLags], groups.ToDictionary(group => group.Id, CountMembers));

        int CountMembers(GroupListing group) => described.Values.GetValueOrDefault(group.Id)?.Members.Count ?? 0;
    }

    private static async Task<IReadOnlyDictionary<TopicPartition, long>> ListOffsetsAsync(
        MilenaClient clusterClient,
        IReadOnlyCollection<TopicPartition> partitions,
        OffsetSpec spec,
        CancellationToken cancellation)
    {
        var found = await clusterClient.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => spec), cancellation: cancellation);
        return found.Values.Where(pair => pair.Value.Offset is not null)
            .ToDictionary(pair => pair.Key, pair => pair.Value.Offset!.Value);
    }
}
