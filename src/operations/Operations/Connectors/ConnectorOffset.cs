using System.Text.Json.Nodes;
using Milena.Model;

namespace Milena.Operations.Connectors;

/// <summary>
/// How far a connector has come in one partition: of a topic for a sink, and a file, table or the like for a source.
/// </summary>
/// <param name="Partition">A JSON object, as the worker gives it.</param>
/// <param name="Offset">As <paramref name="Partition"/>.</param>
public sealed record ConnectorOffset(string Partition, string Offset)
{
    /// <summary>A partition or offset without braces and quotes: <c>position: 10</c>.</summary>
    public static string ToReadableText(string json) =>
        JsonNode.Parse(json) is JsonObject parts
            ? string.Join(", ", parts.Select(part => $"{part.Key}: {part.Value}"))
            : json;

    public static ConnectorOffset OfSink(TopicPartition partition, long offset) => new(
        new JsonObject { ["kafka_topic"] = partition.Topic, ["kafka_partition"] = partition.Partition }.ToJsonString(),
        new JsonObject { ["kafka_offset"] = offset }.ToJsonString());
}
