using Milena.Coordinators.Runtime;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>
/// Shortens the heartbeat interval while a group is reconciling, because each step takes one heartbeat.
/// </summary>
/// <remarks>
/// This is unsafe for librdkafka, which uses the interval as the timeout of its next heartbeat. If the round trip takes
/// longer, it receives no more responses, so the coordinator can never restore the longer interval. librdkafka's
/// bindings report many different software names, so the safe clients are listed instead.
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
