using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Offsets were not committed, because this consumer was removed from the group or lost its partitions. Other members
/// may read the same records.
/// </summary>
/// <remarks>Continue reading: the consumer joins again, and the group resumes at the last commit.</remarks>
public sealed class CommitFailedException(ErrorCode code, string message) : ClientException(code, message);

/// <summary>
/// A partition has no valid offset to read from, and <see cref="ConsumerOptions.OffsetReset"/> is
/// <see cref="OffsetReset.None"/>.
/// </summary>
/// <remarks>Seek to an offset, and continue reading.</remarks>
/// <param name="offset">The offset that was to be read next; null if nothing was committed.</param>
/// <param name="endOffset">
/// Where the log was truncated, after a leader without the last records took over; null if it was not truncated.
/// </param>
public sealed class OffsetLostException(TopicPartition partition, long? offset, long? endOffset, string message)
    : ClientException(ErrorCode.OffsetOutOfRange, message)
{
    /// <summary>The partition that has no valid offset.</summary>
    public TopicPartition Partition { get; } = partition;

    /// <summary>The offset that was to be read next; null if nothing was committed.</summary>
    public long? Offset { get; } = offset;

    /// <summary>Where the log was truncated; null if it was not.</summary>
    public long? EndOffset { get; } = endOffset;
}

/// <summary>A record that cannot be given to the application.</summary>
/// <remarks>
/// When its key or value is not what the serde expects, the next call continues after it. When its batch is damaged
/// (<see cref="ErrorCode.CorruptMessage"/>), the next call fetches it again: seek to <see cref="NextOffset"/> to skip
/// it.
/// </remarks>
public sealed class UnreadableRecordException(
    ErrorCode code, TopicPartition partition, long offset, long nextOffset, string message, Exception? inner = null)
    : ClientException(code, $"{partition}, offset {offset}: {message}", inner)
{
    /// <summary>The partition that holds the record.</summary>
    public TopicPartition Partition { get; } = partition;

    /// <summary>The offset of the record, or the first unread one of a damaged batch.</summary>
    public long Offset { get; } = offset;

    /// <summary>Where reading can continue.</summary>
    public long NextOffset { get; } = nextOffset;

    /// <summary>The raw key; null if the record has no key or the batch is damaged.</summary>
    public byte[]? Key { get; init; }

    /// <summary>The raw value; null for a tombstone or if the batch is damaged.</summary>
    public byte[]? Value { get; init; }

    /// <summary>The record's headers; empty if the batch is damaged.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>> Headers { get; init; } = [];

    /// <summary>Null if the batch is damaged.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    private string Reason { get; } = message;

    /// <summary>Creates the exception for a key or value that its serde has refused.</summary>
    internal static UnreadableRecordException FromSerdeError(
        ConsumedRecord<byte[], byte[]> record, bool isKey, Type expected, Exception error)
    {
        var part = isKey ? "key" : "value";
        var reason = $"the {part} is no {expected.Name}: {error.Message}";
        return new(ErrorCode.InvalidRecord, record.TopicPartition, record.Offset, record.Offset + 1, reason, error)
        {
            Key = record.Key,
            Value = record.Value,
            Headers = record.Headers,
            Timestamp = record.Timestamp,
        };
    }

    /// <summary>
    /// A copy whose message also says how to skip the record, which depends on the API that has read it.
    /// </summary>
    internal UnreadableRecordException WithAdvice(string advice) =>
        new(Code, Partition, Offset, NextOffset, $"{Reason.TrimEnd('.')}. {advice}", InnerException)
        {
            Key = Key,
            Value = Value,
            Headers = Headers,
            Timestamp = Timestamp,
        };
}
