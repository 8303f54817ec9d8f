using Akka;

namespace Milena.Client.Akka;

/// <summary>A record to be sent.</summary>
public sealed record ProducerRecord<TKey, TValue>(string Topic, TKey? Key, TValue? Value)
{
    /// <summary>Null: chosen by the producer's partitioner.</summary>
    public int? Partition { get; init; }

    /// <summary>The record's timestamp. Null uses the current time.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>Null for none. They must not change until the record is acknowledged.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers { get; init; }
}

/// <summary>
/// The records to send for one stream element, and a value that is passed downstream after they are acknowledged.
/// </summary>
/// <param name="PassThrough">For example, the <see cref="CommittableOffset"/> of the input record.</param>
public sealed record ProducerMessage<TKey, TValue, TPassThrough>(
    IReadOnlyList<ProducerRecord<TKey, TValue>> Records, TPassThrough PassThrough);

/// <summary>Makes the elements that the flows and sinks of <see cref="MilenaProducer"/> take.</summary>
public static class ProducerMessage
{
    /// <summary>Sends one record, in a stream with a context.</summary>
    public static ProducerMessage<TKey, TValue, NotUsed> Single<TKey, TValue>(ProducerRecord<TKey, TValue> record) =>
        new([record], NotUsed.Instance);

    /// <summary>Sends several records or none, in a stream with a context.</summary>
    public static ProducerMessage<TKey, TValue, NotUsed> Multi<TKey, TValue>(
        IReadOnlyList<ProducerRecord<TKey, TValue>> records) =>
        new(records, NotUsed.Instance);

    /// <summary>Sends one record.</summary>
    public static ProducerMessage<TKey, TValue, TPassThrough> Single<TKey, TValue, TPassThrough>(
        ProducerRecord<TKey, TValue> record, TPassThrough passThrough) => new([record], passThrough);

    /// <summary>Sends several records, in their order.</summary>
    public static ProducerMessage<TKey, TValue, TPassThrough> Multi<TKey, TValue, TPassThrough>(
        IReadOnlyList<ProducerRecord<TKey, TValue>> records, TPassThrough passThrough) => new(records, passThrough);

    /// <summary>Sends nothing. Use it for a filtered-out element whose offset must still be committed.</summary>
    public static ProducerMessage<TKey, TValue, TPassThrough> PassThrough<TKey, TValue, TPassThrough>(
        TPassThrough passThrough) =>
        new([], passThrough);
}

/// <summary>The result of sending a <see cref="ProducerMessage{TKey, TValue, TPassThrough}"/>.</summary>
/// <param name="Positions">Where its records were written, in their order.</param>
public sealed record ProducerResult<TKey, TValue, TPassThrough>(
    ProducerMessage<TKey, TValue, TPassThrough> Message, IReadOnlyList<RecordPosition> Positions)
{
    /// <summary>The value that the message has carried along.</summary>
    public TPassThrough PassThrough => Message.PassThrough;
}
