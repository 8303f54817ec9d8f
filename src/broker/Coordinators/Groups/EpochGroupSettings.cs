namespace Milena.Coordinators.Groups;

/// <summary>The broker settings that consumer, share and streams groups all have, with Kafka's defaults.</summary>
/// <remarks>
/// KIND is <c>consumer</c>, <c>share</c> or <c>streams</c>. A group's own settings lack the prefix <c>group.</c>
/// </remarks>
public abstract record EpochGroupSettings
{
    /// <summary><c>group.KIND.session.timeout.ms</c></summary>
    public BoundedSetting SessionTimeout { get; init; } = new(Default: 45_000, Min: 45_000, Max: 60_000);

    /// <summary><c>group.KIND.heartbeat.interval.ms</c></summary>
    public BoundedSetting HeartbeatInterval { get; init; } = new(Default: 5_000, Min: 5_000, Max: 15_000);

    /// <summary>
    /// <c>group.KIND.assignment.interval.ms</c>: the minimum time between two target assignments.
    /// </summary>
    public BoundedSetting AssignmentInterval { get; init; } = new(Default: 1_000, Min: 0, Max: 15_000);

    /// <summary>The id of the broker whose dynamic configuration overrides these settings.</summary>
    public int BrokerId { get; init; } = -1;
}
