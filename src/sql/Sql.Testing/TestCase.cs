using System.Text.Json;
using System.Text.Json.Serialization;

namespace Milena.Sql.Testing;

/// <summary>A parsed test case.</summary>
internal sealed record TestCase
{
    public required IReadOnlyList<string> Statements { get; init; }

    public Dictionary<string, JsonElement>? Properties { get; init; }

    public IReadOnlyList<TopicOfCase>? Topics { get; init; }

    public IReadOnlyList<InputOfCase>? Inputs { get; init; }

    public IReadOnlyList<string>? Requests { get; init; }

    public IReadOnlyList<SchemaOfCase>? Schemas { get; init; }
}

/// <param name="Type">AVRO, JSON or PROTOBUF.</param>
internal sealed record SchemaOfCase(
    string Subject, string? Type, string Schema, int? Id, IReadOnlyList<ReferenceOfCase>? References);

internal sealed record ReferenceOfCase(string Name, string? Type, string Schema);

internal sealed record TopicOfCase(string Name, int? Partitions, int? Replicas);

internal sealed record InputOfCase(
    string Topic,
    JsonElement? Key,
    JsonElement? Value,
    long? Timestamp,
    WindowOfCase? Window,
    IReadOnlyList<HeaderOfCase>? Headers);

internal sealed record WindowOfCase(long Start, long End);

internal sealed record HeaderOfCase(string Key, byte[]? Value);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(TestCase))]
internal sealed partial class CaseFormat : JsonSerializerContext;
