using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.Execution;

/// <summary>What a statement does to the streams, tables and queries that there are, with all that was inferred for it. Carried out by <see cref="Engine.Apply"/>.</summary>
internal abstract record Change;

/// <summary>CREATE STREAM or TABLE with columns.</summary>
internal sealed record AddSource(Source Source, bool OrReplace) : Change;

/// <summary>CREATE … AS SELECT and INSERT INTO.</summary>
/// <param name="Id">Null for one that follows from the number of the statement.</param>
/// <param name="Sink">What the query fills.</param>
/// <param name="CreatesSink">Whether it comes with the query.</param>
/// <param name="Settings">Those that the query runs with.</param>
internal sealed record AddQuery(string? Id, Query Query, Source Sink, bool CreatesSink, bool OrReplace, SqlSettings Settings) : Change
{
    /// <summary>The name of the query; one that follows from the number of its statement where the statement gives none.</summary>
    public string IdAt(long number) => Id ?? $"{(CreatesSink ? $"{(Sink.IsTable ? "CTAS" : "CSAS")}_{Sink.Name}" : "INSERTQUERY")}_{number}";

    /// <summary>Where it begins to read, by topic; other topics are read from their beginning. Null where the settings decide when it starts.</summary>
    public IReadOnlyDictionary<string, BeginOfTopic>? Begins { get; init; }

    /// <summary>The columns of the streams and tables that it was worked out for, by name. Null where that was not saved.</summary>
    public IReadOnlyDictionary<string, string>? Expected { get; init; }

    /// <summary>As in <see cref="JoinPartitioning.Of"/>. False for queries without joins, and for those of earlier versions.</summary>
    public bool MovesStreams { get; init; }

    /// <summary>Whether it takes the <see cref="Plan.FirstSource"/> of the query that it replaces. Never in plans of earlier versions.</summary>
    public bool KeepsColumns { get; init; }

    /// <summary>Whether the query also exists on a node that cannot plan it, with a <see cref="Plan.Problem"/>.</summary>
    /// <remarks>Not in plans of earlier versions: these skipped such a statement, and later statements may have taken its names.</remarks>
    public bool BindsAll { get; init; }

    /// <summary>The query as it was planned to find out its columns; null where it was not.</summary>
    public PlannedQuery? Planned { get; init; }
}

/// <summary>Where a query begins in a topic.</summary>
/// <param name="Offsets">Of each partition.</param>
/// <param name="Id">The cluster's id of the topic. One of the same name that was made later is read from its beginning. Null where it is not known.</param>
internal sealed record BeginOfTopic(IReadOnlyList<long> Offsets, Guid? Id);

/// <summary>DROP STREAM or TABLE, and the end of the query that fills it.</summary>
/// <param name="DeletesTopic">The caller's to do, once the change is carried out.</param>
/// <param name="Topic">That one, and the cluster's id of it; null where it is not known.</param>
internal sealed record RemoveSource(string Name, bool IsTable, bool DeletesTopic, (string Name, Guid Id)? Topic = null) : Change;

/// <summary>TERMINATE.</summary>
/// <param name="Id">Null for all.</param>
internal sealed record EndQuery(string? Id) : Change;

/// <summary>PAUSE and RESUME. A query that goes on begins where it was.</summary>
/// <param name="Id">Null for all.</param>
internal sealed record PauseOrResume(string? Id, bool IsPaused) : Change;

/// <summary>ALTER STREAM or TABLE: the source with its new columns. Queries that read it go on with those that it had.</summary>
internal sealed record AlterColumns(Source Source) : Change;

/// <summary>ALTER SYSTEM, for all later statements.</summary>
internal sealed record ChangeSetting(string Name, string Value) : Change;

internal sealed record AddType(string Name, SqlType Type) : Change;

internal sealed record RemoveType(string Name) : Change;
