using System.Globalization;

namespace Milena.RestProxy.V3.Consuming;

/// <summary>Where reading begins: at an end of the partitions, at a time, or at offsets.</summary>
/// <param name="Spec">Null where offsets are given.</param>
/// <param name="Offsets">
/// Null for an end or a time. Partitions that are not listed were added later, and begin with their first record.
/// </param>
internal sealed record StartPoint(OffsetSpec? Spec, IReadOnlyDictionary<int, long>? Offsets)
{
    public static StartPoint Beginning { get; } = new(OffsetSpec.Earliest, null);

    public static StartPoint End { get; } = new(OffsetSpec.Latest, null);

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

        // A plus sign in the time zone arrives as a space, so restore it.
        if (text.Contains('-')
            && DateTimeOffset.TryParse(
                text.Replace(' ', '+'), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
        {
            return new StartPoint(OffsetSpec.At(time), null);
        }

        if (!text.Contains(':') || text.Contains('-'))
        {
            throw V3Errors.BadRequest(
                $"{name}={text} is no start. It is beginning, end, a time such as 2021-02-05T19:14:42Z, or offsets such as 0:15,1:7.");
        }

        return new StartPoint(null, Consuming.Offsets.Parse(name, text));
    }
}
