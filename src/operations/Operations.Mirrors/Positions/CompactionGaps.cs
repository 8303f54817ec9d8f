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
    /// <param name="arrived">
    /// The local end offsets, read before this call so that the leaders' reports are newer.
    /// </param>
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

        // A leader reports only the compacted ranges that it saw itself. Ranges seen by earlier leaders stop mattering
        // once the current leader has caught up with the source. This holds for every topic, because its
        // cleanup.policy may have been another one meanwhile.
        var unconfirmed = partitions.FindAll(partition => reports.GetValueOrDefault(partition)?.CaughtUpAgo is null);

        // If the source's end offset is unknown, wait for only one more record, so that a single late report does not
        // block the positions forever.
        return withGaps.Union(unconfirmed).ToDictionary(
            partition => partition,
            partition => reports.GetValueOrDefault(partition)?.SourceEndOffset ?? (arrived[partition].End + 1));
    }
}
