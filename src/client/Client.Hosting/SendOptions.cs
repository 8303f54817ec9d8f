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

    /// <summary>Writes the value. Null for the default format.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>The record's headers; null for none.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers { get; init; }

    /// <summary>
    /// For a record that is sent to a schedule topic, the time at which it is delivered to the target topic. Null for
    /// an ordinary record.
    /// </summary>
    /// <remarks>
    /// Cannot be combined with <see cref="Partition"/> or <see cref="Timestamp"/>. Sending fails if the topic is not a
    /// schedule topic.
    /// </remarks>
    public DateTimeOffset? DeliverAt { get; init; }

    /// <summary>
    /// With <see cref="DeliverAt"/>, the name by which the schedule is replaced or cancelled. Null for the record's
    /// key.
    /// </summary>
    public string? ScheduleId { get; init; }
}
