using Milena.Model;

namespace Milena.Operations.Backup.Migrations;

/// <summary>
/// Completes the manifests of releases up to 0.4.0, and the entries that later runs have taken over from them.
/// </summary>
/// <remarks>The formats 1 and 2 have a subset of the present format's fields.</remarks>
internal static class OldManifests
{
    public const int FirstFormat = 1;

    public static BackupManifest Upgrade(BackupManifest manifest) => manifest with
    {
        Topics = [.. manifest.Topics.Select(Upgrade)],
        EarlierTopics = [.. manifest.EarlierTopics.Select(Upgrade)],
    };

    /// <summary>
    /// The history that a topic had when it was saved. An entry without one gets the topic's forks up to that time.
    /// </summary>
    public static LogHistory GetSavedHistory(BackupTopic saved, LogHistory current)
    {
        if (saved.HiddenSettings is not null)
        {
            return saved.History;
        }

        var earlierForks = current.Forks.All.Where(fork => fork.Id <= saved.Time.ToUnixTimeSeconds());
        return current with { Forks = TopicForks.Of(earlierForks) };
    }

    /// <summary>Such an entry shows only that every offset from the log's start on was read.</summary>
    private static BackupTopic Upgrade(BackupTopic topic) => topic with
    {
        Partitions =
        [
            .. topic.Partitions.Select(
                partition => partition with { CompleteFrom = partition.CompleteFrom ?? partition.Start }),
        ],
    };
}
