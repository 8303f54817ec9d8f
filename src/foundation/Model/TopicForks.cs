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
/// The forks of a topic. Users and backups see them as text: <c>ID:OFFSET,OFFSET;ID:OFFSET,OFFSET</c>, the oldest
/// first.
/// </summary>
internal sealed class TopicForks
{
    /// <summary>The topic setting that shows and replaces the forks.</summary>
    public const string Setting = "milena.forks";

    public const long MinId = 1_000_000_000;
    public const long MaxId = 9_000_000_000;

    /// <summary>A setting's value has at most 32,767 bytes.</summary>
    private const int MaxSettingLength = 32_000;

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
            parsedForks.Add(new TopicFork(ParseNumber(id), [.. offsetTexts.Select(ParseNumber)]));
        }

        forks = AreValid(parsedForks) ? Of(parsedForks) : null;
        return forks is not null;
    }

    /// <param name="forks">They must be valid; see <see cref="AreValid"/>.</param>
    public static TopicForks Of(IEnumerable<TopicFork> forks) => new([.. forks]);

    /// <summary>Whether the ids rise and lie in their range, and no offset is negative.</summary>
    public static bool AreValid(IReadOnlyList<TopicFork> forks) =>
        forks.All(fork => fork.Id is >= MinId and <= MaxId && fork.StartOffsets.All(offset => offset >= 0))
        && forks.Zip(forks.Skip(1)).All(pair => pair.First.Id < pair.Second.Id);

    /// <summary>Appends a fork. It gets the highest id even if this cluster's clock is behind.</summary>
    public TopicForks Add(DateTimeOffset time, IEnumerable<long> startOffsets)
    {
        var nextFreeId = All.IsEmpty ? 0 : All[^1].Id + 1;
        var id = Math.Clamp(Math.Max(time.ToUnixTimeSeconds(), nextFreeId), MinId, MaxId);
        return Of(All.Where(fork => fork.Id < id).Append(new TopicFork(id, [.. startOffsets])).TakeLast(MaxForks));
    }

    /// <summary>These forks, and those of another cluster's copy of the topic.</summary>
    /// <remarks>
    /// A fork that has passed through the setting may lack offsets, so the one with more of them wins.
    /// </remarks>
    public TopicForks Union(TopicForks other) => Of(
        All.Concat(other.All)
            .GroupBy(fork => fork.Id, (_, copies) => copies.MaxBy(fork => fork.StartOffsets.Length)!)
            .OrderBy(fork => fork.Id)
            .TakeLast(MaxForks));

    /// <summary>Whether <see cref="Union"/> would add nothing.</summary>
    public bool Includes(TopicForks other) => Union(other).All.SequenceEqual(All.TakeLast(MaxForks));

    /// <summary>The whole text, which may be too long for the setting.</summary>
    public override string ToString() =>
        string.Join(
            ';',
            All.Select(fork => $"{FormatNumber(fork.Id)}:{string.Join(',', fork.StartOffsets.Select(FormatNumber))}"));

    /// <summary>
    /// The value of <see cref="Setting"/>. It drops start offsets, those of the oldest forks first, until the text
    /// fits. A dropped offset reads as 0, so a reader of the setting may process records again but never skips any.
    /// </summary>
    public string ToSetting()
    {
        var text = ToString();
        if (text.Length <= MaxSettingLength)
        {
            return text;
        }

        var newestForks = All.TakeLast(MaxForks).ToArray();
        var capacity = MaxSettingLength - (newestForks.Length * IdLength);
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

        return Of(newestForks).ToString();
    }

    private static long ParseNumber(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : InvalidNumber;

    private static string FormatNumber(long number) => number.ToString(CultureInfo.InvariantCulture);
}
