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

    internal JournalOffset(ImmutableArray<long> next, LogVersion? log)
    {
        Next = next;
        Log = log;
    }

    internal ImmutableArray<long> Next { get; }

    /// <summary>Null in an offset of release 0.4.0.</summary>
    internal LogVersion? Log { get; }

    /// <summary>Reads what <see cref="ToString"/> has returned.</summary>
    /// <exception cref="FormatException">The text is something else.</exception>
    public static JournalOffset Parse(string text)
    {
        var sections = text.Split(LogSeparator, 2);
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
        return new JournalOffset([.. offsets], log);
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

    /// <summary>The offsets with commas between them, and then the log version: <c>12,0,7@VERSION</c>.</summary>
    public override string ToString()
    {
        var offsets = string.Join(',', Next);
        return Log is { } log ? $"{offsets}{LogSeparator}{log}" : offsets;
    }
}
