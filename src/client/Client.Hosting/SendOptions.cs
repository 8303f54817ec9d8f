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
}
