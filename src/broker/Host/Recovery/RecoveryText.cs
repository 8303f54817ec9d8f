using System.Globalization;
using Milena.Host.Configuration;
using Milena.Metadata.Quorum;
using Milena.Model;

namespace Milena.Host.Recovery;

/// <summary>Tells the operator what a recovery keeps, and what it may lose.</summary>
internal static class RecoveryText
{
    public static IEnumerable<string> Describe(RecoveryPlan plan) =>
    [
        $"cluster     {plan.Source.ClusterId}",
        $"survivors   {FormatIds(plan.Survivors.Select(survivor => survivor.NodeId))}",
        $"lost nodes  {FormatIds(plan.LostNodeIds)}",
        $"new voters  {string.Join(", ", plan.Voters.All.Select(FormatVoter))}",
        "",
        .. DescribeMetadata(plan),
        "",
        .. DescribePartitions(plan),
        .. DescribeTieredTopics(plan),
        .. DescribeLostNodes(plan),
    ];

    private static IEnumerable<string> DescribeMetadata(RecoveryPlan plan)
    {
        var metadata = plan.Source.Metadata;
        if (metadata.End.EndOffset == 0)
        {
            yield return "No metadata survives. All settings, users and ACLs are lost.";
            yield break;
        }

        var endOffset = metadata.End.EndOffset;
        var time = DateTimeOffset.FromUnixTimeMilliseconds(metadata.TimestampMs)
            .ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
        yield return $"Node {plan.Source.NodeId} has the metadata up to offset {endOffset - 1}, of {time} UTC.";
        yield return "Any later change of topics, settings, users and ACLs is lost.";
        var acknowledged = plan.Survivors.Select(survivor => survivor.Metadata.AcknowledgedEnd)
            .MaxBy(end => (end.Epoch, end.EndOffset))
            .EndOffset;
        if (acknowledged > endOffset)
        {
            yield return $"The offsets {endOffset} to {acknowledged - 1} were written, and cannot be read.";
        }
    }

    private static IEnumerable<string> DescribePartitions(RecoveryPlan plan)
    {
        var byOutcome = plan.Partitions.ToLookup(partition => partition.Outcome, partition => partition.Partition);
        var unlisted = plan.Partitions
            .Where(partition => plan.SourceImage.FindTopic(partition.Record.TopicId) is null)
            .Select(partition => partition.Partition);
        var strays = plan.Survivors.SelectMany(survivor => survivor.Logs)
            .Where(log => plan.Image.FindTopic(log.Topic) is not { } topic || !log.BelongsTo(topic))
            .Select(log => new TopicPartition(log.Topic, log.Partition));
        return
        [
            $"Partitions with a replica that was in sync: {byOutcome[PartitionOutcome.InSync].Count()}",
            .. ListPartitions("Partitions whose replicas may lack records", byOutcome[PartitionOutcome.OutOfSync]),
            .. ListPartitions("Partitions without a replica, which start empty", byOutcome[PartitionOutcome.Empty]),
            .. ListIfAny("Partitions of topics whose settings are lost, which keep all records", [.. unlisted]),
            .. ListIfAny("Logs of deleted topics, which are renamed to *-stray", [.. strays.Distinct()]),
        ];
    }

    private static IEnumerable<string> DescribeTieredTopics(RecoveryPlan plan)
    {
        foreach (var topic in plan.TieredTopics.Where(topic => plan.SourceImage.FindTopic(topic.Id) is null))
        {
            yield return plan.Image.FindTopic(topic.Id) is null
                ? $"The tiered topic {topic.Name} ({topic.Id:N}) is not adopted, because another topic has its name."
                : $"The tiered topic {topic.Name} is adopted. Its partitions continue after their tiered records.";
        }
    }

    private static IEnumerable<string> DescribeLostNodes(RecoveryPlan plan)
    {
        if (plan.LostNodeIds.Count == 0)
        {
            yield break;
        }

        yield return "";
        yield return "The lost nodes can never return with their disks. "
            + "If one of the disks survives, use --export there.";
        yield return plan.ForgetsLostNodes
            ? "They are unregistered, and their partitions continue with fewer replicas."
            : "Start them with empty disks and their ids. "
                + "Until then, partitions below min.insync.replicas take no records.";
    }

    private static IEnumerable<string> ListIfAny(string title, List<TopicPartition> partitions) =>
        partitions.Count > 0 ? ListPartitions(title, partitions) : [];

    private static IEnumerable<string> ListPartitions(string title, IEnumerable<TopicPartition> partitions)
    {
        var all = partitions.ToList();
        var topics = all.GroupBy(partition => partition.Topic, partition => partition.Partition);
        return [$"{title}: {all.Count}", .. topics.Select(topic => $"  {topic.Key}: {FormatIds(topic.Order())}")];
    }

    private static string FormatIds(IEnumerable<int> ids) =>
        string.Join(", ", ids.Select(id => id.ToString(CultureInfo.InvariantCulture)).DefaultIfEmpty("none"));

    private static string FormatVoter(Voter voter) =>
        $"{voter.Key.Id} at {new HostPort(voter.Peer.Host, voter.Peer.Port)}";
}
