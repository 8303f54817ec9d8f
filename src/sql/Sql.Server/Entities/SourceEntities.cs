using System.Text.Json.Serialization;
using Milena.Sql.Execution;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Entities;

internal sealed record StreamList(string StatementText, IReadOnlyList<SourceInfo> Streams) : Entity(StatementText);

internal sealed record TableList(string StatementText, IReadOnlyList<SourceInfo> Tables) : Entity(StatementText);

/// <param name="Type">STREAM or TABLE.</param>
internal sealed record SourceInfo(
    string Type, string Name, string Topic, string KeyFormat, string ValueFormat, bool IsWindowed)
{
    public static SourceInfo Of(Source source) =>
        new(source.IsTable ? "TABLE" : "STREAM", source.Name, source.Topic, source.KeyFormat, source.ValueFormat, source.Window is not null);
}

internal sealed record SourceDescriptionEntity(string StatementText, SourceDescription SourceDescription)
    : Entity(StatementText);

internal sealed record SourceDescriptionList(string StatementText, IReadOnlyList<SourceDescription> SourceDescriptions)
    : Entity(StatementText);

/// <param name="WindowType">TUMBLING, HOPPING, SESSION or null.</param>
/// <param name="ReadQueries">The queries that read from the source.</param>
/// <param name="WriteQueries">The queries that write to the source.</param>
/// <param name="Timestamp">The column that holds the row time; empty if the record's timestamp is used.</param>
/// <param name="Partitions">
/// The number of partitions. This and <paramref name="Replication"/> are 0 if the topic no longer exists.
/// </param>
/// <param name="SourceConstraints">
/// The streams and tables that are derived from this one, and must be dropped before it.
/// </param>
internal sealed record SourceDescription(
    string Name,
    string? WindowType,
    IReadOnlyList<RunningQuery> ReadQueries,
    IReadOnlyList<RunningQuery> WriteQueries,
    IReadOnlyList<FieldInfo> Fields,
    string Type,
    string Timestamp,
    string Statistics,
    string ErrorStats,
    bool Extended,
    string KeyFormat,
    string ValueFormat,
    string Topic,
    int Partitions,
    int Replication,
    string Statement,
    IReadOnlyList<GroupOffsets> QueryOffsetSummaries,
    IReadOnlyList<string> SourceConstraints,
    IReadOnlyList<HostStatistic> ClusterStatistics,
    IReadOnlyList<HostStatistic> ClusterErrorStats);

/// <summary>A metric that a node reports for a topic.</summary>
/// <param name="Timestamp">When the last record was counted, in UTC milliseconds since 1970.</param>
internal sealed record HostStatistic(string Name, string Host, double Value, long Timestamp)
{
    /// <summary>The name prefix of the metrics that count errors.</summary>
    public const string Failed = "consumer-failed-messages";
}

/// <summary>The progress of a query's consumer group.</summary>
internal sealed record GroupOffsets(string GroupId, IReadOnlyList<TopicOffsets> TopicSummaries);

internal sealed record TopicOffsets(string KafkaTopic, IReadOnlyList<PartitionOffsets> Offsets);

/// <param name="ConsumerOffset">0 if the query has not committed an offset yet.</param>
internal sealed record PartitionOffsets(int Partition, long LogStartOffset, long LogEndOffset, long ConsumerOffset);

/// <param name="HeaderKey">The record header that the column is read from, if any.</param>
/// <param name="Type">KEY or HEADER; null for a value column.</param>
internal sealed record FieldInfo(
    string Name,
    SchemaInfo Schema,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? HeaderKey = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Type = null)
{
    /// <summary>The columns of a stream, table or query.</summary>
    public static IReadOnlyList<FieldInfo> Of(Source source) =>
    [
        .. source.Keys.Select(column => new FieldInfo(column.Name, SchemaInfo.Of(column.Type), Type: "KEY")),
        .. source.Values.Select(column => new FieldInfo(column.Name, SchemaInfo.Of(column.Type))),
        .. source.Headers.Select(
            header => new FieldInfo(header.Column.Name, SchemaInfo.Of(header.Column.Type), header.Header, "HEADER")),
    ];
}

/// <param name="Fields">The fields of a STRUCT.</param>
/// <param name="MemberSchema">The type of the items of an ARRAY, or of the values of a MAP.</param>
/// <param name="Parameters">Precision and scale of a DECIMAL.</param>
internal sealed record SchemaInfo(
    string Type,
    IReadOnlyList<FieldInfo>? Fields = null,
    SchemaInfo? MemberSchema = null,
    [property: JsonIgnore(
        Condition = JsonIgnoreCondition.WhenWritingNull)] IReadOnlyDictionary<string, int>? Parameters = null)
{
    /// <summary>
    /// Describes a type. An older stream or an ad hoc query may have a type that is nested more deeply than a response
    /// allows; the part beyond the limit is shown as an empty STRUCT.
    /// </summary>
    /// <param name="capacity">The number of JSON nesting levels still available.</param>
    public static SchemaInfo Of(SqlType type, int capacity = Nesting.MaxDepth) => type switch
    {
        _ when IsNestedTooDeeply(type, capacity) => new SchemaInfo("STRUCT", []),
        ArrayType array => new SchemaInfo("ARRAY", MemberSchema: Of(array.Item, capacity - 1)),
        MapType map => new SchemaInfo("MAP", MemberSchema: Of(map.Value, capacity - 1)),
        StructType fields =>
            new SchemaInfo(
                "STRUCT",
                [
                    .. fields.Fields.Select(
                        field => new FieldInfo(field.Name, Of(field.Type, capacity - Nesting.LevelsPerStruct))),
                ]),
        DecimalType digits =>
            new SchemaInfo(
                "DECIMAL",
                Parameters: new Dictionary<string, int> { ["precision"] = digits.Precision, ["scale"] = digits.Scale }),
        _ => new SchemaInfo(type.ToString()),
    };

    private static bool IsNestedTooDeeply(SqlType type, int capacity)
    {
        var ownLevels = type is StructType ? Nesting.LevelsPerStruct : 1;
        return capacity <= ownLevels && Nesting.GetDepth(type) > capacity;
    }
}
