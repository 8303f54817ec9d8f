using System.Collections.Immutable;
using System.Globalization;
using Akka.Persistence.Query;

namespace Milena.Akka.Persistence;

/// <summary>
/// Where a query by tag or of all events continues: for each partition, the offset of the next record to read.
/// </summary>
/// <remarks>Store <see cref="ToString"/>, and give the result of <see cref="Parse"/> to the next query.</remarks>
public sealed class JournalOffset : Offset
{
    internal JournalOffset(ImmutableArray<long> next) => Next = next;

    internal ImmutableArray<long> Next { get; }

    /// <summary>Reads what <see cref="ToString"/> has returned.</summary>
    /// <exception cref="FormatException">The text is something else.</exception>
    public static JournalOffset Parse(string text)
    {
        List<long> offsets = [];
        foreach (var part in text.Split(','))
        {
            if (!long.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var offset))
            {
                throw new FormatException(
                    $"'{text}' is no offset of a Milena journal, which has a number for each partition, such as '12,0,7'.");
            }

            offsets.Add(offset);
        }

        return new JournalOffset([.. offsets]);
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
        return order != 0 ? order : Next.AsSpan().SequenceCompareTo(offset.Next.AsSpan());
    }

    /// <inheritdoc/>
    public override bool Equals(object? obj) =>
        obj is JournalOffset other && Next.AsSpan().SequenceEqual(other.Next.AsSpan());

    /// <inheritdoc/>
    public override int GetHashCode() => Next.Aggregate(0, HashCode.Combine);

    /// <summary>The offsets with commas between them, such as <c>12,0,7</c>.</summary>
    public override string ToString() => string.Join(',', Next);
}
