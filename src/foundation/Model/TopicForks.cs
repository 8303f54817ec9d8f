using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Milena.Model;

/// <summary>
/// The point at which a topic's history diverged because of a forced cutover or a restore. From the start offsets
/// onward, the original may have held different records at the same offsets.
/// </summary>
/// <param name="Id">
/// The time of the cutover in seconds since 1970, so that clusters which do not know of each other choose different
/// ids.
/// </param>
/// <param name="StartOffsets">The first offset that may differ, indexed by partition.</param>
internal sealed record TopicFork(long Id, ImmutableArray<long> StartOffsets)
{
    /// <returns>0 for a partition that is not listed, such as one that was added after the cutover.</returns>
    public long GetStartOffset(int partition) => StartOffsets.ElementAtOrDefault(partition);
}

/// <summary>
/// The forks of a topic. They are stored as one of its settings: <c>ID:OFFSET,OFFSET;ID:OFFSET,OFFSET</c>, the oldest
/// first.
/// </summary>
internal sealed class TopicForks
{
    public const string Setting = "milena.forks";

    public const long MinId = 1_000_000_000;
    public const long MaxId = 9_000_000_000;

    /// <summary>A setting's value has at most 32,767 bytes.</summary>
    public const int MaxLength = 32_000;

    private const int MaxForks = 100;
    private const long InvalidNumber = -1;

    /// <summary>The length of a ten-digit id plus its colon and semicolon.</summary>
    private const int IdLength = 12;

    private TopicForks(ImmutableArray<TopicFork> all) => All = all;

    public static TopicForks None { get; } = new([]);

    /// <summary>All forks, ordered by id.</summary>
    public ImmutableArray<TopicFork> All { get; }

    /// <exception cref="FormatException">The text is no value of <see cref="Setting"/>.</exception>
    public static TopicForks Parse(string? text)
    {
        if (!TryParse(text ?? "", out var forks))
        {
            throw new FormatException($"'{text}' is no value of {Setting}.");
        }

        return forks;
    }

    public static bool TryParse(string text, [NotNullWhen(true)] out TopicForks? forks)
    {
        forks = null;
        var parsedForks = new List<TopicFork>();
        foreach (var entry in text.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            if (entry.Split(':') is not [var id, var offsets])
            {
                return false;
            }

            var offsetTexts = offsets.Length == 0 ? [] : offsets.Split(',');
            var fork = new TopicFork(ParseNumber(id), [.. offsetTexts.Select(ParseNumber)]);
            var isInOrder = parsedForks.Count == 0 || fork.Id > parsedForks[^1].Id;
            if (fork.Id is < MinId or > MaxId || !isInOrder || fork.StartOffsets.Contains(InvalidNumber))
            {
                return false;
            }

            parsedForks.Add(fork);
        }

        if (text.Length > MaxLength)
        {
            return false;
        }

        forks = new TopicForks([.. parsedForks]);
        return true;
    }

    /// <summary>Appends a fork. It gets the highest id even if this cluster's clock is behind.</summary>
    public TopicForks Add(DateTimeOffset time, IEnumerable<long> startOffsets)
    {
        var nextFreeId = All.IsEmpty ? 0 : All[^1].Id + 1;
        var id = Math.Clamp(Math.Max(time.ToUnixTimeSeconds(), nextFreeId), MinId, MaxId);
        return TrimToMaxLength([.. All.Where(fork => fork.Id < id), new TopicFork(id, [.. startOffsets])]);
    }

    /// <summary>These forks, and those of another cluster's copy of the topic.</summary>
    public TopicForks Union(TopicForks other) =>
        TrimToMaxLength([.. All.UnionBy(other.All, fork => fork.Id).OrderBy(fork => fork.Id)]);

    public override string ToString() =>
        string.Join(
            ';',
            All.Select(fork => $"{FormatNumber(fork.Id)}:{string.Join(',', fork.StartOffsets.Select(FormatNumber))}"));

    /// <summary>
    /// Drops start offsets, those of the oldest forks first, until the text fits <see cref="MaxLength"/>. A dropped
    /// offset reads as 0, so a sink may process records again but never skips any.
    /// </summary>
    private static TopicForks TrimToMaxLength(List<TopicFork> forks)
    {
        var newestForks = forks.TakeLast(MaxForks).ToArray();
        var capacity = MaxLength - (newestForks.Length * IdLength);
        for (var index = newestForks.Length - 1; index >= 0; index--)
        {
            var offsets = new List<long>();
            foreach (var offset in newestForks[index].StartOffsets)
            {
                capacity -= FormatNumber(offset).Length + 1;
                if (capacity >= 0)
                {
                    offsets.Add(offset);
                }
            }

            newestForks[index] = newestForks[index] with { StartOffsets = [.. offsets] };
        }

        return new TopicForks([.. newestForks]);
    }

    private static long ParseNumber(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : InvalidNumber;

    private static string FormatNumber(long number) => number.ToString(CultureInfo.InvariantCulture);
}
