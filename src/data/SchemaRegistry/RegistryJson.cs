using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Milena.SchemaRegistry.Api;
using Milena.SchemaRegistry.Keys;

namespace Milena.SchemaRegistry;

/// <summary>The JSON of the topic and of the API.</summary>
[JsonSerializable(typeof(SchemaVersion))]
[JsonSerializable(typeof(SubjectConfig))]
[JsonSerializable(typeof(SubjectMode))]
[JsonSerializable(typeof(DeletedSubject))]
[JsonSerializable(typeof(UsedIds))]
[JsonSerializable(typeof(Kek))]
[JsonSerializable(typeof(Dek))]
[JsonSerializable(typeof(IReadOnlyList<Dek>))]
[JsonSerializable(typeof(SchemaKeyJson))]
[JsonSerializable(typeof(SubjectKeyJson))]
[JsonSerializable(typeof(NoopKeyJson))]
[JsonSerializable(typeof(AnyKeyJson))]
[JsonSerializable(typeof(SchemaRequest))]
[JsonSerializable(typeof(TagRequest))]
[JsonSerializable(typeof(SchemaResponse))]
[JsonSerializable(typeof(IReadOnlyList<SchemaResponse>))]
[JsonSerializable(typeof(IReadOnlyList<ContextId>))]
[JsonSerializable(typeof(IReadOnlyList<SubjectVersion>))]
[JsonSerializable(typeof(CompatibilityResponse))]
[JsonSerializable(typeof(ModeBody))]
[JsonSerializable(typeof(MetadataIdResponse))]
[JsonSerializable(typeof(MetadataVersionResponse))]
[JsonSerializable(typeof(DeploymentResponse))]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(JsonNode))]
[JsonSerializable(typeof(JsonObject))]
[JsonSerializable(typeof(IReadOnlyList<string>))]
[JsonSerializable(typeof(IReadOnlyList<int>))]
[JsonSerializable(typeof(int))]
internal sealed partial class RegistryJson : JsonSerializerContext
{
    public static RegistryJson Relaxed { get; } = new(new JsonSerializerOptions
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        // Refuse nulls during deserialization, such as a record without a schema or a reference without a subject.
        RespectNullableAnnotations = true,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        // Keeps strings readable in the topic, and gives keys the same bytes as Confluent's registry does.
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });
}
