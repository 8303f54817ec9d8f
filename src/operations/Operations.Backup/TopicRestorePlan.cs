using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>How one topic is restored.</summary>
/// <param name="Existing">Null if the cluster does not have the topic yet.</param>
internal sealed record TopicRestorePlan(BackupTopic Saved, ExistingTopic? Existing)
{
    public string Name => Saved.Name;

    /// <summary>The topic with its final settings; null for an existing topic that keeps its own.</summary>
    public NewTopic? Definition { get; init; }

    /// <summary>Whether the topic has a key index, both in the backup and in the cluster.</summary>
    public bool IsIndexed { get; init; }

    /// <summary>Counts during the restore of an indexed topic, whose keys the brokers do not check.</summary>
    public MisplacedKeys MisplacedKeys { get; } = new(Saved);

    public bool KeepsOffsets { get; init; }

    /// <summary>Whether the topic has the role <see cref="SiteRole.Restoring"/> until it is complete.</summary>
    public bool IsMarked { get; init; }

    /// <summary>Whether the topic's records are the first ones of the backup, from an interrupted restore.</summary>
    public bool IsResumed { get; init; }

    /// <summary>Whether the records get new offsets in a topic that no restore has created.</summary>
    public bool IsAppended => Existing is not null && !KeepsOffsets && !IsResumed;

    /// <summary>Where an interrupted restore began to append, from its <see cref="AppendMarks"/>.</summary>
    public Dictionary<TopicPartition, long> AppendStarts { get; init; } = [];

    /// <summary>Whether the records below the source's log start offsets are left out.</summary>
    public bool OmitsDeleted { get; init; }

    /// <summary>The saved history with a fork at the backup's end, since later offsets are used again.</summary>
    public static LogHistory ForkHistory(BackupTopic saved, DateTimeOffset time)
    {
        var history = saved.History;
        return history with { Forks = history.Forks.Add(time, saved.Partitions.Select(partition => partition.End)) };
    }

    /// <summary>
    /// Returns the log start offset to restore. With a key index, a key without records has the version
    /// <c>log start offset - 1</c>.
    /// </summary>
    public long GetLogStartOffset(BackupPartition partition)
    {
        var firstSaved = partition.Files.Count > 0 ? partition.Files[0].First : partition.End;
        var start = partition.Start ?? firstSaved;
        return OmitsDeleted ? start : Math.Min(start, firstSaved);
    }
}
