using Milena.Client;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>A record of a schedule topic that waits for its delivery.</summary>
/// <param name="Offset">The record's offset, which distinguishes it from other schedules with the same key.</param>
/// <param name="Headers">All headers of the record, including the scheduling headers, which are not delivered.</param>
internal sealed record Schedule(
    long Offset, byte[] Key, long DueMs, byte[] Value, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers)
{
    /// <summary>The value of the key header, or the schedule's own key if it has no such header.</summary>
    public byte[]? DeliveredKey =>
        Headers.LastOrDefault(header => header.Key == Schedules.KeyHeader, new("", Key)).Value;

    public IReadOnlyList<KeyValuePair<string, byte[]?>> DeliveredHeaders =>
        [
            .. Headers.Where(
                header => header.Key is not (Schedules.AtHeader or Schedules.AfterHeader or Schedules.KeyHeader)),
        ];

    /// <returns>Null for a tombstone or a record without a valid due time. Only mirrors can write the latter.</returns>
    public static Schedule? FromRecord(ConsumedRecord<byte[], byte[]> record)
    {
        if (record is not { Key: { } key, Value: { } value }
            || !Schedules.TryFindDue(record.Headers, record.Timestamp, out var dueMs))
        {
            return null;
        }

        return new Schedule(record.Offset, key, dueMs, value, record.Headers);
    }
}
