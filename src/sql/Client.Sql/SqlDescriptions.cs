using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>A column of a stream, a table or the results of a query.</summary>
/// <param name="Type">The SQL type, such as <c>BIGINT</c> or <c>ARRAY&lt;STRING&gt;</c>.</param>
/// <param name="IsKey">
/// Whether the column is part of the key. Set for streams and tables, but not for query results.
/// </param>
public sealed record SqlColumn(string Name, string Type, bool IsKey = false);

/// <summary>The server's response to one statement.</summary>
/// <param name="Type">
/// The kind of response, ksqlDB's <c>@type</c>, such as <c>currentStatus</c> or <c>streams</c>.
/// </param>
/// <param name="Statement">The statement, as the server understood it.</param>
/// <param name="Message">A message for the user, or null if there is none.</param>
/// <param name="QueryId">The query that the statement has started.</param>
/// <param name="Json">The whole response.</param>
public sealed record SqlResult(string Type, string Statement, string? Message, string? QueryId, JsonElement Json);

/// <summary>A stream or table in a list.</summary>
public sealed record SqlSource(string Name, string Topic, string KeyFormat, string ValueFormat, bool IsWindowed);

/// <summary>A stream or table with its columns.</summary>
/// <param name="Type"><c>STREAM</c> or <c>TABLE</c>.</param>
/// <param name="WindowType"><c>TUMBLING</c>, <c>HOPPING</c> or <c>SESSION</c>; null without windows.</param>
/// <param name="ReadBy">Ids of the queries that read it.</param>
/// <param name="WrittenBy">Ids of the queries that write it.</param>
public sealed record SqlSourceDescription(
    string Name,
    string Type,
    string Topic,
    string KeyFormat,
    string ValueFormat,
    string? WindowType,
    IReadOnlyList<SqlColumn> Columns,
    IReadOnlyList<string> ReadBy,
    IReadOnlyList<string> WrittenBy);

/// <summary>A topic of the cluster.</summary>
/// <param name="Replicas">The number of replicas per partition. If partitions differ, the lowest number.</param>
public sealed record SqlTopic(string Name, int Partitions, int Replicas);

/// <summary>A query that runs on the server.</summary>
/// <param name="Type"><c>PERSISTENT</c> or <c>PUSH</c>.</param>
/// <param name="State">Such as <c>RUNNING</c>, <c>PAUSED</c> or <c>ERROR</c>.</param>
/// <param name="Sinks">The streams and tables that it writes.</param>
public sealed record SqlRunningQuery(
    string Id, string Statement, string Type, string State, IReadOnlyList<string> Sinks);

/// <summary>A server's version, identity and status.</summary>
public sealed record SqlServerInfo(string Version, string ClusterId, string ServiceId, string Status);
