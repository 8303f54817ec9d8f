using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Api;

/// <summary>A schema to be registered, looked up or compared.</summary>
/// <param name="SchemaType">Null for Avro.</param>
/// <param name="Id">For imports; null or negative lets the registry choose.</param>
/// <param name="Version">
/// The number that the new version must get; null, 0 or negative lets the registry choose.
/// </param>
/// <param name="PropagateSchemaTags">Not supported.</param>
internal sealed record SchemaRequest(
    string? Schema,
    string? SchemaType,
    IReadOnlyList<SchemaReference>? References,
    JsonElement? Metadata = null,
    JsonElement? RuleSet = null,
    int? Id = null,
    int? Version = null,
    IReadOnlyList<EntityTags>? SchemaTagsToAdd = null,
    IReadOnlyList<EntityTags>? SchemaTagsToRemove = null,
    bool? PropagateSchemaTags = null)
{
    public static SchemaRequest Of(SchemaDefinition schema) =>
        new(schema.Text, SchemaTypes.GetStoredName(schema.Format), schema.References);
}

/// <summary>A new version with other tags, metadata or rules.</summary>
/// <param name="RulesToMerge">
/// Changes to the rules of the previous version. Cannot be combined with <paramref name="RuleSet"/>.
/// </param>
internal sealed record TagRequest(
    int? NewVersion,
    IReadOnlyList<EntityTags>? TagsToAdd,
    IReadOnlyList<EntityTags>? TagsToRemove,
    JsonElement? Metadata,
    JsonElement? RuleSet,
    JsonElement? RulesToMerge,
    IReadOnlyList<string>? RulesToRemove);

internal sealed record EntityTags(SchemaEntity SchemaEntity, IReadOnlyList<string> Tags);

/// <param name="EntityType"><c>sr_record</c> or <c>sr_field</c>.</param>
internal sealed record SchemaEntity(string EntityPath, string EntityType);

/// <summary>A schema in a response, as Confluent's registry writes it. Null members are omitted.</summary>
/// <remarks>Old Java clients get fewer members: see <see cref="RegistryRequest.TakesFullResponses"/>.</remarks>
internal sealed record SchemaResponse
{
    public string? Subject { get; init; }

    public int? Version { get; init; }

    public int? Id { get; init; }

    public Guid? Guid { get; init; }

    public string? SchemaType { get; init; }

    public IReadOnlyList<SchemaReference>? References { get; init; }

    public JsonElement? Metadata { get; init; }

    public JsonElement? RuleSet { get; init; }

    public string? Schema { get; init; }

    public IReadOnlyList<EntityTags>? SchemaTags { get; init; }

    /// <summary>The subjects that are aliases of this subject; null unless the client asks for them.</summary>
    public IReadOnlyList<string>? Aliases { get; init; }

    public int? MaxId { get; init; }

    public bool? Deleted { get; init; }

    /// <summary>The response to a registration.</summary>
    public static SchemaResponse ForRegistration(SchemaVersion version, bool isFull)
    {
        if (!isFull)
        {
            return new SchemaResponse { Id = version.Id };
        }

        return ForVersion(version, isFull) with { Subject = null };
    }

    /// <summary>A version of a subject.</summary>
    public static SchemaResponse ForVersion(SchemaVersion version, bool isFull) => ForId(version, isFull) with
    {
        Subject = version.Subject,
        Version = version.Version,
        Id = version.Id,
        Deleted = version.Deleted ? true : null,
    };

    /// <summary>The response to a lookup by schema id.</summary>
    public static SchemaResponse ForId(SchemaVersion version, bool isFull)
    {
        Guid? guid = isFull ? SchemaGuid.Of(version) : null;
        var schemaType = isFull ? version.Type : version.SchemaType;
        return new SchemaResponse
        {
            Guid = guid,
            SchemaType = schemaType,
            References = version.References,
            Metadata = version.Metadata,
            RuleSet = version.RuleSet,
            Schema = version.Schema,
        };
    }
}

/// <param name="Messages">Null unless the client asks for them.</param>
internal sealed record CompatibilityResponse(
    [property: JsonPropertyName("is_compatible")] bool IsCompatible,
    IReadOnlyList<string>? Messages,
    IReadOnlyList<string>? Warnings = null);

internal sealed record ModeBody([property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Mode);

internal sealed record MetadataIdResponse(string Id, MetadataScope Scope);

internal sealed record MetadataScope(IReadOnlyList<string> Path, IReadOnlyDictionary<string, string> Clusters);

internal sealed record MetadataVersionResponse(string Version, string CommitId);

internal sealed record DeploymentResponse(IReadOnlyList<string> Attributes);
