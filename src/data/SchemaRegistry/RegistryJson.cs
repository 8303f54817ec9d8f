using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Milena.SchemaRegistry.Api;
using Milena.SchemaRegistry.Storage;

namespace Milena.SchemaRegistry;

/// <summary>The JSON of the topic and of the API.</summary>
[JsonSerializable(typeof(SchemaVersion))]
[JsonSerializable(typeof(SubjectConfig))]
[JsonSerializable(typeof(SubjectMode))]
[JsonSerializable(typeof(DeletedSubject))]
[JsonSerializable(typeof(UsedIds))]
[JsonSerializable(typeof(SchemaKeyJson))]
[JsonSerializable(typeof(SubjectKeyJson))]
[JsonSerializable(typeof(NoopKeyJson))]
[JsonSerializable(typeof(AnyKeyJson))]
[JsonSerializable(typeof(SchemaRequest))]
[JsonSerializable(typeof(TagRequest))]
[JsonSerializable(typeof(SchemaAnswer))]
[JsonSerializable(typeof(IReadOnlyList<SchemaAnswer>))]
[JsonSerializable(typeof(IReadOnlyList<ContextId>))]
[JsonSerializable(typeof(IReadOnlyList<SubjectVersion>))]
[JsonSerializable(typeof(CompatibilityAnswer))]
[JsonSerializable(typeof(ModeBody))]
[JsonSerializable(typeof(MetadataIdAnswer))]
[JsonSerializable(typeof(MetadataVersionAnswer))]
[JsonSerializable(typeof(DeploymentAnswer))]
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
        // A record without its schema, or a request with a reference to nothing, is refused where it is read.
        RespectNullableAnnotations = true,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        // Names and texts stay readable in the topic, and keys get the bytes that Confluent's registry gives them.
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });
}
