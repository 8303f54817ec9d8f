using Milena.RestProxy.V3.Consuming;

namespace Milena.RestProxy.V3.Keys;

/// <summary>A page of one key's records. Used only for the OpenAPI document; responses are written directly.</summary>
internal sealed record KeyRecordsData(long Version, IReadOnlyList<ConsumedRecordData> Records, long? NextVersion);

internal sealed record KeyVersionData(long Version);

/// <param name="Version">The key's actual version.</param>
internal sealed record VersionConflictData(int ErrorCode, string Message, long Version);
