using System.Security.Cryptography;
using System.Text;
using Milena.Model;
using Milena.Platform;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>The ids of the inbox's rows for one record.</summary>
/// <param name="Id">A hash of the record's <c>outbox.id</c>, or else of its position and timestamp.</param>
/// <param name="ContentId">
/// A hash that also covers key and value, because a restored or recreated topic can give the same position and
/// timestamp to another record, and an application can copy an <c>outbox.id</c>. Null if the bytes are unknown.
/// </param>
internal sealed record InboxIdentity(Guid Id, Guid? ContentId, string Topic, int Partition, long Offset)
{
    public IEnumerable<Guid> RowIds => ContentId is { } contentId ? [Id, contentId] : [Id];

    public static InboxIdentity Create<TKey, TValue>(ConsumedRecord<TKey, TValue> record, string group)
    {
        var outboxId = ForwardedHeaders.FindOutboxId(record.Headers, record.Topic);
        var identity = outboxId ?? FormattableString.Invariant(
            $"{record.Topic} {record.Partition} {record.Offset} {record.Timestamp.ToUnixTimeMilliseconds()}");
        Guid? contentId = null;
        if (HashPart(record.Key) is { } key && HashPart(record.Value) is { } value)
        {
            contentId = HashId(group, $"{identity} {key} {value}");
        }

        return new(HashId(group, identity), contentId, record.Topic, record.Partition, record.Offset);
    }

    private static Guid HashId(string group, string identity) =>
        new(SHA256.HashData(Encoding.UTF8.GetBytes($"{group}\0{identity}")).AsSpan(0, 16));

    /// <returns>Null for a deserialized key or value, which may change with the application's serdes.</returns>
    private static string? HashPart<T>(T? part)
    {
        if (typeof(T) != typeof(byte[]))
        {
            return null;
        }

        return Convert.ToHexString(SHA256.HashData(part as byte[] ?? []));
    }
}
