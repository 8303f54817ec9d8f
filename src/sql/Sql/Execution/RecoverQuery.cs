namespace Milena.Sql.Execution;

/// <summary>
/// One step in the recovery of a query whose state does not fit its topics. Every node may write it: only the first
/// copy has an effect. It never pauses or resumes the query.
/// </summary>
/// <param name="Group">The <see cref="Plan.Group"/> that the step was decided for.</param>
internal sealed record RecoverQuery(string Id, string Group, RecoveryStep Step) : Change
{
    /// <summary>The marks that replace those of the same topics in <see cref="Plan.Logs"/>.</summary>
    public IReadOnlyDictionary<string, LogMark> Logs { get; init; } = new Dictionary<string, LogMark>();

    /// <summary>The group in which <see cref="RecoveryStep.Rebuild"/> computes the new state.</summary>
    public string? NewGroup { get; init; }

    /// <inheritdoc cref="Plan.AlwaysRepartitions"/>
    public bool AlwaysRepartitions { get; init; }

    public bool BeginsRebuild => Step is RecoveryStep.Rebuild or RecoveryStep.Upgrade;

    public bool AppliesTo(Plan query)
    {
        var isNextStep = Step switch
        {
            RecoveryStep.Cleared => query.Rebuild is { IsCleared: false },
            RecoveryStep.CaughtUp => query.Rebuild is { IsCleared: true },
            _ => true,
        };
        return query.Id == Id && query.Group == Group && isNextStep;
    }

    /// <summary>Returns the query after this step, still with its old topology.</summary>
    public Plan ApplyTo(Plan query)
    {
        var marked = AddMarksTo(query);
        return Step switch
        {
            RecoveryStep.Rebuild or RecoveryStep.Upgrade => marked with
            {
                Outdated = Step == RecoveryStep.Upgrade ? null : query.Outdated,
                Group = NewGroup!,
                Begins = query.Begins ?? new Dictionary<string, TopicStart>(),
                // A rebuild that has not cleared yet has never run, so the query before it may still be writing.
                Rebuild = query.Rebuild is { IsCleared: false } ? query.Rebuild : new Rebuild(query),
                AlwaysRepartitions = query.AlwaysRepartitions || AlwaysRepartitions,
                View = query.View is { } view ? view with { Partitions = CountPartitions(view) } : null,
            },
            RecoveryStep.Cleared => marked with { Rebuild = query.Rebuild! with { IsCleared = true } },
            RecoveryStep.CaughtUp => marked with { Rebuild = null },
            _ => marked with
            {
                AcceptedAt = WrittenAt,
                Outdated = query.Outdated is { CanKeepState: true } ? null : query.Outdated,
            },
        };
    }

    public Plan AddMarksTo(Plan query) =>
        query with { Logs = Logs.UnionBy(query.Logs ?? Logs, mark => mark.Key).ToDictionary() };

    private Dictionary<string, int> CountPartitions(SavedView view) =>
        view.Partitions.ToDictionary(
            topic => topic.Key, topic => Logs.GetValueOrDefault(topic.Key)?.Starts.Count ?? topic.Value);
}

/// <remarks>The names are stored in the command topic.</remarks>
internal enum RecoveryStep
{
    /// <summary>Gives up the state and the offsets.</summary>
    Rebuild,

    /// <summary>The old results are deleted, so the query may write new ones.</summary>
    Cleared,

    /// <summary>The new results are complete.</summary>
    CaughtUp,

    /// <summary>A user accepts the state as it is.</summary>
    KeepState,

    /// <summary>As <see cref="Rebuild"/>, and ends <see cref="Plan.Outdated"/>.</summary>
    Upgrade,
}

/// <summary>Why a query must not continue with its stored state and results.</summary>
/// <param name="Reason">A clause about the query, for the user.</param>
/// <param name="CanKeepState">Whether the query can read that state, so that a user may accept it.</param>
internal sealed record OutdatedState(string Reason, bool CanKeepState);

/// <summary>A rebuild that is under way.</summary>
/// <param name="Previous">The query as it ran before. It must have stopped before its results are deleted.</param>
internal sealed record Rebuild(Plan Previous, bool IsCleared = false);

/// <summary>The part of a log to which a query's state belongs. It is stored in the command topic.</summary>
/// <param name="TopicId">Empty if it is unknown.</param>
/// <param name="Version">The text of a <see cref="Model.LogVersion"/>; null if only the topic id is known.</param>
/// <param name="Starts">For each partition, the first offset that the query has read or written.</param>
/// <param name="IsIncomplete">Whether the state also holds records that the log no longer has.</param>
/// <param name="IsRewritten">Whether a rebuild has emptied the stream, and writes its rows again.</param>
internal sealed record LogMark(
    Guid TopicId, string? Version, IReadOnlyList<long> Starts, bool IsIncomplete = false, bool IsRewritten = false)
{
    /// <summary>The mark of a topic about which nothing was saved, such as an internal topic.</summary>
    public static LogMark Unknown { get; } = new(Guid.Empty, Version: null, Starts: []);

    /// <summary>Whether the present rebuild overwrites the table's rows without deleting them first.</summary>
    public bool KeepsRows { get; init; }

    /// <summary>With <see cref="KeepsRows"/>, the offset of each partition at which the new results begin.</summary>
    public IReadOnlyList<long>? RebuildStarts { get; init; }

    /// <summary>How many rows the last rebuild has not overwritten, until a user decides about them.</summary>
    public long LeftoverRows { get; init; }
}
