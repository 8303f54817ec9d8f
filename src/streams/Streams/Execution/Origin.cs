using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>A header that identifies the task that wrote a record to a <see cref="TimedTopic"/>. The reading task removes it.</summary>
/// <remarks>Big-endian: the topic's number (16 bits), the writer (32), and the limit (64) where there is one.</remarks>
/// <param name="Writer">The partition number of the writing task.</param>
/// <param name="LimitMs">
/// The writer may still send earlier records, down to this time, because it reads timed topics itself or waits for service calls.
/// </param>
internal readonly record struct Origin(int Writer, long LimitMs)
{
    private const string Header = "milena.from";
    private const int LimitAt = sizeof(short) + sizeof(int);

    /// <returns>Null for a record that an earlier version has written, which may carry the header of an earlier topic.</returns>
    public static Origin? Take(TimedTopic topic, ref IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        for (var i = headers.Count - 1; i >= 0; i--)
        {
            if (headers[i] is { Key: Header, Value: { Length: LimitAt or LimitAt + sizeof(long) } bytes })
            {
                headers = headers.Count == 1 ? [] : [.. headers.Where(header => header.Key != Header)];
                var limitMs = bytes.Length > LimitAt ? BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(LimitAt)) : long.MaxValue;
                var writer = BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(sizeof(short)));
                return BinaryPrimitives.ReadInt16BigEndian(bytes) == topic.Number ? new Origin(writer, limitMs) : null;
            }
        }

        return null;
    }

    public KeyValuePair<string, byte[]?> HeaderFor(TimedTopic topic)
    {
        var bytes = new byte[LimitMs == long.MaxValue ? LimitAt : LimitAt + sizeof(long)];
        BinaryPrimitives.WriteInt16BigEndian(bytes, (short)topic.Number);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(sizeof(short)), Writer);
        if (bytes.Length > LimitAt)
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
