using System.Text.Json;
using Milena.RestProxy.V3.Producing;

namespace Milena.RestProxy.V3.Consuming;

// These types describe consumed records in the OpenAPI document.

internal sealed record ConsumedRecordData(
    int PartitionId,
    long Offset,
    DateTimeOffset Timestamp,
    IReadOnlyList<ProduceHeader> Headers,
    ConsumedData? Key,
    ConsumedData? Value);

/// <param name="Message">Why the data is not in the format that was asked for.</param>
internal sealed record ConsumedData(string Type, int? SchemaId, JsonElement Data, string? Message);
