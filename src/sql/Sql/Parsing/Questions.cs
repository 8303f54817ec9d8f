namespace Milena.Sql.Parsing;

/// <summary>A read-only statement.</summary>
internal closed record ReadOnlyStatement : Statement;

/// <summary>What a SHOW statement without options can list.</summary>
internal enum Listed
{
    ConnectorPlugins,
    Functions,
    Properties,
    Types,
    Variables,
}

internal sealed record ShowList(Listed What) : ReadOnlyStatement;

/// <summary>SHOW STREAMS, SHOW TABLES, DESCRIBE STREAMS or DESCRIBE TABLES.</summary>
internal sealed record ShowSources(bool IsTable, bool IsDescribed, bool IsExtended) : ReadOnlyStatement;

internal sealed record ShowQueries(bool IsExtended) : ReadOnlyStatement;

/// <param name="IsAll">Whether to include hidden topics, such as SQL's internal topics.</param>
internal sealed record ShowTopics(bool IsAll, bool IsExtended) : ReadOnlyStatement;

/// <param name="IsSource">True lists source connectors, false lists sink connectors, and null lists both.</param>
internal sealed record ShowConnectors(bool? IsSource) : ReadOnlyStatement;

internal sealed record DescribeSource(string Name, bool IsExtended) : ReadOnlyStatement;

internal sealed record DescribeFunction(string Name) : ReadOnlyStatement;

internal sealed record DescribeConnector(string Name) : ReadOnlyStatement;

/// <param name="QueryId">The existing query to explain; null if <paramref name="Explained"/> is set.</param>
internal sealed record Explain(string? QueryId, Statement? Explained) : ReadOnlyStatement;

/// <param name="Interval">Only every n-th record is printed.</param>
/// <param name="Limit">Null for no limit.</param>
internal sealed record PrintTopic(string Topic, bool FromBeginning, int Interval, int? Limit) : ReadOnlyStatement;

/// <param name="Timeout">How long to wait for the assertion to hold; null for the default.</param>
internal sealed record AssertTopic(
    string Topic, bool Exists, IReadOnlyDictionary<string, object?> Properties, TimeSpan? Timeout) : ReadOnlyStatement;

internal sealed record AssertSchema(string? Subject, int? Id, bool Exists, TimeSpan? Timeout) : ReadOnlyStatement;
