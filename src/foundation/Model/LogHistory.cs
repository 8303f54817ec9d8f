namespace Milena.Model;

/// <summary>
/// Which log a topic holds, and where that log has forked. It tells every holder of a stored offset whether the offset
/// still names the same record after a restore, a forced cutover, or a topic that was created again.
/// </summary>
/// <param name="TopicId">Empty if the cluster has no topic ids.</param>
/// <param name="LogId">The topic id, unless <see cref="IdSetting"/> names the log that the topic continues.</param>
/// <param name="Forks">The forks of that log.</param>
internal sealed record LogHistory(Guid TopicId, Guid LogId, TopicForks Forks)
{
    /// <summary>The topic setting that shows and sets the log of a copy with the original's offsets.</summary>
    public const string IdSetting = "milena.log.id";

    /// <summary>The topic setting that a restore sets to true if its backup lacks records between others.</summary>
    public const string IncompleteSetting = "milena.log.incomplete";

    /// <summary>The version for all partitions. Prefer <see cref="GetVersion"/> beside a single offset.</summary>
    public LogVersion Version => new(LogId, Forks.All.IsEmpty ? 0 : Forks.All[^1].Id);

    /// <summary>Creates the history from a topic's two settings, which are null or empty if unset.</summary>
    /// <exception cref="FormatException">A value is invalid.</exception>
    public static LogHistory Parse(Guid topicId, string? logId, string? forks)
    {
        var id = topicId;
        if (!string.IsNullOrEmpty(logId) && !Uuid.TryParse(logId, out id))
        {
            throw new FormatException($"'{logId}' is no value of {IdSetting}.");
        }

        return new LogHistory(topicId, id, TopicForks.Parse(forks));
    }

    /// <summary>The version to store beside an offset of the partition.</summary>
    public LogVersion GetVersion(int partition) =>
        Version with { UnforkedEndOffset = FindLowestForkStart(partition, afterForkId: 0) ?? 0 };

    /// <summary>Whether the topic holds that log. Without ids there is no evidence against it.</summary>
    /// <remarks>The topic id counts too, because a mirrored topic may get its log id after it has been read.</remarks>
    public bool Continues(Guid logId) =>
        logId == LogId || logId == TopicId || logId == Guid.Empty || LogId == Guid.Empty;

    /// <summary>Finds the offset from which the partition may hold other records than the known version did.</summary>
    /// <returns>Null if nothing differs, the start of a fork, or 0 for another log.</returns>
    public long? FindDivergence(int partition, LogVersion known)
    {
        if (!Continues(known.LogId))
        {
            return 0;
        }

        if (known.ForkId == 0 || Forks.All.Any(fork => fork.Id == known.ForkId))
        {
            return FindLowestForkStart(partition, known.ForkId);
        }

        // The known version is from another branch. The two share at least what precedes all forks of both.
        return Math.Min(known.UnforkedEndOffset, FindLowestForkStart(partition, afterForkId: 0) ?? long.MaxValue);
    }

    /// <summary>As <see cref="FindDivergence"/>, for a position that was stored without a version.</summary>
    /// <param name="partition">The partition of the position.</param>
    /// <param name="isBeyondEnd">Whether the position lies past the log end offset.</param>
    /// <param name="storedAt">When the position was stored, if that is known.</param>
    public long? InferDivergence(int partition, bool isBeyondEnd, DateTimeOffset? storedAt = null)
    {
        var laterForkStart = storedAt is { } time ? FindLowestForkStart(partition, time.ToUnixTimeSeconds()) : null;
        if (laterForkStart is not null || !isBeyondEnd)
        {
            return laterForkStart;
        }

        return Forks.All.IsEmpty ? 0 : Forks.All[^1].GetStartOffset(partition);
    }

    /// <summary>The topic settings that make a copy with the same offsets continue this log.</summary>
    public Dictionary<string, string> ToSettings()
    {
        var settings = new Dictionary<string, string>();
        if (LogId != Guid.Empty)
        {
            settings[IdSetting] = Uuid.ToText(LogId);
        }

        if (!Forks.All.IsEmpty)
        {
            settings[TopicForks.Setting] = Forks.ToSetting();
        }

        return settings;
    }

    private long? FindLowestForkStart(int partition, long afterForkId) =>
        Forks.All.Where(fork => fork.Id > afterForkId).Min(fork => (long?)fork.GetStartOffset(partition));
}
