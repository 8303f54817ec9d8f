namespace Milena.Sql.Parsing;

/// <summary>A read-only statement.</summary>
internal abstract record Question : Statement;

/// <summary>What a SHOW statement without options can list.</summary>
internal enum Listed
{
    ConnectorPlugins,
    Functions,
    Properties,
    Types,
    Variables,
}

internal sealed record ShowList(Listed What) : Question;

/// <summary>SHOW STREAMS and SHOW TABLES, or DESCRIBE for all of a kind.</summary>
internal sealed record ShowSources(bool IsTable, bool IsDescribed, bool IsExtended) : Question;

internal sealed record ShowQueries(bool IsExtended) : Question;

/// <param name="IsAll">Whether to include hidden topics, such as SQL's internal topics.</param>
internal sealed record ShowTopics(bool IsAll, bool IsExtended) : Question;

/// <param name="IsSource">Null for sources and sinks.</param>
internal sealed record ShowConnectors(bool? IsSource) : Question;

internal sealed record DescribeSource(string Name, bool IsExtended) : Question;

internal sealed record DescribeFunction(string Name) : Question;

internal sealed record DescribeConnector(string Name) : Question;

/// <param name="QueryId">Null where a statement is explained.</param>
internal sealed record Explain(string? QueryId, Statement? Explained) : Question;

/// <param name="Interval">Only every n-th record is printed.</param>
/// <param name="Limit">Null for no limit.</param>
internal sealed record PrintTopic(string Topic, bool FromBeginning, int Interval, int? Limit) : Question;

/// <param name="Timeout">How long to wait for it; null for the default.</param>
internal sealed record AssertTopic(string Topic, bool Exists, IReadOnlyDictionary<string, object?> Properties, TimeSpan? Timeout) : Question;

internal sealed record AssertSchema(string? Subject, int? Id, bool Exists, TimeSpan? Timeout) : Question;
