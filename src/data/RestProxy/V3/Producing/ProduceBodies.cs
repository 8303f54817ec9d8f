using System.Text.Json;

namespace Milena.RestProxy.V3.Producing;

// These types exist only for the OpenAPI document. Records are read and responses are written without them.

internal sealed record ProduceRecordRequest(
    int? PartitionId,
    IReadOnlyList<ProduceHeader>? Headers,
    ProduceData? Key,
    ProduceData? Value,
    DateTimeOffset? Timestamp);

internal sealed record ProduceHeader(string Name, string? Value);

internal sealed record ProduceData(
    string? Type,
    string? Subject,
    string? SubjectNameStrategy,
    int? SchemaId,
    int? SchemaVersion,
    string? Schema,
    JsonElement? Data);

internal sealed record ProduceRecordResponse(
    int ErrorCode,
    string? Message,
    string? ClusterId,
    string? TopicName,
    int? PartitionId,
    long? Offset,
    DateTimeOffset? Timestamp,
    ProducedData? Key,
    ProducedData? Value);

internal sealed record ProducedData(string Type, string? Subject, int? SchemaId, int? SchemaVersion, int Size);

internal sealed record ProduceBatchRequest(IReadOnlyList<ProduceBatchEntry> Entries);

internal sealed record ProduceBatchEntry(
    string Id,
    int? PartitionId,
    IReadOnlyList<ProduceHeader>? Headers,
    ProduceData? Key,
    ProduceData? Value,
    DateTimeOffset? Timestamp);

internal sealed record ProduceBatchResponse(
    IReadOnlyList<ProduceBatchSuccess> Successes, IReadOnlyList<ProduceBatchFailure> Failures);

internal sealed record ProduceBatchSuccess(
    string Id,
    string ClusterId,
    string TopicName,
    int PartitionId,
    long Offset,
    DateTimeOffset Timestamp,
    ProducedData? Key,
    ProducedData? Value);

internal sealed record ProduceBatchFailure(string Id, int ErrorCode, string Message);
