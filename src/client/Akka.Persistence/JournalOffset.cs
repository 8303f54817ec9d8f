using System.Collections.Immutable;
using System.Globalization;
using Akka.Persistence.Query;
using Milena.Model;

namespace Milena.Akka.Persistence;

/// <summary>
/// Where a query by tag or of all events continues: for each partition, the offset of the next record to read. It
/// also names the log, so that a query notices if the topic has used these offsets again.
/// </summary>
/// <remarks>Store <see cref="ToString"/>, and give the result of <see cref="Parse"/> to the next query.</remarks>
public sealed class JournalOffset : Offset
{
    private const char LogSeparator = '@';
    private const char PartsSeparator = '+';

    internal JournalOffset(ImmutableArray<long> next, LogVersion? log, ImmutableSortedDictionary<int, int> emittedParts)
    {
        Next = next;
        Log = log;
        EmittedParts = emittedParts;
    }

    internal ImmutableArray<long> Next { get; }

    /// <summary>Null only until a query begins at this offset. Every offset that a query emits has it.</summary>
    internal LogVersion? Log { get; }

    /// <summary>
    /// For each partition whose next record is an event that an adapter splits, how many of its parts were emitted.
    /// </summary>
    internal ImmutableSortedDictionary<int, int> EmittedParts { get; }

    /// <summary>Reads what <see cref="ToString"/> has returned.</summary>
    /// <exception cref="FormatException">The text is something else.</exception>
    public static JournalOffset Parse(string text)
    {
        var positionAndParts = text.Split(PartsSeparator, 2);
        var sections = positionAndParts[0].Split(LogSeparator, 2);
        List<long> offsets = [];
        foreach (var part in sections[0].Split(','))
        {
            if (!long.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var offset))
            {
                throw new FormatException(
                    $"'{text}' is no offset of a Milena journal, which has a number for each partition, such as '12,0,7'.");
            }

            offsets.Add(offset);
        }

        LogVersion? log = sections is [_, var version] ? LogVersion.Parse(version) : null;
        var emittedParts = ImmutableSortedDictionary<int, int>.Empty;
        if (positionAndParts is [_, var partsText])
        {
            emittedParts = ParseEmittedParts(partsText, offsets.Count);
        }

        return new JournalOffset([.. offsets], log, emittedParts);
    }

    /// <summary>
    /// Compares the sums of the partition offsets first, so the offsets that a query emits always increase, even after
    /// the query is resumed.
    /// </summary>
    /// <exception cref="InvalidOperationException">The other offset is of another type.</exception>
    public override int CompareTo(Offset? other)
    {
        if (other is not JournalOffset offset)
        {
            throw new InvalidOperationException(
                $"A {nameof(JournalOffset)} cannot be compared with {other?.GetType().Name ?? "null"}.");
        }

        var order = Next.Sum().CompareTo(offset.Next.Sum());
        if (order == 0)
        {
            order = Next.AsSpan().SequenceCompareTo(offset.Next.AsSpan());
        }

        return order != 0 ? order : EmittedParts.Values.Sum().CompareTo(offset.EmittedParts.Values.Sum());
    }

    /// <inheritdoc/>
    public override bool Equals(object? obj) =>
        obj is JournalOffset other
        && Next.AsSpan().SequenceEqual(other.Next.AsSpan())
        && EmittedParts.SequenceEqual(other.EmittedParts);

    /// <inheritdoc/>
    public override int GetHashCode() => Next.Aggregate(0, HashCode.Combine);

    /// <summary>
    /// The offsets with commas between them, and then the log version: <c>12,0,7@VERSION</c>. Within a split event, its
    /// partition and the number of emitted parts follow: <c>+2:1</c>.
    /// </summary>
    public override string ToString()
    {
        var offsets = string.Join(',', Next);
        var position = Log is { } log ? $"{offsets}{LogSeparator}{log}" : offsets;
        if (EmittedParts.IsEmpty)
        {
            return position;
        }

        var parts = string.Join(',', EmittedParts.Select(entry => $"{entry.Key}:{entry.Value}"));
        return $"{position}{PartsSeparator}{parts}";
    }

    /// <summary>The offset after the last record that was emitted, whole or in part.</summary>
    internal long GetEmittedEndOffset(int partition) => Next[partition] + (EmittedParts.ContainsKey(partition) ? 1 : 0);

    /// <summary>Moves the offset back to where the present log begins to differ from the known one.</summary>
    /// <returns>Null if nothing differs below the offset.</returns>
    internal JournalOffset? FindSharedOffset(LogHistory history, LogVersion known)
    {
        var divergences = Next.Select((_, partition) => history.FindDivergence(partition, known)).ToList();
        var lostPartitions = Enumerable.Range(0, Next.Length)
            .Where(partition => divergences[partition] < GetEmittedEndOffset(partition))
            .ToList();
        if (lostPartitions.Count == 0)
        {
            return null;
        }

        var sharedOffsets = Next.Select((next, partition) => Math.Min(next, divergences[partition] ?? next));
        return new JournalOffset([.. sharedOffsets], history.Version, EmittedParts.RemoveRange(lostPartitions));
    }

    private static ImmutableSortedDictionary<int, int> ParseEmittedParts(string text, int partitionCount)
    {
        var emittedParts = ImmutableSortedDictionary<int, int>.Empty;
        foreach (var entry in text.Split(','))
        {
            if (entry.Split(':') is not [var partitionText, var countText]
                || !int.TryParse(partitionText, NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
                || !int.TryParse(countText, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
                || partition >= partitionCount)
            {
                throw new FormatException($"'{entry}' is no partition with a number of parts, such as '2:1'.");
            }

            emittedParts = emittedParts.SetItem(partition, count);
        }

        return emittedParts;
    }
}
