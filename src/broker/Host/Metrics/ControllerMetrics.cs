using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Metadata.Releases;
using Milena.Metrics;

namespace Milena.Host.Metrics;

/// <summary>
/// Metrics of the controller and the metadata quorum. Every node reports the same cluster, so only the count of active
/// controllers should be summed over nodes.
/// </summary>
internal sealed class ControllerMetrics(MetadataStore metadata, ReplicatedMetadataLog quorum, PartitionChanges changes)
    : IMetricsSource
{
    public void Write(MetricsText text)
    {
        var image = metadata.Current;
        var status = quorum.Status;
        WriteControllerMetrics(text, image, status);
        WriteQuorumMetrics(text, status);
    }

    private void WriteControllerMetrics(MetricsText text, MetadataImage image, QuorumStatus status)
    {
        var partitions = image.TopicsByName.Values.SelectMany(topic => topic.Partitions).ToList();
        text.Gauge(
            "kafka_controller_kafkacontroller_activecontrollercount", "1 on the node that decides for the cluster.")
            .Add(status.Role == QuorumRole.Leader ? 1 : 0);
        text.Gauge("kafka_controller_kafkacontroller_globaltopiccount", "Topics of the cluster.")
            .Add(image.TopicsByName.Count);
        text.Gauge("kafka_controller_kafkacontroller_globalpartitioncount", "Partitions of the cluster.")
            .Add(partitions.Count);
        text.Gauge("kafka_controller_kafkacontroller_offlinepartitionscount", "Partitions without a leader.")
            .Add(partitions.Count(partition => partition.Leader == PartitionRegistration.NoLeader));
        text.Gauge(
            "kafka_controller_kafkacontroller_preferredreplicaimbalancecount",
            "Partitions that are not led by their first replica.")
            .Add(partitions.Count(partition => partition.Leader != partition.Replicas[0]));
        text.Gauge("kafka_controller_kafkacontroller_activebrokercount", "Brokers that serve clients.")
            .Add(image.Brokers.Values.Count(broker => !broker.Fenced));
        text.Gauge(
            "kafka_controller_kafkacontroller_fencedbrokercount",
            "Brokers that are registered and do not serve clients.")
            .Add(image.Brokers.Values.Count(broker => broker.Fenced));
        text.Counter(
            "kafka_controller_controllerstats_uncleanleaderelections_total",
            "Leaders that were elected although they lacked records.")
            .Add(changes.UncleanElections);
        text.Gauge(
            "milena_release_level", "The level of milena.version: at N, no broker before release 0.N.0 can join.")
            .Add(ReleaseFeatures.GetClusterLevel(image));
    }

    private void WriteQuorumMetrics(MetricsText text, QuorumStatus status)
    {
        text.Gauge(
            "kafka_server_raftmetrics_current_leader", "The node that leads the metadata quorum; -1 while none does.")
            .Add(status.LeaderId ?? -1);
        text.Gauge("kafka_server_raftmetrics_current_epoch", "The epoch of the metadata quorum.").Add(status.Epoch);
        text.Gauge("kafka_server_raftmetrics_high_watermark", "What the metadata quorum has committed.")
            .Add(status.HighWatermark);
        text.Gauge("kafka_server_raftmetrics_log_end_offset", "The end of this node's metadata log.")
            .Add(status.EndOffset);
        var commits = quorum.CommitTimes.Read();
        text.Gauge(
            "kafka_server_raftmetrics_commit_latency_avg",
            "Mean milliseconds that this node, as the leader, has lately needed for a commit.")
            .Add(commits.Mean.TotalMilliseconds);
        text.Gauge(
            "kafka_server_raftmetrics_commit_latency_max",
            "Most milliseconds that this node, as the leader, has lately needed for a commit.")
            .Add(commits.Quantile(1).TotalMilliseconds);
    }
}
