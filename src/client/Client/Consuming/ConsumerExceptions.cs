using Milena.Model;

namespace Milena.Client;

/// <summary>Offsets were not committed, because this consumer has lost its place in the group or its partitions: others may read the same records.</summary>
/// <remarks>Read on: the consumer joins again, and the group goes on where the last commit was.</remarks>
public sealed class CommitFailedException(ErrorCode code, string message) : ClientException(code, message);

/// <summary>A partition has no valid offset to read from, and <see cref="ConsumerOptions.OffsetReset"/> is <see cref="OffsetReset.None"/>.</summary>
/// <remarks>Seek to an offset, and read on.</remarks>
/// <param name="offset">Where reading was to go on; null where nothing was committed.</param>
/// <param name="endOffset">Where the log was cut, after a leader without the last records took over; null where it was not.</param>
public sealed class OffsetLostException(TopicPartition partition, long? offset, long? endOffset, string message) : ClientException(ErrorCode.OffsetOutOfRange, message)
{
    public TopicPartition Partition { get; } = partition;

    public long? Offset { get; } = offset;

    public long? EndOffset { get; } = endOffset;
}

/// <summary>A record that cannot be given to the application.</summary>
/// <remarks>
/// When its key or value is not what the serde expects, the next call goes on behind it. When its batch is damaged (<see cref="ErrorCode.CorruptMessage"/>), the next call asks for
/// it again: seek to <see cref="NextOffset"/> to leave it out.
/// </remarks>
public sealed class UnreadableRecordException(ErrorCode code, TopicPartition partition, long offset, long nextOffset, string message, Exception? inner = null)
    : ClientException(code, $"{partition}, offset {offset}: {message}", inner)
{
    public TopicPartition Partition { get; } = partition;

    public long Offset { get; } = offset;

    /// <summary>Where reading can go on.</summary>
    public long NextOffset { get; } = nextOffset;

    /// <summary>The bytes as they were sent; null where there are none, or where they are damaged.</summary>
    public byte[]? Key { get; init; }

    /// <summary>As <see cref="Key"/>.</summary>
    public byte[]? Value { get; init; }

    /// <summary>None where the batch is damaged.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>> Headers { get; init; } = [];

    /// <summary>Null where the batch is damaged.</summary>
    public DateTimeOffset? Timestamp { get; init; }
}
