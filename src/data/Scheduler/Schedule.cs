using System.Globalization;
using System.Text;
using Milena.Client;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>A record of a schedule topic that waits for its delivery.</summary>
/// <param name="Offset">The record's offset, which distinguishes it from other schedules with the same key.</param>
/// <param name="Headers">All headers of the record, including the scheduling headers, which are not delivered.</param>
internal sealed record Schedule(
    long Offset, byte[] Key, long DueMs, byte[] Value, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers)
{
    public byte[]? DeliveredKey => Schedules.GetDeliveredKey(Key, Headers);

    /// <summary>Null if the broker that has stored the schedule had no authorizer, or ran 0.5.0.</summary>
    public string? Owner => Headers.LastOrDefault(header => header.Key == Schedules.OwnerHeader).Value is { } text
        ? Encoding.UTF8.GetString(text)
        : null;

    public IReadOnlyList<KeyValuePair<string, byte[]?>> TombstoneHeaders =>
        [new(Schedules.SentHeader, Encoding.ASCII.GetBytes(Offset.ToString(CultureInfo.InvariantCulture)))];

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
