using System.Text.Json;
using Milena.RestProxy.V2;

namespace Milena.RestProxy.V3.Documentation;

/// <summary>The OpenAPI descriptions of the v2 routes, by method and path.</summary>
internal static class V2Docs
{
    private const string Instance = "/consumers/{group}/instances/{instance}";

    private static readonly Dictionary<string, RouteDoc> Docs = new()
    {
        ["GET /"] = new("Tells that the proxy responds."),
        ["POST /"] = new("Tells that the proxy responds."),
        ["GET /topics"] = new("The names of all topics.") { Response = typeof(IReadOnlyList<string>) },
        ["GET /topics/{topic}"] = new("A topic with its settings and partitions.") { Response = typeof(TopicResponse) },
        ["POST /topics/{topic}"] = new("Writes records to a topic.")
        {
            Body = typeof(ProduceBody),
            Response = typeof(ProduceResponse),
        },
        ["GET /topics/{topic}/partitions"] = new("The partitions of a topic.")
        {
            Response = typeof(IReadOnlyList<PartitionResponse>),
        },
        ["GET /topics/{topic}/partitions/{partition}"] = new("A partition.") { Response = typeof(PartitionResponse) },
        ["POST /topics/{topic}/partitions/{partition}"] =
            new("Writes records to a partition.") { Body = typeof(ProduceBody), Response = typeof(ProduceResponse) },
        ["GET /topics/{topic}/partitions/{partition}/offsets"] =
            new("The offsets of the first and the next record of a partition.") { Response = typeof(OffsetsResponse) },
        ["GET /brokers"] = new("The ids of the brokers.") { Response = typeof(BrokersResponse) },
        ["POST /consumers/{group}"] = new("Creates a consumer instance in a group.")
        {
            Response = typeof(InstanceResponse),
        },
        [$"DELETE {Instance}"] = new("Ends a consumer instance.") { Status = 204 },
        [$"POST {Instance}/subscription"] =
            new("Subscribes to topics, by their names or a pattern.") { Body = typeof(SubscriptionBody), Status = 204 },
        [$"GET {Instance}/subscription"] = new("The topics that the instance subscribes to.")
        {
            Response = typeof(TopicsResponse),
        },
        [$"DELETE {Instance}/subscription"] = new("Ends the subscription.") { Status = 204 },
        [$"POST {Instance}/assignments"] = new("Reads these partitions, without the group's help.")
        {
            Body = typeof(PartitionsBody),
            Status = 204,
        },
        [$"GET {Instance}/assignments"] = new("The partitions that the instance reads.")
        {
            Response = typeof(PartitionsBody),
        },
        [$"GET {Instance}/records"] = new("Reads the next records.")
        {
            Query =
            [
                new("timeout", "How many milliseconds to wait for records.", "integer"),
                new("max_bytes", "The most bytes of keys and values.", "integer")
            ],
        },
        [$"POST {Instance}/offsets"] = new("Commits offsets: those of the body, or of all records that were read."),
        [$"GET {Instance}/offsets"] =
            new("The offsets that the group has committed for the partitions of the body.")
            {
                Response = typeof(OffsetsBody),
            },
        [$"POST {Instance}/positions"] = new("Goes on at these offsets.")
        {
            Body = typeof(PositionsBody),
            Status = 204,
        },
        [$"POST {Instance}/positions/beginning"] =
            new("Goes on at the first records of the partitions.") { Body = typeof(PartitionsBody), Status = 204 },
        [$"POST {Instance}/positions/end"] = new("Goes on at the ends of the partitions.")
        {
            Body = typeof(PartitionsBody),
            Status = 204,
        },
    };

    /// <returns>An entry without a summary if the route is unknown.</returns>
    public static RouteDoc Find(string method, string path) =>
        Docs.GetValueOrDefault($"{method} {path}") ?? new RouteDoc("");
}

/// <summary>
/// The shape of a produce request, only for the OpenAPI document. Version 2 parses requests without these types.
/// </summary>
internal sealed record ProduceBody(
    IReadOnlyList<ProduceBodyRecord> Records,
    string? KeySchema,
    int? KeySchemaId,
    string? ValueSchema,
    int? ValueSchemaId);

internal sealed record ProduceBodyRecord(JsonElement? Key, JsonElement? Value, int? Partition);
