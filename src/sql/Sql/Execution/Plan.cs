using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>A query that writes into a topic.</summary>
/// <param name="Sink">What it fills.</param>
internal sealed record Plan(string Id, Topology Topology, Source Sink, IReadOnlyList<Source> Sources)
{
    /// <summary>Whether the statement that began it made the sink too, and so is not INSERT INTO.</summary>
    public bool CreatesSink { get; init; }

    /// <summary>Whether it rests until RESUME.</summary>
    public bool IsPaused { get; init; }

    public required Query Query { get; init; }

    /// <summary>The statement that began it.</summary>
    public string Text { get; init; } = "";

    public SqlSettings Settings { get; init; } = new();

    /// <inheritdoc cref="AddQuery.Begins"/>
    public IReadOnlyDictionary<string, BeginOfTopic>? Begins { get; init; }

    /// <inheritdoc cref="AddQuery.MovesStreams"/>
    public bool MovesStreams { get; init; }

    /// <summary>
    /// The stream as it was when the first query of this name began, whose columns the rows have on the way to their groups. Null where they
    /// have those of <see cref="Sources"/>.
    /// </summary>
    public Source? FirstSource { get; init; }

    /// <summary>Why this node cannot run it, though its statement was accepted: a function is missing here. The topology is empty then.</summary>
    public string? Problem { get; init; }

    /// <summary>Names what it keeps in the cluster: its offsets and its own topics. No other query has ever had it, but one that it has replaced.</summary>
    public string Group { get; init; } = Id;
}
