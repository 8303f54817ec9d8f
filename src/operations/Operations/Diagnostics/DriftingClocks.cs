using System.Diagnostics;
using System.Globalization;

namespace Milena.Operations.Diagnostics;

/// <summary>The range in which a broker's clock stood at an instant that is the same for all brokers.</summary>
/// <remarks>
/// The range is as long as the request took, so a slow response never looks like a wrong clock. The reader's own wall
/// clock plays no part.
/// </remarks>
internal sealed record ClockRange(DateTimeOffset Earliest, DateTimeOffset Latest)
{
    private static readonly long ReferenceInstant = Stopwatch.GetTimestamp();

    /// <summary>The monotonic time since that instant.</summary>
    public static TimeSpan Elapsed => Stopwatch.GetElapsedTime(ReferenceInstant);

    /// <param name="clock">What the broker's clock showed between the other two times.</param>
    /// <param name="sentAt"><see cref="Elapsed"/> before the request.</param>
    /// <param name="receivedAt"><see cref="Elapsed"/> after the response.</param>
    public static ClockRange Of(DateTimeOffset clock, TimeSpan sentAt, TimeSpan receivedAt) =>
        new(clock - receivedAt, clock - sentAt);
}

/// <summary>Finds the two brokers whose clocks are furthest apart.</summary>
internal sealed class DriftingClocks : ICheck
{
    private static readonly TimeSpan MaxDifference = TimeSpan.FromSeconds(5);

    public IEnumerable<Finding> Check(Facts facts)
    {
        var brokers = facts.Brokers.Where(broker => broker.Clock is not null).ToList();
        if (brokers.Count < 2)
        {
            return [];
        }

        var ahead = brokers.MaxBy(broker => broker.Clock!.Earliest)!;
        var behind = brokers.MinBy(broker => broker.Clock!.Latest)!;
        var difference = ahead.Clock!.Earliest - behind.Clock!.Latest;
        if (difference < MaxDifference)
        {
            return [];
        }

        var seconds = Math.Floor(difference.TotalSeconds).ToString(CultureInfo.InvariantCulture);
        return [new(
            Danger.Warning,
            $"The clock of broker {ahead.Id} is at least {seconds} s ahead of that of broker {behind.Id}. "
                + "Timestamps and schedules then depend on which broker leads.",
            "Synchronize the clocks of all machines, for example by NTP.")];
    }
}
