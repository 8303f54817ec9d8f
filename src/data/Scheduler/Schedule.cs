using Milena.Client;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>A record of a schedule topic that waits for its delivery.</summary>
/// <param name="Offset">Tells it from other schedules with its key.</param>
/// <param name="Headers">All headers of the record, also those that are not delivered.</param>
internal sealed record Schedule(long Offset, byte[] Key, long DueMs, byte[] Value, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers)
{
    public byte[]? DeliveredKey => Headers.LastOrDefault(header => header.Key == Schedules.KeyHeader, new("", Key)).Value;

    public IReadOnlyList<KeyValuePair<string, byte[]?>> DeliveredHeaders =>
        [.. Headers.Where(header => header.Key is not (Schedules.AtHeader or Schedules.AfterHeader or Schedules.KeyHeader))];

    /// <returns>Null for a tombstone, and for a record without a valid time, which only a mirror can bring.</returns>
    public static Schedule? Of(ConsumedRecord<byte[], byte[]> record) =>
        record is { Key: { } key, Value: { } value } && Schedules.TryFindDue(record.Headers, record.Timestamp, out var dueMs)
            ? new Schedule(record.Offset, key, dueMs, value, record.Headers)
            : null;
}
