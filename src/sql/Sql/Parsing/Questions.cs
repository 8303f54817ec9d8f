namespace Milena.Sql.Parsing;

/// <summary>A statement that changes nothing, and only tells what there is.</summary>
internal abstract record Question : Statement;

/// <summary>What a list without further words can be about.</summary>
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

/// <param name="IsAll">Also those that belong to SQL itself.</param>
internal sealed record ShowTopics(bool IsAll, bool IsExtended) : Question;

/// <param name="IsSource">Null for sources and sinks.</param>
internal sealed record ShowConnectors(bool? IsSource) : Question;

internal sealed record DescribeSource(string Name, bool IsExtended) : Question;

internal sealed record DescribeFunction(string Name) : Question;

internal sealed record DescribeConnector(string Name) : Question;

/// <param name="QueryId">Null where a statement is explained.</param>
internal sealed record Explain(string? QueryId, Statement? Explained) : Question;

/// <param name="Interval">Shows one record of so many.</param>
/// <param name="Limit">Null for no end.</param>
internal sealed record PrintTopic(string Topic, bool FromBeginning, int Interval, int? Limit) : Question;

/// <param name="Timeout">How long to wait for it; null for the default.</param>
internal sealed record AssertTopic(string Topic, bool Exists, IReadOnlyDictionary<string, object?> Properties, TimeSpan? Timeout) : Question;

internal sealed record AssertSchema(string? Subject, int? Id, bool Exists, TimeSpan? Timeout) : Question;
