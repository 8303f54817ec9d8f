namespace Milena.Coordinators.Groups;

/// <summary>The broker settings that consumer, share and streams groups all have, with Kafka's defaults.</summary>
/// <remarks>
/// KIND is <c>consumer</c>, <c>share</c> or <c>streams</c>. A group's own settings lack the prefix <c>group.</c>
/// </remarks>
public abstract record EpochGroupSettings
{
    /// <summary><c>group.KIND.session.timeout.ms</c></summary>
    public BoundedSetting SessionTimeout { get; init; } = new(45_000, 45_000, 60_000);

    /// <summary><c>group.KIND.heartbeat.interval.ms</c></summary>
    public BoundedSetting HeartbeatInterval { get; init; } = new(5_000, 5_000, 15_000);

    /// <summary>
    /// <c>group.KIND.assignment.interval.ms</c>: how long an assignment lasts before the next is made.
    /// </summary>
    public BoundedSetting AssignmentInterval { get; init; } = new(1_000, 0, 15_000);

    /// <summary>The broker whose run-time settings count.</summary>
    public int BrokerId { get; init; } = -1;
}
