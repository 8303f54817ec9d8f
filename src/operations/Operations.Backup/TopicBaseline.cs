namespace Milena.Operations.Backup;

/// <summary>What a run keeps of a topic's earlier copies.</summary>
/// <param name="Partitions">The copies that the run extends.</param>
/// <param name="CopyNumber">Keeps the names of new files apart from those of other copies of the topic.</param>
internal sealed record TopicBaseline(IReadOnlyList<BackupPartition> Partitions, int Generation, int CopyNumber)
{
    /// <summary>Why the run begins a new generation; null if it does not.</summary>
    public string? Conflict { get; private init; }

    /// <param name="generations">The saved generations of the topic.</param>
    public static TopicBaseline Choose(SourceTopic topic, BackupMoment moment, IEnumerable<BackupTopic> generations)
    {
        if (generations.OrderBy(saved => saved.Generation).ToArray() is not [.. var earlier, var newest])
        {
            return new TopicBaseline([], Generation: 1, CopyNumber: 0);
        }

        var copyNumber = Math.Max(FindLastCopyNumber([newest]), FindLastCopyNumber(earlier) + 1);
        if (FindConflict(newest, topic, moment) is { } conflict)
        {
            return new TopicBaseline([], newest.Generation + 1, copyNumber + 1) { Conflict = conflict };
        }

        if (topic.MayHaveRemovedTombstones(newest.Time))
        {
            var withoutRecords = newest.Partitions.Select(
                (partition, number) => partition with { End = moment.Starts[topic.Partitions[number]], Files = [] });
            return new TopicBaseline([.. withoutRecords], newest.Generation, copyNumber + 1);
        }

        return new TopicBaseline(newest.Partitions, newest.Generation, copyNumber);
    }

    /// <returns>Why the topic does not continue its saved copy; null if it does.</returns>
    public static string? FindConflict(BackupTopic saved, SourceTopic topic, BackupMoment moment)
    {
        if (saved.Id != topic.Entry.Id || saved.Partitions.Count > topic.Partitions.Count)
        {
            return "was deleted and created again";
        }

        var history = topic.Entry.History;
        var savedHistory = saved.History;
        foreach (var (number, partition) in saved.Partitions.Index())
        {
            var divergence = saved.HiddenSettings is null
                ? history.InferDivergence(number, isBeyondEnd: false, saved.Time)
                : history.FindDivergence(number, savedHistory.GetVersion(number));
            if (divergence < partition.End || moment.Ends[topic.Partitions[number]] < partition.End)
            {
                return $"has lost records of its partition {number} that the backup holds";
            }
        }

        return null;
    }

    /// <returns>-1 if the topics have no files.</returns>
    private static int FindLastCopyNumber(IEnumerable<BackupTopic> topics) =>
        topics.SelectMany(topic => topic.Partitions)
            .SelectMany(partition => partition.Files)
            .Select(file => file.Copy)
            .DefaultIfEmpty(-1)
            .Max();
}
