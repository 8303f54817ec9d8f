using Milena.Metadata.Image;
using Milena.Metrics;
using Milena.Replication;

namespace Milena.Host.Metrics;

/// <summary>Metrics of this broker's replicas, their logs and their disks.</summary>
internal sealed class ReplicaMetrics(ReplicaHost replicas, MetadataStore metadata, PartitionChanges changes)
    : IMetricsSource
{
    private readonly record struct LedPartition(int IsrSize, int ReplicaCount, int MinIsr);

    public void Write(MetricsText text)
    {
        var image = metadata.Current;
        var localReplicas = replicas.Directory.All.ToList();
        var ledPartitions = FindLedPartitions(image, localReplicas);
        text.Gauge("kafka_server_replicamanager_partitioncount", "Replicas on this broker.").Add(localReplicas.Count);
        text.Gauge("kafka_server_replicamanager_leadercount", "Partitions that this broker leads.")
            .Add(ledPartitions.Count);
        text.Gauge("kafka_server_replicamanager_offlinereplicacount", "Replicas whose log directory has failed.")
            .Add(localReplicas.Count(replica => replica.Leadership.IsOffline));
        text.Gauge(
            "kafka_server_replicamanager_underreplicatedpartitions",
            "Partitions led here that lack an in-sync replica.")
            .Add(ledPartitions.Count(partition => partition.IsrSize < partition.ReplicaCount));
        text.Gauge(
            "kafka_server_replicamanager_underminisrpartitioncount",
            "Partitions led here that refuse records, because too few replicas are in sync.")
            .Add(ledPartitions.Count(partition => partition.IsrSize < partition.MinIsr));
        text.Gauge(
            "kafka_server_replicamanager_atminisrpartitioncount",
            "Partitions led here that would refuse them if one more replica fell behind.")
            .Add(ledPartitions.Count(partition => partition.IsrSize == partition.MinIsr));
        text.Counter(
            "kafka_server_replicamanager_isrshrinks_total", "How often partitions led here have lost in-sync replicas.")
            .Add(changes.Shrinks);
        text.Counter(
            "kafka_server_replicamanager_isrexpands_total",
            "How often partitions led here have won in-sync replicas.").Add(changes.Expands);

        var reportedReplicas = localReplicas
            .OrderBy(replica => replica.TopicPartition.Topic, StringComparer.Ordinal)
            .ThenBy(replica => replica.TopicPartition.Partition)
            .Take(MetricsPage.MaxPartitions);
        WriteLogMetrics(text, [.. reportedReplicas]);
        text.Gauge(
            "milena_metrics_partitions_left_out",
            "Replicas on this broker without metrics of their own: they are too many.")
            .Add(Math.Max(0, localReplicas.Count - MetricsPage.MaxPartitions));
        WriteDiskMetrics(text);
        WriteRepairMetrics(text, localReplicas);
    }

    private List<LedPartition> FindLedPartitions(MetadataImage image, List<Replica> localReplicas)
    {
        var partitions = new List<LedPartition>();
        foreach (var replica in localReplicas.Where(replica => replica.Leadership.IsLeader))
        {
            if (image.FindTopic(replica.Id.TopicId)?.Find(replica.TopicPartition.Partition) is { } registration)
            {
                var minIsr = replicas.MinInSyncReplicasOf(replica.TopicPartition);
                partitions.Add(new LedPartition(registration.Isr.Length, registration.Replicas.Length, minIsr));
            }
        }

        return partitions;
    }

    private static void WriteLogMetrics(MetricsText text, IReadOnlyList<Replica> replicas)
    {
        WriteGaugePerReplica("kafka_log_log_size", "Bytes of a partition's log.", replica => replica.Log.SizeInBytes);
        WriteGaugePerReplica(
            "kafka_log_log_logstartoffset",
            "The first offset of a partition's log.",
            replica => replica.Log.LogStartOffset);
        WriteGaugePerReplica(
            "kafka_log_log_logendoffset",
            "The offset after the last of a partition's log.",
            replica => replica.Log.LogEndOffset);

        void WriteGaugePerReplica(string name, string help, Func<Replica, long> getValue)
        {
            text.Gauge(name, help);
            foreach (var replica in replicas)
            {
                text.Add(
                    getValue(replica),
                    ("topic", replica.TopicPartition.Topic),
                    ("partition", $"{replica.TopicPartition.Partition}"));
            }
        }
    }

    private void WriteRepairMetrics(MetricsText text, List<Replica> localReplicas)
    {
        var repairs = replicas.Repairs;
        text.Gauge("milena_log_damaged_replicas", "Replicas on this broker that wait for a repair.")
            .Add(localReplicas.Count(
                replica => replica.Log.Repair.IsNeeded
                    || replica.Log.Completeness.ExpectedEndOffset > replica.Log.LogEndOffset));
        text.Counter("milena_log_repaired_segments_total", "Damaged segments that this broker has replaced.")
            .Add(repairs.Repaired);
        text.Counter("milena_log_scrub_passes_total", "How often the background check has read all logs.")
            .Add(repairs.Scrubber.Passes);
    }

    private void WriteDiskMetrics(MetricsText text)
    {
        var directories = replicas.LogDirectories;
        text.Gauge("kafka_log_logmanager_offlinelogdirectorycount", "Log directories that have failed.")
            .Add(directories.Offline.Count);
        var disks = directories.All.Where(directory => !directories.IsOffline(directory.FullPath))
            .Select(directory => (directory.FullPath, Disk: new DriveInfo(directory.FullPath)))
            .ToList();
        text.Gauge("milena_log_directory_free_bytes", "Free space on the disk of a log directory.");
        disks.ForEach(disk => text.Add(disk.Disk.AvailableFreeSpace, ("directory", disk.FullPath)));
        text.Gauge("milena_log_directory_size_bytes", "Size of the disk of a log directory.");
        disks.ForEach(disk => text.Add(disk.Disk.TotalSize, ("directory", disk.FullPath)));
        var fullDirectories = replicas.DiskSpace.Shortages.Select(shortage => shortage.Directory).ToHashSet();
        text.Gauge(
            "milena_log_directory_refuses_records",
            "1 while clients cannot write to a log directory, because its disk has less free than milena.disk.reserve.bytes keeps.");
        disks.ForEach(disk => text.Add(fullDirectories.Contains(disk.FullPath) ? 1 : 0, ("directory", disk.FullPath)));
    }
}
