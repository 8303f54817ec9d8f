namespace Milena.Connect.Api;

/// <summary>A record that passes through a source, transforms or a sink.</summary>
/// <param name="Topic">Where the record goes, or came from.</param>
/// <param name="Partition">Null lets the producer choose.</param>
/// <param name="KeySchema">Null if the key has no known schema.</param>
/// <param name="ValueSchema">Null if the value has no known schema.</param>
/// <param name="Timestamp">Null for the time of sending.</param>
public abstract record ConnectRecord(
    string Topic,
    int? Partition,
    Schema? KeySchema,
    object? Key,
    Schema? ValueSchema,
    object? Value,
    DateTimeOffset? Timestamp)
{
    /// <summary>The headers in their order. A name may occur more than once.</summary>
    public IReadOnlyList<Header> Headers { get; init; } = [];

    /// <summary>Whether the value is null, which marks the record's key as deleted.</summary>
    public bool IsTombstone => Value is null;
}

/// <summary>A record that a source has read somewhere.</summary>
/// <param name="SourcePartition">
/// Identifies where the record was read, such as a file or a table. Values may be numbers, strings, booleans or null.
/// </param>
/// <param name="SourceOffset">Where to continue after this record, once it has arrived in its topic.</param>
public sealed record SourceRecord(
    IReadOnlyDictionary<string, object?> SourcePartition,
    IReadOnlyDictionary<string, object?> SourceOffset,
    string Topic,
    Schema? ValueSchema,
    object? Value,
    Schema? KeySchema = null,
    object? Key = null,
    int? Partition = null,
    DateTimeOffset? Timestamp = null)
    : ConnectRecord(Topic, Partition, KeySchema, Key, ValueSchema, Value, Timestamp)
{
    /// <summary>Whether this carries only an offset, and no record.</summary>
    public bool IsOffsetAlone { get; private init; }

    /// <summary>The step of <see cref="OfRefresh"/> that this carries with its offset.</summary>
    public RefreshStep Refresh { get; private init; }

    /// <summary>
    /// Creates a record that carries only an offset. The worker stores the offset soon after all earlier records have
    /// been written, and then passes this record to <see cref="SourceTask.ArrivedAsync"/>. From then on, the source may
    /// discard the data before the offset.
    /// </summary>
    public static SourceRecord OfOffset(
        IReadOnlyDictionary<string, object?> sourcePartition, IReadOnlyDictionary<string, object?> sourceOffset) =>
        new(sourcePartition, sourceOffset, Topic: "", ValueSchema: null, Value: null) { IsOffsetAlone = true };

    /// <summary>
    /// Creates a record that carries an offset, as <see cref="OfOffset"/> does, and begins or ends the refresh of a
    /// topic. A refresh deletes the keys that the source does not write between its two steps.
    /// </summary>
    /// <remarks>
    /// The task must be the topic's only writer, and needs the right to read it. A task that restarts must begin again.
    /// Transforms do not apply, and each step commits the task's open transaction.
    /// </remarks>
    public static SourceRecord OfRefresh(
        IReadOnlyDictionary<string, object?> sourcePartition,
        IReadOnlyDictionary<string, object?> sourceOffset,
        string topic,
        RefreshStep step) =>
        OfOffset(sourcePartition, sourceOffset) with { Topic = topic, Refresh = step };
}

/// <summary>A record of a topic, on its way into a sink.</summary>
public sealed record SinkRecord : ConnectRecord
{
    /// <summary>Creates a record whose topic and partition are those of its origin.</summary>
    public SinkRecord(
        RecordOrigin origin,
        Schema? keySchema,
        object? key,
        Schema? valueSchema,
        object? value,
        DateTimeOffset? timestamp = null)
        : base(origin.Topic, origin.Partition, keySchema, key, valueSchema, value, timestamp) => Origin = origin;

    /// <summary>
    /// Where the record was read, even if transforms changed its topic. A sink stores this for exactly-once delivery,
    /// and commits it.
    /// </summary>
    public RecordOrigin Origin { get; }

    /// <summary>The history of the origin's partition.</summary>
    public PartitionHistory History { get; init; } = PartitionHistory.Unforked;

    /// <summary>
    /// The record's offset as a consumer sees it, for use in messages. After a cluster failover, the offset in
    /// <see cref="Origin"/> is larger than this one; see <see cref="PartitionHistory"/>.
    /// </summary>
    public long LogOffset => History.ToLogOffset(Origin.Offset);
}

/// <summary>
/// A record's position. It is unique even across a cluster failover: see <see cref="PartitionHistory"/>.
/// </summary>
public readonly record struct RecordOrigin(string Topic, int Partition, long Offset);

/// <summary>A partition that a sink task has been given.</summary>
public readonly record struct SinkPartition(string Topic, int Partition);
