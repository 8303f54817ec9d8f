using System.Text.Json.Serialization;

namespace Milena.Sql.Server.Entities;

/// <summary>
/// The response to SHOW CONNECTORS. Property order 101 places the list after the warnings, as in
/// <see cref="ConnectorPluginList"/>.
/// </summary>
internal sealed record ConnectorList(
    string StatementText, [property: JsonPropertyOrder(101)] IReadOnlyList<ConnectorEntity> Connectors)
    : Entity(StatementText);

/// <param name="Type">
/// source, sink or unknown. It is unknown, and class and state are null, if the connector could not be described.
/// </param>
internal sealed record ConnectorEntity(
    string Name,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Type,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? ClassName,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? State)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public WorkHealth? Health { get; init; }
}

internal sealed record ConnectorPluginList(
    string StatementText, [property: JsonPropertyOrder(101)] IReadOnlyList<ConnectorPluginEntity> ConnectorsPlugins)
    : Entity(StatementText);

internal sealed record ConnectorPluginEntity(
    string ClassName,
    string Type,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Version);

internal sealed record CreatedConnector(string StatementText, ConnectorInfo Info) : Entity(StatementText);

internal sealed record DroppedConnector(string StatementText, string ConnectorName) : Entity(StatementText);

/// <param name="Sources">The streams and tables on the connector's topics.</param>
internal sealed record ConnectorDescription(
    string StatementText,
    string ConnectorClass,
    ConnectorStatus Status,
    IReadOnlyList<SourceDescription> Sources,
    IReadOnlyList<string> Topics)
    : Entity(StatementText);

/// <summary>A connector's configuration and tasks, as Kafka Connect reports them.</summary>
internal sealed record ConnectorInfo(
    string Name, IReadOnlyDictionary<string, string> Config, IReadOnlyList<ConnectorTask> Tasks, string? Type)
{
    /// <summary>Warnings from a Milena worker, which are passed on as the statement's warnings.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)]
    public IReadOnlyList<Warning>? Warnings { get; set; }
}

internal sealed record ConnectorTask(string Connector, int Task);

/// <summary>A connector's status, as Kafka Connect reports it.</summary>
internal sealed record ConnectorStatus(
    string Name, WorkState Connector, IReadOnlyList<TaskWorkState> Tasks, string? Type);

/// <param name="State">RUNNING, PAUSED, FAILED and so on.</param>
/// <param name="Trace">The cause of a failure; null if there is none.</param>
internal sealed record WorkState(
    string State, [property: JsonPropertyName("worker_id")] string WorkerId,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Trace)
{
    /// <summary>The reason why a Milena worker cannot confirm the reported state; null otherwise.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Unconfirmed { get; init; }
}

internal sealed record TaskWorkState(
    int Id, string State, [property: JsonPropertyName("worker_id")] string WorkerId,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Trace);
