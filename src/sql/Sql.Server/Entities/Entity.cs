using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Milena.Sql.Server.Entities;

/// <summary>
/// The response to one statement. Members have ksqlDB's names and order, which its clients depend on.
/// </summary>
/// <param name="StatementText">The statement's text, including the final semicolon.</param>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "@type")]
[JsonDerivedType(typeof(AssertedSchema), "assert_schema")]
[JsonDerivedType(typeof(AssertedTopic), "assert_topic")]
[JsonDerivedType(typeof(ConnectorDescription), "connector_description")]
[JsonDerivedType(typeof(ConnectorList), "connector_list")]
[JsonDerivedType(typeof(ConnectorPluginList), "connector_plugins_list")]
[JsonDerivedType(typeof(CreatedConnector), "connector_info")]
[JsonDerivedType(typeof(DroppedConnector), "drop_connector")]
[JsonDerivedType(typeof(FunctionDescriptionEntity), "describe_function")]
[JsonDerivedType(typeof(FunctionList), "function_names")]
[JsonDerivedType(typeof(PropertyList), "properties")]
[JsonDerivedType(typeof(QueryDescriptionEntity), "queryDescription")]
[JsonDerivedType(typeof(QueryDescriptionList), "query_descriptions")]
[JsonDerivedType(typeof(QueryList), "queries")]
[JsonDerivedType(typeof(SourceDescriptionEntity), "sourceDescription")]
[JsonDerivedType(typeof(SourceDescriptionList), "source_descriptions")]
[JsonDerivedType(typeof(StreamList), "streams")]
[JsonDerivedType(typeof(TableList), "tables")]
[JsonDerivedType(typeof(TerminatedQuery), "terminate_query")]
[JsonDerivedType(typeof(TopicList), "kafka_topics")]
[JsonDerivedType(typeof(TopicListExtended), "kafka_topics_extended")]
[JsonDerivedType(typeof(TypeList), "type_list")]
[JsonDerivedType(typeof(VariableList), "variables")]
[JsonDerivedType(typeof(WarningEntity), "warning_entity")]
internal closed record Entity([property: JsonPropertyOrder(-1)] string StatementText)
{
    [JsonPropertyOrder(100)]
    public IReadOnlyList<Warning> Warnings { get; init; } = [];
}

/// <summary>A warning for the user about a statement that succeeded.</summary>
internal sealed record Warning(string Message);

/// <summary>Explains why a statement had nothing to do.</summary>
internal sealed record WarningEntity(string StatementText, string Message) : Entity(StatementText);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(IReadOnlyList<Entity>))]
internal sealed partial class EntityJson : JsonSerializerContext
{
    /// <summary>
    /// Does not escape quotes and non-ASCII letters. This is safe because no response is embedded in a web page.
    /// </summary>
    public static EntityJson Relaxed { get; } = new(
        new JsonSerializerOptions
        {
            PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        });
}
