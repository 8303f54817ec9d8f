using System.IO.Hashing;
using Milena.Model;

namespace Milena.Client;

/// <summary>Chooses the partition of a record.</summary>
/// <param name="key">Empty if the record has none.</param>
/// <param name="hasKey">False for a key that is null.</param>
/// <param name="partitions">The topic's partition count.</param>
/// <returns>
/// The zero-based partition index, or null to let the producer choose. The producer then fills one batch at a time,
/// and prefers partitions with short queues.
/// </returns>
public delegate int? Partitioner(string topic, ReadOnlySpan<byte> key, bool hasKey, int partitions);

/// <summary>
/// The partitioners of other Kafka clients. Producers with the same partitioner send a key to the same partition.
/// </summary>
/// <remarks>
/// The names follow librdkafka. Partitioners whose name ends in Random send null keys to any partition. The others
/// treat a null key as an empty key.
/// </remarks>
public static class Partitioners
{
    private const uint Fnv1aOffsetBasis = 0x811C9DC5;
    private const uint Fnv1aPrime = 0x01000193;

    /// <summary>The default partitioner of the Java client and of this client.</summary>
    public static Partitioner Murmur2Random { get; } =
        static (_, key, hasKey, partitions) => hasKey ? Murmur2Hash.PartitionOf(key, partitions) : null;

    /// <summary>As <see cref="Murmur2Random"/>, but all records without a key go to one partition.</summary>
    public static Partitioner Murmur2 { get; } =
        static (_, key, _, partitions) => Murmur2Hash.PartitionOf(key, partitions);

    /// <summary>
    /// The default of librdkafka, and so of Confluent's clients for .NET, Go and Python. Empty keys go to any
    /// partition, too.
    /// </summary>
    public static Partitioner ConsistentRandom { get; } =
        static (_, key, _, partitions) => key.Length > 0 ? PartitionByCrc32(key, partitions) : null;

    /// <summary>
    /// As <see cref="ConsistentRandom"/>, but all records with an empty key or none go to one partition.
    /// </summary>
    public static Partitioner Consistent { get; } = static (_, key, _, partitions) => PartitionByCrc32(key, partitions);

    /// <summary>Sarama's default.</summary>
    public static Partitioner Fnv1aRandom { get; } =
        static (_, key, hasKey, partitions) => hasKey ? PartitionByFnv1a(key, partitions) : null;

    /// <summary>As <see cref="Fnv1aRandom"/>, but all records without a key go to one partition.</summary>
    public static Partitioner Fnv1a { get; } = static (_, key, _, partitions) => PartitionByFnv1a(key, partitions);

    /// <summary>Ignores keys (<c>partitioner.ignore.keys</c>).</summary>
    public static Partitioner Random { get; } = static (_, _, _, _) => null;

    internal static int PartitionByCrc32(ReadOnlySpan<byte> key, int partitions) =>
        (int)(Crc32.HashToUInt32(key) % (uint)partitions);

    private static int PartitionByFnv1a(ReadOnlySpan<byte> key, int partitions)
    {
        var hash = Fnv1aOffsetBasis;
        foreach (var value in key)
        {
            hash = (hash ^ value) * Fnv1aPrime;
        }

        // The absolute value of the signed hash. int.MinValue has none, and is used unchanged as an unsigned number.
        var signedHash = (int)hash;
        var absoluteHash = signedHash < 0 ? -signedHash : signedHash;
        return (int)((uint)absoluteHash % (uint)partitions);
    }
}
