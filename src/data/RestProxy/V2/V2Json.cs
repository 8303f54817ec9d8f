using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Milena.RestProxy.V2;

internal sealed record TopicResponse(
    string Name, IReadOnlyDictionary<string, string?> Configs, IReadOnlyList<PartitionResponse> Partitions);

internal sealed record PartitionResponse(int Partition, int Leader, IReadOnlyList<ReplicaResponse> Replicas);

internal sealed record ReplicaResponse(int Broker, bool Leader, bool InSync);

internal sealed record OffsetsResponse(long BeginningOffset, long EndOffset);

internal sealed record BrokersResponse(IReadOnlyList<int> Brokers);

/// <param name="Offset">-1 if the record was a duplicate and the broker did not report its offset.</param>
internal sealed record SentResponse(int? Partition, long? Offset, int? ErrorCode, string? Error);

internal sealed record ProduceResponse(IReadOnlyList<SentResponse> Offsets, int? KeySchemaId, int? ValueSchemaId);

internal sealed record InstanceResponse(string InstanceId, string BaseUri);

internal sealed record TopicsResponse(IReadOnlyList<string> Topics);

internal sealed record PartitionBody(string Topic, int Partition) : V2Body
{
    protected override void Check() => ThrowIfNegative("partition", Partition);
}

internal sealed record PartitionsBody(IReadOnlyList<PartitionBody> Partitions) : V2Body;

internal sealed record OffsetBody(string Topic, int Partition, long Offset, string? Metadata = null) : V2Body
{
    protected override void Check()
    {
        ThrowIfNegative("partition", Partition);
        ThrowIfNegative("offset", Offset);
    }
}

internal sealed record OffsetsBody(IReadOnlyList<OffsetBody> Offsets) : V2Body;

internal sealed record TimeBody(string Topic, int Partition, DateTimeOffset Timestamp, string? Metadata = null)
    : V2Body;

internal sealed record PositionsBody(
    IReadOnlyList<OffsetBody>? Offsets = null, IReadOnlyList<TimeBody>? Timestamps = null) : V2Body;

internal sealed record SubscriptionBody(IReadOnlyList<string>? Topics = null, string? TopicPattern = null) : V2Body;

/// <summary>
/// The base of JSON objects in requests. Unknown fields are rejected, because they are typos or unsupported options.
/// </summary>
internal abstract record V2Body : IJsonOnDeserialized
{
    /// <summary>Collects the JSON fields that match no property.</summary>
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? Others { get; set; }

    public void OnDeserialized()
    {
        if (Others is { Count: > 0 } others)
        {
            throw V2Errors.UnknownField(others.Keys.First());
        }

        Check();
    }

    protected static void ThrowIfNegative(string field, long number)
    {
        if (number < 0)
        {
            throw V2Errors.Malformed($"{field} must be 0 or more, and is {number}.");
        }
    }

    /// <summary>Validates the values after deserialization.</summary>
    protected virtual void Check()
    {
    }
}

[JsonSerializable(typeof(IReadOnlyList<string>))]
[JsonSerializable(typeof(TopicResponse))]
[JsonSerializable(typeof(IReadOnlyList<PartitionResponse>))]
[JsonSerializable(typeof(OffsetsResponse))]
[JsonSerializable(typeof(BrokersResponse))]
[JsonSerializable(typeof(ProduceResponse))]
[JsonSerializable(typeof(InstanceResponse))]
[JsonSerializable(typeof(TopicsResponse))]
[JsonSerializable(typeof(PartitionsBody))]
[JsonSerializable(typeof(OffsetsBody))]
[JsonSerializable(typeof(PositionsBody))]
[JsonSerializable(typeof(SubscriptionBody))]
internal sealed partial class V2Json : JsonSerializerContext
{
    public static V2Json Relaxed { get; } = new(new JsonSerializerOptions
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        NumberHandling = JsonNumberHandling.AllowReadingFromString,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });
}
