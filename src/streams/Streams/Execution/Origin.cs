using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>A header that identifies the task that wrote a record to a <see cref="TimedTopic"/>. The reading task removes it.</summary>
/// <remarks>
/// The header's value, big-endian:
/// <code>
/// position  type   field
/// 0         int16  number of the topic
/// 2         int32  writer
/// 6         int64  limit; absent if there is none
/// </code>
/// </remarks>
/// <param name="Writer">The partition number of the writing task.</param>
/// <param name="LimitMs">
/// The writer may still send earlier records, down to this time, because it reads timed topics itself or waits for service calls.
/// </param>
internal readonly record struct Origin(int Writer, long LimitMs)
{
    private const string Header = "milena.from";
    private const int WriterPosition = sizeof(short);
    private const int LimitAt = sizeof(short) + sizeof(int);

    /// <returns>Null for a record that an earlier version has written, which may carry the header of an earlier topic.</returns>
    public static Origin? Take(TimedTopic topic, ref IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        for (var i = headers.Count - 1; i >= 0; i--)
        {
            if (headers[i] is not { Key: Header, Value: { Length: LimitAt or LimitAt + sizeof(long) } bytes })
            {
                continue;
            }

            headers = headers.Count == 1 ? [] : [.. headers.Where(header => header.Key != Header)];
            if (BinaryPrimitives.ReadInt16BigEndian(bytes) != topic.Number)
            {
                return null;
            }

            var writer = BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(WriterPosition));
            var hasLimit = bytes.Length > LimitAt;
            var limitMs = hasLimit ? BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(LimitAt)) : long.MaxValue;
            return new Origin(writer, limitMs);
        }

        return null;
    }

    public KeyValuePair<string, byte[]?> HeaderFor(TimedTopic topic)
    {
        var hasLimit = LimitMs != long.MaxValue;
        var bytes = new byte[hasLimit ? LimitAt + sizeof(long) : LimitAt];
        BinaryPrimitives.WriteInt16BigEndian(bytes, (short)topic.Number);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(WriterPosition), Writer);
        if (hasLimit)
        {
            BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(LimitAt), LimitMs);
        }

        return new(Header, bytes);
    }
}

/// <summary>Adds the origin header to the records that one task writes to one topic.</summary>
internal sealed class OriginHeaders(TimedTopic topic, TaskContext context)
{
    private readonly IReadOnlySet<int> _feeding = context.Watermarks.Feeding(topic);
    private KeyValuePair<string, byte[]?>[]? _alone;
    private long _limitMs;

    public IReadOnlyList<KeyValuePair<string, byte[]?>> AddTo(IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        var limitMs = Math.Min(context.Watermarks.Lowest(_feeding), context.Calls.FirstHeldMs);
        if (_alone is null || limitMs != _limitMs)
        {
            _alone = [new Origin(context.Id.Partition, limitMs).HeaderFor(topic)];
            _limitMs = limitMs;
        }

        return headers.Count == 0 ? _alone : [.. headers, _alone[0]];
    }
}
