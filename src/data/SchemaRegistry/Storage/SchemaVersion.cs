using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Storage;

/// <summary>One version of a subject, as the topic and the API write it.</summary>
/// <param name="SchemaType">Null for Avro, which Confluent leaves out.</param>
/// <param name="References">Null for none.</param>
/// <param name="Schema">The schema's canonical text.</param>
/// <param name="Deleted">
/// Whether the version is soft-deleted. It is still found by its id, but by its subject only if a client asks for
/// deleted versions.
/// </param>
internal sealed record SchemaVersion(
    string Subject,
    int Version,
    [property: JsonRequired] int Id,
    string? SchemaType,
    IReadOnlyList<SchemaReference>? References,
    JsonElement? Metadata,
    JsonElement? RuleSet,
    [property: JsonRequired] string Schema,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] bool Deleted)
{
    /// <summary>Unknown members that other registries have written. They are preserved.</summary>
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? Other { get; set; }

    /// <summary>
    /// The text as registered, if <see cref="Schema"/> has another format. The GUID is a hash of this text.
    /// </summary>
    [JsonIgnore]
    public string? RegisteredText { get; init; }

    [JsonIgnore]
    public string Type => SchemaType ?? SchemaTypes.Avro;

    [JsonIgnore]
    public SubjectVersion Key => new(Subject, Version);
}

internal readonly record struct SubjectVersion(string Subject, int Version);

/// <summary>
/// The configuration of a subject, a context or the whole registry. A null is inherited from the next wider level.
/// </summary>
internal sealed record SubjectConfig(
    string? Subject,
    string? CompatibilityLevel = null,
    bool? Normalize = null,
    string? CompatibilityGroup = null,
    string? CompatibilityPolicy = null)
{
    /// <summary>Requests for this subject go to another one.</summary>
    public string? Alias { get; init; }

    public bool? ValidateFields { get; init; }

    /// <summary>Only stored for serializers to read. The registry itself does not run rules.</summary>
    public bool? ValidateRules { get; init; }

    /// <summary>Milena's own setting: versions before this one raise no alert for their units or clear data.</summary>
    public int? AcceptedVersion { get; init; }

    public JsonElement? DefaultMetadata { get; init; }

    public JsonElement? OverrideMetadata { get; init; }

    public JsonElement? DefaultRuleSet { get; init; }

    public JsonElement? OverrideRuleSet { get; init; }

    /// <inheritdoc cref="SchemaVersion.Other"/>
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? Other { get; set; }

    /// <summary>Whether registration adds default or override metadata or rules to a schema.</summary>
    [JsonIgnore]
    public bool CompletesSchemas =>
        (DefaultMetadata ?? OverrideMetadata ?? DefaultRuleSet ?? OverrideRuleSet) is not null;
}

internal sealed record SubjectMode(string? Subject, [property: JsonRequired] string Mode);

/// <summary>
/// Soft-deletes all versions of a subject up to the given one. Confluent's registry writes this; Milena's marks each
/// version.
/// </summary>
internal sealed record DeletedSubject([property: JsonRequired] string Subject, int Version);

/// <summary>The highest id ever used in each context. Stored so that ids of deleted schemas are not reused.</summary>
internal sealed record UsedIds([property: JsonRequired] IReadOnlyDictionary<string, int> HighestIds)
{
    /// <summary>Whether a data key was ever stored. An empty topic of keys has then been lost.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasDataKeys { get; init; }
}
