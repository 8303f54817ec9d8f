using System.Text.Json;
using System.Text.Json.Serialization;

namespace Milena.Schemas.Serdes;

/// <param name="SchemaType">Null for Avro, as in responses.</param>
internal sealed record SchemaRequest(string Schema, string? SchemaType, IReadOnlyList<SchemaReference>? References);

/// <summary>A registry's response about a schema. Each endpoint returns only some of the fields.</summary>
internal sealed record SchemaResponse(
    string? Subject,
    int? Version,
    int? Id,
    Guid? Guid,
    string? SchemaType,
    string? Schema,
    IReadOnlyList<SchemaReference>? References)
{
    public JsonElement? Metadata { get; init; }

    public JsonElement? RuleSet { get; init; }

    public string? CompatibilityLevel { get; init; }

    public string? CompatibilityPolicy { get; init; }
}

/// <summary>
/// A key encryption key or a data key, in a request or a response of the key registry. Each has only some of the
/// fields.
/// </summary>
internal sealed class KeyBody
{
    public string? Name { get; init; }

    public string? KmsType { get; init; }

    public string? KmsKeyId { get; init; }

    public bool? Shared { get; init; }

    public long? EarlyErasures { get; init; }

    public string? Subject { get; init; }

    public int? Version { get; init; }

    public string? Algorithm { get; init; }

    public byte[]? EncryptedKeyMaterial { get; init; }

    public byte[]? KeyMaterial { get; init; }

    /// <summary>When the key was created, in milliseconds since 1970.</summary>
    public long? Ts { get; init; }
}

internal sealed record RegistryErrorResponse(
    [property: JsonPropertyName("error_code")] int? ErrorCode, string? Message);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(SchemaRequest))]
[JsonSerializable(typeof(SchemaResponse))]
[JsonSerializable(typeof(KeyBody))]
[JsonSerializable(typeof(RegistryErrorResponse))]
internal sealed partial class RegistryBodies : JsonSerializerContext;
