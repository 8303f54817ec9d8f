using Milena.Model;

namespace Milena.Client;

/// <summary>How records are sent.</summary>
public sealed record ProducerOptions
{
    /// <summary>
    /// -1: all in-sync replicas have a record before it counts as sent; 1: its leader alone; 0: no response is awaited
    /// (<c>acks</c>).
    /// </summary>
    public short Acks { get; init; } = -1;

    /// <summary>How long a batch waits for more records before it is sent (<c>linger.ms</c>).</summary>
    public TimeSpan Linger { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// Bytes of records that fill a batch (<c>batch.size</c>). The Java client's default is 16 KiB; larger batches cost
    /// brokers and clients less for each record.
    /// </summary>
    public int BatchBytes { get; init; } = 262_144;

    /// <summary>
    /// Chooses partitions; <see cref="Partitioners"/> has those of other clients (<c>partitioner.class</c>).
    /// Keys for a schedule topic or a topic with a key index follow that topic's partitioner instead.
    /// </summary>
    public Partitioner Partitioner { get; init; } = Partitioners.Murmur2Random;

    /// <summary>The largest request, and with it the largest record (<c>max.request.size</c>).</summary>
    public int MaxRequestBytes { get; init; } = 1_048_576;

    /// <summary>
    /// Bytes that may wait to be sent; further calls wait until there is space (<c>buffer.memory</c>).
    /// </summary>
    public long BufferBytes { get; init; } = 32 << 20;

    /// <summary>
    /// How long a record may take, from the call to the acknowledgement (<c>delivery.timeout.ms</c>).
    /// </summary>
    public TimeSpan DeliveryTimeout { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>
    /// How long a record waits for its explicitly given partition to exist; null for
    /// <see cref="ClientOptions.CallTimeout"/>. Records for other partitions go ahead. With zero, the metadata is
    /// still refreshed once. If this option is set, buffered records also fail after their partition has been missing
    /// for this long (at least one second).
    /// </summary>
    public TimeSpan? UnknownPartitionTimeout { get; init; }

    /// <summary>The codec that compresses batches (<c>compression.type</c>).</summary>
    public CompressionCodec Compression { get; init; }

    /// <summary>Null is the codec's default (<c>compression.gzip.level</c> and the like).</summary>
    public int? CompressionLevel { get; init; }

    /// <summary>
    /// Makes brokers write each record once and in order, despite retries (<c>enable.idempotence</c>). Needs
    /// <see cref="Acks"/> -1.
    /// </summary>
    public bool Idempotent { get; init; } = true;

    /// <summary>
    /// Makes the producer transactional: it can then send only in transactions. A newer producer with the same id
    /// fences this one (<c>transactional.id</c>).
    /// </summary>
    public string? TransactionalId { get; init; }

    /// <summary>
    /// After this time the cluster aborts a transaction that is still open (<c>transaction.timeout.ms</c>).
    /// </summary>
    public TimeSpan TransactionTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The most requests in flight to one broker, at most 5 for an idempotent producer
    /// (<c>max.in.flight.requests.per.connection</c>).
    /// </summary>
    public int MaxInFlight { get; init; } = 5;

    /// <summary>
    /// Returns a copy under which an acknowledged record is durable: acks=all, idempotence, and no transactions.
    /// </summary>
    internal ProducerOptions WithAllAcks() =>
        this with
        {
            Acks = -1,
            Idempotent = true,
            MaxInFlight = new ProducerOptions().MaxInFlight,
            TransactionalId = null,
        };
}
