using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>
/// A header that identifies the task that wrote a record to a <see cref="TimedTopic"/>. The reading task removes it.
/// </summary>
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
/// The lowest timestamp that the writer may still send. A writer can have older records pending if it reads timed
/// topics itself or waits for service calls. <see cref="long.MaxValue"/> means no limit.
/// </param>
internal readonly record struct Origin(int Writer, long LimitMs)
{
    private const string HeaderKey = "milena.from";
    private const int WriterPosition = sizeof(short);
    private const int LimitPosition = sizeof(short) + sizeof(int);
    private const int SizeWithoutLimit = LimitPosition;
    private const int SizeWithLimit = LimitPosition + sizeof(long);

    /// <returns>
    /// Null if the record has no origin header for this topic. Other writers add none, but may pass on the header of
    /// an upstream topic.
    /// </returns>
    public static Origin? ExtractFromHeaders(TimedTopic topic, ref IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        for (var i = headers.Count - 1; i >= 0; i--)
        {
            if (headers[i] is not { Key: HeaderKey, Value: { Length: SizeWithoutLimit or SizeWithLimit } bytes })
            {
                continue;
            }

            headers = headers.Count == 1 ? [] : [.. headers.Where(header => header.Key != HeaderKey)];
            if (BinaryPrimitives.ReadInt16BigEndian(bytes) != topic.Number)
            {
                return null;
            }

            var writer = BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(WriterPosition));
            var hasLimit = bytes.Length > LimitPosition;
            var limitMs = hasLimit ? BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(LimitPosition)) : long.MaxValue;
            return new Origin(writer, limitMs);
        }

        return null;
    }

    public KeyValuePair<string, byte[]?> CreateHeader(TimedTopic topic)
    {
        var hasLimit = LimitMs != long.MaxValue;
        var bytes = new byte[hasLimit ? SizeWithLimit : SizeWithoutLimit];
        BinaryPrimitives.WriteInt16BigEndian(bytes, (short)topic.Number);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(WriterPosition), Writer);
        if (hasLimit)
        {
            BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(LimitPosition), LimitMs);
        }

        return new(HeaderKey, bytes);
    }
}

/// <summary>Adds the origin header to the records that one task writes to one topic.</summary>
internal sealed class OriginHeaders(TimedTopic topic, TaskContext context)
{
    private readonly IReadOnlySet<int> _upstreamTopics = context.Watermarks.GetUpstreamTopicNumbers(topic);
    private KeyValuePair<string, byte[]?>[]? _originOnlyHeaders;
    private long _limitMs;

    public IReadOnlyList<KeyValuePair<string, byte[]?>> AddTo(IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        var limitMs = Math.Min(
            context.Watermarks.GetLowestTimeMs(_upstreamTopics), context.Calls.EarliestPendingTimeMs);
        if (_originOnlyHeaders is null || limitMs != _limitMs)
        {
            _originOnlyHeaders = [new Origin(context.Id.Partition, limitMs).CreateHeader(topic)];
            _limitMs = limitMs;
        }

        return headers.Count == 0 ? _originOnlyHeaders : [.. headers, _originOnlyHeaders[0]];
    }
}
