using System.Globalization;

namespace Milena.Connectors.S3;

/// <summary>The offsets of a series that were read: all below <see cref="End"/>, except for some gaps.</summary>
/// <remarks>
/// Most gaps between two objects have no records. But a restarted sink can shorten an object, and write the records
/// that it has cut off only later, after the source has read the objects that follow. A sink repeats only what it has
/// not committed, so the newest gaps are enough.
/// </remarks>
internal sealed class ReadRanges
{
    public static readonly ReadRanges None = Below(0);

    private const int MaxGaps = 16;

    /// <summary>In offset order.</summary>
    private readonly Gap[] _gaps;

    private ReadRanges(long end, Gap[] gaps, string? gapsText = null)
    {
        End = end;
        _gaps = gaps;
        GapsText = gapsText ?? string.Join(',', gaps);
    }

    /// <summary>The offset after the highest one that was read.</summary>
    public long End { get; }

    /// <summary>Such as <c>0-99,120-120</c>.</summary>
    public string GapsText { get; }

    public static ReadRanges Below(long end) => new(end, []);

    /// <returns>Null if the text is not a <see cref="GapsText"/>.</returns>
    public static ReadRanges? TryParse(long end, string gapsText)
    {
        var gaps = new List<Gap>();
        foreach (var text in gapsText.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            if (text.Split('-') is not [var firstText, var lastText]
                || !long.TryParse(firstText, CultureInfo.InvariantCulture, out var first)
                || !long.TryParse(lastText, CultureInfo.InvariantCulture, out var last))
            {
                return null;
            }

            gaps.Add(new Gap(first, last));
        }

        return new ReadRanges(end, [.. gaps]);
    }

    /// <summary>Whether all offsets of a range were read. Both ends are included.</summary>
    public bool Covers(long first, long last) =>
        last < End && !_gaps.Any(gap => gap.First <= last && gap.Last >= first);

    /// <summary>Marks a range as read. Both ends are included.</summary>
    public ReadRanges Add(long first, long last)
    {
        var end = Math.Max(End, last + 1);
        var followsAllGaps = _gaps.Length == 0 || _gaps[^1].Last < first;
        if (followsAllGaps && first <= End)
        {
            // Nearly every record takes this path.
            return new ReadRanges(end, _gaps, GapsText);
        }

        var gaps = new List<Gap>();
        foreach (var gap in _gaps)
        {
            gaps.Add(gap with { Last = Math.Min(gap.Last, first - 1) });
            gaps.Add(gap with { First = Math.Max(gap.First, last + 1) });
        }

        gaps.Add(new Gap(End, first - 1));
        return new ReadRanges(end, [.. gaps.Where(gap => gap.First <= gap.Last).TakeLast(MaxGaps)]);
    }

    private readonly record struct Gap(long First, long Last)
    {
        public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{First}-{Last}");
    }
}
