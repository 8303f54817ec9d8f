using Milena.Coordinators.Runtime;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>
/// Shortens the heartbeat interval while a group is reconciling, because each step takes one heartbeat.
/// </summary>
/// <remarks>
/// librdkafka uses the interval as the timeout of its next heartbeat. On a link that is slower than the interval, it
/// receives no further response, so the coordinator could not take a short interval back. Its bindings report many
/// names, so the list here names the clients that are safe.
/// </remarks>
internal static class HeartbeatIntervals
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(200);

    /// <param name="configured">The group's interval. The result is never longer.</param>
    /// <param name="delay">The time for which the member's assignment is known not to change.</param>
    public static TimeSpan WhileReconciling(
        in CoordinatorRequest envelope, TimeSpan configured, TimeSpan delay = default)
    {
        var acceptsShortInterval =
            envelope.ClientSoftwareName is "apache-kafka-java" or "milena" or "milena-in-process";
        if (!acceptsShortInterval)
        {
            return configured;
        }

        var shortIntervalTicks = Math.Max(MinInterval.Ticks, delay.Ticks);
        return TimeSpan.FromTicks(Math.Min(configured.Ticks, shortIntervalTicks));
    }
}
