namespace Milena.Operations.Backup;

/// <summary>What a run keeps of a topic's earlier copies.</summary>
/// <param name="Partitions">The copies that the run extends.</param>
/// <param name="CopyNumber">Keeps the names of new files apart from those of other copies of the topic.</param>
internal sealed record TopicBaseline(IReadOnlyList<BackupPartition> Partitions, int Generation, int CopyNumber)
{
    /// <summary>Why the run begins a new generation; null if it does not.</summary>
    public string? Conflict { get; private init; }

    /// <param name="generations">The saved generations of the topic.</param>
    /// <param name="conflict">Why the topic does not continue the newest one; null if it does.</param>
    public static TopicBaseline Choose(
        SourceTopic topic, BackupMoment moment, IEnumerable<BackupTopic> generations, string? conflict)
    {
        if (generations.OrderBy(saved => saved.Generation).ToArray() is not [.. var earlier, var newest])
        {
            return new TopicBaseline([], Generation: 1, CopyNumber: 0);
        }

        var copyNumber = Math.Max(FindLastCopyNumber([newest]), FindLastCopyNumber(earlier) + 1);
        if (conflict is not null)
        {
            return new TopicBaseline([], newest.Generation + 1, copyNumber + 1) { Conflict = conflict };
        }

        if (topic.MayHaveRemovedTombstones(newest.Time))
        {
            var withoutRecords = newest.Partitions.Select(
                (partition, number) => RemoveRecords(partition, moment.Starts[topic.Partitions[number]]));
            return new TopicBaseline([.. withoutRecords], newest.Generation, copyNumber + 1);
        }

        return new TopicBaseline(newest.Partitions, newest.Generation, copyNumber);
    }

    private static BackupPartition RemoveRecords(BackupPartition partition, long start) =>
        partition with { End = start, Files = [], CompleteFrom = start, LastRecord = null };

    /// <returns>-1 if the topics have no files.</returns>
    private static int FindLastCopyNumber(IEnumerable<BackupTopic> topics) =>
        topics.SelectMany(topic => topic.Partitions)
            .SelectMany(partition => partition.Files)
            .Select(file => file.Copy)
            .DefaultIfEmpty(-1)
            .Max();
}
