namespace Milena.Client.Hosting;

/// <summary>How <see cref="IMilenaProducer"/> sends one record. What is left out has the client's default.</summary>
public sealed record SendOptions<TKey, TValue>
{
    /// <summary>Null lets the producer's partitioner choose.</summary>
    public int? Partition { get; init; }

    /// <summary>Null for the current time.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>Writes the key. Null for the default format: see <see cref="ClientOptions.DefaultSerdes"/>.</summary>
    public ISerde<TKey>? Keys { get; init; }

    /// <summary>Writes the value. Null as for <see cref="Keys"/>.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>The record's headers; null for none.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers { get; init; }

    /// <summary>
    /// When the record is to appear in the target of the schedule topic to which it is sent. Null for an ordinary
    /// record.
    /// </summary>
    /// <remarks>
    /// It excludes <see cref="Partition"/> and <see cref="Timestamp"/>. Sending fails if the topic is no schedule
    /// topic.
    /// </remarks>
    public DateTimeOffset? DeliverAt { get; init; }

    /// <summary>
    /// With <see cref="DeliverAt"/>, the name by which the schedule is replaced or cancelled. Null for the record's
    /// key.
    /// </summary>
    public string? ScheduleId { get; init; }
}
