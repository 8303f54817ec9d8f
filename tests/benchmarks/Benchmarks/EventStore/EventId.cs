using System.Globalization;

namespace Milena.Benchmarks.EventStore;

/// <summary>
/// Identifies an event. The key and data are derived from the id, so reads can be verified without storing the writes.
/// </summary>
/// <param name="Sequence">How many events the key has before this one.</param>
internal readonly record struct EventId(long KeyNumber, int Sequence)
{
    public const int DataBytes = 256;

    private const int Variants = 1 << 20;

    private static readonly byte[] Noise = NewNoise();

    /// <summary>The key is scrambled, because real entity ids are usually not in ascending order.</summary>
    public string Key => string.Create(CultureInfo.InvariantCulture, $"account-{Scramble(KeyNumber):x16}");

    public ReadOnlySpan<byte> Data =>
        Noise.AsSpan((int)((Scramble(KeyNumber) + (ulong)Sequence) % Variants), DataBytes);

    /// <summary>Throws unless the events are the first <paramref name="count"/> of the key.</summary>
    public static void Check(IEventStore store, long keyNumber, int count, List<byte[]> events)
    {
        if (events.Count != count
            || events.Index().Any(read => !new EventId(keyNumber, read.Index).Data.SequenceEqual(read.Item)))
        {
            throw new InvalidDataException(
                $"{store.Name} returns {events.Count} events of {new EventId(keyNumber, 0).Key}, which are not the {count} that were written.");
        }
    }

    /// <summary>The factor is odd, so no two numbers have the same result.</summary>
    private static ulong Scramble(long number) => unchecked((ulong)number * 0x9E3779B97F4A7C15);

    private static byte[] NewNoise()
    {
        var noise = new byte[Variants + DataBytes];
        new Random(1).NextBytes(noise);
        return noise;
    }
}
