using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>A query that writes into a topic.</summary>
/// <param name="Sink">The stream or table that the query writes to.</param>
internal sealed record Plan(string Id, Topology Topology, Source Sink, IReadOnlyList<Source> Sources)
{
    /// <summary>Whether the query's statement also created the sink. False for INSERT INTO.</summary>
    public bool CreatesSink { get; init; }

    /// <summary>Whether the query is paused until RESUME.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Whether a mirror has copied the query, and it has never run in this cluster.</summary>
    public bool IsUnstartedCopy { get; init; }

    /// <summary>The parsed query. Ignored if <see cref="View"/> is set.</summary>
    public required Query Query { get; init; }

    /// <summary>The saved view definition if the view planner built the topology; otherwise null.</summary>
    public SavedView? View { get; init; }

    /// <summary>What the query was planned for; null for a push query.</summary>
    public QueryInputs? Inputs { get; init; }

    /// <summary>The view planner's steps and warnings, for EXPLAIN.</summary>
    public IReadOnlyList<string> Steps { get; init; } = [];

    /// <summary>The statement that started the query.</summary>
    public string Text { get; init; } = "";

    public SqlSettings Settings { get; init; } = new();

    /// <inheritdoc cref="AddQuery.Begins"/>
    public IReadOnlyDictionary<string, TopicStart>? Begins { get; init; }

    /// <inheritdoc cref="AddQuery.AlignsStreamToTable"/>
    public bool AlignsStreamToTable { get; init; }

    public Repartitioning Repartitioning { get; init; }

    /// <summary>
    /// The source stream as it was when the first query with this id started. Rows in the GROUP BY's repartition topic
    /// have its columns. Null if they have the columns of <see cref="Sources"/>.
    /// </summary>
    public Source? FirstSource { get; init; }

    /// <summary>
    /// Why this node cannot run the query although its statement was accepted, such as a function that is missing here.
    /// The topology is then empty.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// The name under which the query keeps its offsets and internal topics. It is unique, except that a query inherits
    /// it from the query that it replaces. Each rebuild has a new one.
    /// </summary>
    public string Group { get; init; } = Id;

    /// <inheritdoc cref="AddQuery.Logs"/>
    public IReadOnlyDictionary<string, LogMark>? Logs { get; init; }

    /// <summary>When the query began its state in this cluster; null if that is unknown.</summary>
    public DateTimeOffset? CreatedAt { get; init; }

    /// <summary>The user on whose permissions the query depends, in the server's form; null for none.</summary>
    public string? Owner { get; init; }

    /// <summary>Whether ksqlDB has created the query in this cluster.</summary>
    public bool IsTakenOver { get; init; }

    /// <summary>When a user last accepted the results with what they lack, by KEEP STATE; null for never.</summary>
    public DateTimeOffset? AcceptedAt { get; init; }

    /// <summary>Set by a migration if the stored state was computed by other rules. The query then waits.</summary>
    public OutdatedState? Outdated { get; init; }

    /// <summary>Null unless the query is being rebuilt.</summary>
    public Rebuild? Rebuild { get; init; }

    /// <summary>
    /// Whether GROUP BY repartitions even by the record key, because added partitions have spread a key's records.
    /// </summary>
    public bool AlwaysRepartitions { get; init; }

    public bool Reads(string topic) => Sources.Any(source => source.Topic == topic);
}
