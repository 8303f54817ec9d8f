using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// The effect of a statement on the catalog, with everything that was inferred for it. Applied by
/// <see cref="ChangeApplier"/>.
/// </summary>
internal closed record Change
{
    /// <summary>When the statement was written to the command topic; null if it was not read from there.</summary>
    public DateTimeOffset? WrittenAt { get; init; }

    /// <summary>The new <see cref="Plan.Owner"/> of the query that the statement starts; null for none.</summary>
    public string? Owner { get; init; }
}

/// <summary>CREATE STREAM or TABLE with columns.</summary>
internal sealed record AddSource(Source Source, bool OrReplace) : Change
{
    /// <summary>What the statement's user must know about the topic, one line for each fact. It is not saved.</summary>
    public string? Warning { get; init; }
}

/// <summary>CREATE … AS SELECT and INSERT INTO.</summary>
/// <param name="Id">Null to derive the id from the statement's number.</param>
/// <param name="Sink">The stream or table that the query writes to.</param>
/// <param name="CreatesSink">Whether the sink is created together with the query.</param>
/// <param name="Settings">The settings that the query runs with.</param>
internal sealed record AddQuery(
    string? Id, Query Query, Source Sink, bool CreatesSink, bool OrReplace, SqlSettings Settings) : Change
{
    /// <summary>The query's id. If the statement gives none, it is derived from the statement's number.</summary>
    public string IdAt(long number)
    {
        if (Id is not null)
        {
            return Id;
        }

        if (!CreatesSink)
        {
            return $"INSERTQUERY_{number}";
        }

        var prefix = Sink.IsTable ? "CTAS" : "CSAS";
        return $"{prefix}_{StagedNames.GetFinalName(Sink.Name)}_{number}";
    }

    /// <summary>The names of the streams and tables that the query reads.</summary>
    public IReadOnlyList<string> SourceNames =>
        View?.Sources ?? [Query.From.Name, .. Query.Joins.Select(join => join.Source.Name)];

    /// <summary>
    /// The start offsets by topic; other topics are read from the beginning. Null if the settings decide at the time
    /// when the query starts.
    /// </summary>
    public IReadOnlyDictionary<string, TopicStart>? Begins { get; init; }

    /// <summary>The logs to which the query's state belongs, by topic. Null if they were not saved.</summary>
    public IReadOnlyDictionary<string, LogMark>? Logs { get; init; }

    /// <summary>
    /// The columns of the streams and tables that the query was planned for, by source name. Null if they were not
    /// saved.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Expected { get; init; }

    /// <summary>
    /// Whether a stream-table join repartitions the stream instead of the table; see <see cref="JoinPartitioning.Of"/>.
    /// False for queries without joins, and for those that were taken over from ksqlDB.
    /// </summary>
    public bool AlignsStreamToTable { get; init; }

    /// <summary>Ignored if the query replaces another, whose state and topics it continues with.</summary>
    public Repartitioning Repartitioning { get; init; }

    /// <summary>Whether the query inherits <see cref="Plan.FirstSource"/> from the query that it replaces.</summary>
    public bool KeepsRepartitionColumns { get; init; }

    /// <inheritdoc cref="Plan.Outdated"/>
    public OutdatedState? Outdated { get; init; }

    /// <summary>Whether the query waits for RESUME before it first runs.</summary>
    public bool IsPaused { get; init; }

    /// <summary>The plan from which the columns were inferred; null if this node did not plan the query.</summary>
    public PlannedQuery? Planned { get; init; }

    /// <summary>
    /// The definition for the view planner, or null for an ordinary query. If it is set, <see cref="Query"/> is only a
    /// placeholder.
    /// </summary>
    public SavedView? View { get; init; }

    /// <summary>The plan of <see cref="View"/>; null if this node did not plan the view.</summary>
    public (PlannedView View, Streams.Topology Topology)? PlannedView { get; init; }

    /// <summary>
    /// The settings that a view needs in a topic that already exists; null if the statement has created the topic.
    /// </summary>
    public IReadOnlyDictionary<string, string>? AdoptedSettings { get; init; }
}

/// <summary>The offsets at which a query starts reading a topic.</summary>
/// <param name="Offsets">The start offset of each partition.</param>
/// <param name="Id">
/// The topic's id; null if unknown. A later topic with the same name is read from its beginning.
/// </param>
internal sealed record TopicStart(IReadOnlyList<long> Offsets, Guid? Id);

/// <summary>DROP STREAM or TABLE. It also terminates the query that writes to the source.</summary>
/// <param name="DeletesTopic">Whether the caller must delete the topic after the change is applied.</param>
/// <param name="Topic">The name and id of the topic to delete; null if unknown.</param>
internal sealed record RemoveSource(string Name, bool IsTable, bool DeletesTopic, (string Name, Guid Id)? Topic = null)
    : Change;

/// <summary>TERMINATE.</summary>
/// <param name="Id">The query's id, or null for all queries.</param>
internal sealed record EndQuery(string? Id) : Change;

/// <summary>PAUSE and RESUME. A resumed query continues where it stopped.</summary>
/// <param name="Id">The query's id, or null for all queries.</param>
internal sealed record PauseOrResume(string? Id, bool IsPaused) : Change
{
    /// <summary>
    /// New consumer groups, by query id. A query with <see cref="Plan.IsUnstartedCopy"/> set computes its state in the
    /// new group when it is resumed. Null if no query gets a new group.
    /// </summary>
    public IReadOnlyDictionary<string, string>? NewGroups { get; init; }
}

/// <summary>ALTER STREAM or TABLE: the source with its new columns. Running queries keep the old columns.</summary>
internal sealed record AlterColumns(Source Source) : Change;

/// <summary>ALTER SYSTEM, for all later statements.</summary>
internal sealed record ChangeSetting(string Name, string Value) : Change;

internal sealed record AddType(string Name, SqlType Type) : Change;

internal sealed record RemoveType(string Name) : Change;
