using System.Globalization;

namespace Milena.RestProxy.V3.Consuming;

/// <summary>
/// Where reading starts: at the beginning or the end of each partition, at a time, or at given offsets.
/// </summary>
/// <param name="Spec">The beginning, the end or a time; null if offsets are given.</param>
/// <param name="Offsets">
/// The start offset of each partition; null if <paramref name="Spec"/> is set. A partition that is not listed is
/// assumed to be new, and is read from its first record.
/// </param>
internal sealed record StartPoint(OffsetSpec? Spec, IReadOnlyDictionary<int, long>? Offsets)
{
    public static StartPoint Beginning { get; } = new(OffsetSpec.Earliest, Offsets: null);

    public static StartPoint End { get; } = new(OffsetSpec.Latest, Offsets: null);

    /// <exception cref="RejectedException">
    /// The text is not <c>beginning</c>, <c>end</c>, a time or a list of offsets.
    /// </exception>
    public static StartPoint Parse(string name, string? text)
    {
        switch (text)
        {
            case null or "" or "end":
                return End;
            case "beginning":
                return Beginning;
        }

        // Only a date contains a hyphen. URL decoding turns a plus sign in its time zone into a space, so restore it.
        if (text.Contains('-')
            && DateTimeOffset.TryParse(
                text.Replace(' ', '+'), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
        {
            return new StartPoint(OffsetSpec.At(time), Offsets: null);
        }

        if (!text.Contains(':') || text.Contains('-'))
        {
            throw V3Errors.BadRequest(
                $"{name}={text} is no start. It is beginning, end, a time such as 2021-02-05T19:14:42Z, or offsets such as 0:15,1:7.");
        }

        return new StartPoint(Spec: null, Consuming.Offsets.Parse(name, text));
    }
}
