using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Positions;

/// <summary>
/// Finds the partitions that may lack records which compaction at the source has replaced by later ones.
/// </summary>
internal static class CompactionGaps
{
    /// <returns>
    /// For each such partition, an end offset that it must reach before its records count as arrived.
    /// </returns>
    /// <param name="arrived">Read before this call, so that the leaders' reports cover all of it.</param>
    public static async Task<Dictionary<TopicPartition, long>> FindAsync(
        MirrorContext context, IReadOnlyDictionary<TopicPartition, LogEnds> arrived, CancellationToken cancellation)
    {
        var following = context.Topics.Where(topic => topic.State < MirrorState.Switched)
            .Select(topic => topic.Name)
            .ToHashSet();
        var partitions = arrived.Keys.Where(
            partition => following.Contains(partition.Topic) && arrived[partition].End > 0).ToList();
        if (partitions.Count == 0)
        {
            return [];
        }

        var reports = (
            from topic in (await context.Own.Admin.DescribeMirrorsAsync(context.Name, cancellation))[0].Topics
            from report in topic.Partitions
            select (new TopicPartition(topic.Name, report.Partition), report)).ToDictionary();
        var withGaps = partitions.Where(
            partition => reports.GetValueOrDefault(partition)?.Notice == MirrorNotices.Compacted);

        // A leader knows only the gaps that it has copied itself. Those of earlier leaders are harmless once it has
        // caught up.
        var unconfirmed = partitions.FindAll(partition => reports.GetValueOrDefault(partition)?.CaughtUpAgo is null);
        var uncompacted = await FindUncompactedAsync(context.Own.Admin, unconfirmed, cancellation);

        // Without the source's end, wait for just one more record: a report that is late once must not hold positions
        // back for good.
        return withGaps.Union(unconfirmed.Where(partition => !uncompacted.Contains(partition.Topic))).ToDictionary(
            partition => partition,
            partition => reports.GetValueOrDefault(partition)?.SourceEndOffset ?? (arrived[partition].End + 1));
    }

    private static async Task<HashSet<string>> FindUncompactedAsync(
        AdminClient admin, List<TopicPartition> partitions, CancellationToken cancellation)
    {
        var topics = partitions.Select(partition => ConfigResource.Topic(partition.Topic)).Distinct();
        var settings = await admin.DescribeConfigsAsync(topics, cancellation: cancellation);
        return
        [
            .. settings.Values.Where(topic => topic.Value["cleanup.policy"].Value == "delete")
                .Select(topic => topic.Key.Name),
        ];
    }
}
