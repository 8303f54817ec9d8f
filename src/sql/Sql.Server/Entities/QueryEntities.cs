using System.Text.Json.Serialization;
using Milena.Platform;

namespace Milena.Sql.Server.Entities;

internal sealed record QueryList(string StatementText, IReadOnlyList<RunningQuery> Queries) : Entity(StatementText);

/// <param name="Sinks">The streams and tables that the query writes to.</param>
/// <param name="StatusCount">How many nodes run it in each status: RUNNING, ERROR, UNRESPONSIVE, PAUSED.</param>
/// <param name="QueryType">PERSISTENT, PUSH or PULL.</param>
/// <param name="State">ERROR or RUNNING, because older clients know no other states.</param>
internal sealed record RunningQuery(
    string QueryString,
    IReadOnlyList<string> Sinks,
    IReadOnlyList<string> SinkKafkaTopics,
    string Id,
    IReadOnlyDictionary<string, int> StatusCount,
    string QueryType,
    string State)
{
    /// <summary>An extension to ksqlDB's response. It is omitted until the query has dropped a record.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DropReport? DroppedRecords { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public WorkHealth? Health { get; init; }
}

/// <summary>
/// Explains why a query or connector in the state RUNNING is unhealthy. This is a separate, Milena-specific member,
/// because ksqlDB clients do not recognize additional states.
/// </summary>
/// <param name="State">RETRYING, STALLED, WAITING, REBUILDING, UNVERIFIED, MISPLACED or UNKNOWN.</param>
/// <param name="Reason">
/// A sentence for the user. It never names an input topic, because the user may not be authorized to see it.
/// </param>
internal sealed record WorkHealth(string State, string Reason)
{
    public static WorkHealth Leaderless { get; } =
        new("RETRYING", "A partition that the query reads or writes has no leader.");

    public static WorkHealth Stalled { get; } =
        new("STALLED", "The query has records to read, and has committed none of them for minutes.");

    public static WorkHealth Rebuilding { get; } =
        new("REBUILDING", "The query computes its results again from its input.");

    public static WorkHealth Unverified(string reason) => new("UNVERIFIED", reason);

    public static WorkHealth Waiting(string reason) => new("WAITING", reason);

    /// <returns>Null if <paramref name="reason"/> is null.</returns>
    public static WorkHealth? Unknown(string? reason) => reason is null ? null : new("UNKNOWN", reason);
}

internal sealed record QueryDescriptionEntity(string StatementText, QueryDescription QueryDescription)
    : Entity(StatementText);

internal sealed record QueryDescriptionList(string StatementText, IReadOnlyList<QueryDescription> QueryDescriptions)
    : Entity(StatementText);

/// <param name="KsqlHostQueryStatus">The query's status on each node; empty if the query is not running.</param>
/// <param name="State">Null for a query that does not run.</param>
internal sealed record QueryDescription(
    string Id,
    string StatementText,
    string? WindowType,
    IReadOnlyList<FieldInfo> Fields,
    IReadOnlyList<string> Sources,
    IReadOnlyList<string> Sinks,
    string Topology,
    string ExecutionPlan,
    IReadOnlyDictionary<string, string> OverriddenProperties,
    IReadOnlyDictionary<string, string> KsqlHostQueryStatus,
    string QueryType,
    IReadOnlyList<QueryError> QueryErrors,
    IReadOnlyList<TaskMetadata> TasksMetadata,
    string ConsumerGroupId,
    string? State)
{
    /// <summary>An extension to ksqlDB's response. It is omitted until the query has dropped a record.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DropReport? DroppedRecords { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public WorkHealth? Health { get; init; }
}

/// <param name="Timestamp">UTC milliseconds since 1970.</param>
/// <param name="Type">The origin of the error: USER, SYSTEM or UNKNOWN.</param>
internal sealed record QueryError(long Timestamp, string ErrorMessage, string Type);

internal sealed record TaskMetadata(
    string TaskId, IReadOnlyList<TaskOffset> TopicOffsets, long? TimeCurrentIdlingStarted);

internal sealed record TaskOffset(TaskPartition TopicPartitionEntity, long EndOffset, long CommittedOffset);

internal sealed record TaskPartition(string Topic, int Partition);

/// <summary>The response to TERMINATE for a push query.</summary>
internal sealed record TerminatedQuery(string StatementText, string QueryId, bool WasTerminated)
    : Entity(StatementText);
