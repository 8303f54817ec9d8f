using Milena.RestProxy.V3.Consuming;

namespace Milena.RestProxy.V3.Keys;

/// <summary>Describes a page in the OpenAPI document. Pages are written without it.</summary>
internal sealed record KeyRecordsData(long Version, IReadOnlyList<ConsumedRecordData> Records, long? NextVersion);

internal sealed record KeyVersionData(long Version);

/// <param name="Version">The key's actual version.</param>
internal sealed record VersionConflictData(int ErrorCode, string Message, long Version);
