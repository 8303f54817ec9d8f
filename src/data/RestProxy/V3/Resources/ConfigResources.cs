using System.Text.Json.Serialization;

namespace Milena.RestProxy.V3.Resources;

/// <summary>A setting of a topic, a broker, or all brokers.</summary>
internal sealed record ConfigData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? TopicName,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] int? BrokerId,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? ConfigType,
    string Name,
    string? Value,
    bool IsDefault,
    bool IsReadOnly,
    bool IsSensitive,
    string Source,
    IReadOnlyList<ConfigSynonymData> Synonyms);

internal sealed record ConfigSynonymData(string Name, string? Value, string Source)
{
    public static ConfigSynonymData Of(ConfigSynonym synonym) =>
        new(synonym.Name, synonym.Value, Names.Of(synonym.Source));
}

internal sealed record UpdateConfigRequest(string? Value);

internal sealed record AlterConfigsRequest(IReadOnlyList<AlterConfigEntry>? Data, bool? ValidateOnly);

/// <param name="Operation"><c>SET</c> (the default), <c>DELETE</c>, <c>APPEND</c> or <c>SUBTRACT</c>.</param>
internal sealed record AlterConfigEntry(string? Name, string? Value, string? Operation);

internal sealed record AlterTopicsConfigsRequest(IReadOnlyList<AlterTopicConfigsEntry>? Data, bool? ValidateOnly);

internal sealed record AlterTopicConfigsEntry(string? TopicName, IReadOnlyList<AlterConfigEntry>? Configs);

internal sealed record AlterTopicsConfigsResponse(IReadOnlyList<AlterTopicConfigsFailure> Failures);

internal sealed record AlterTopicConfigsFailure(string TopicName, int ErrorCode, string Message);
