using System.Text.Json.Nodes;
using Milena.Model;

namespace Milena.Operations.Connectors;

/// <summary>
/// A connector's position in one partition: a topic partition for a sink, or a file, table or similar for a source.
/// </summary>
/// <param name="Partition">The partition, as the worker's JSON object.</param>
/// <param name="Offset">The offset, as the worker's JSON object.</param>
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
