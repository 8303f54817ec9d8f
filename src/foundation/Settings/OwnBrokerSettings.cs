namespace Milena.Settings;

/// <summary>
/// Broker settings that Kafka does not have. They are set at run time, not in a configuration file, so that every
/// controller sees the same values.
/// </summary>
public static class OwnBrokerSettings
{
    /// <summary>Whether replicas move to brokers that join.</summary>
    public const string BalancerEnable = "milena.balancer.enable";

    /// <summary>The controller starts no further move while this many partitions are being reassigned.</summary>
    public const string PartitionsInFlight = "milena.balancer.partitions.in.flight";

    /// <summary>For how long a broker has to have been in the cluster before replicas move to it.</summary>
    public const string SettleMs = "milena.balancer.settle.ms";

    /// <summary>
    /// How long after its return a broker that is in sync everywhere gets its leaderships back; -1: at the next
    /// periodic leader rebalance.
    /// </summary>
    public const string LeaderReturnMs = "milena.leader.return.ms";

    /// <summary>Whether a broker is to be emptied.</summary>
    public const string Decommission = "milena.broker.decommission";

    public static IReadOnlyList<SettingDefinition> All { get; } =
    [
        new(BalancerEnable, SettingType.Boolean, "false", "", []),
        new(PartitionsInFlight, SettingType.Int, "10", "1..", []),
        new(SettleMs, SettingType.Long, "60000", "0..", []),
        new(LeaderReturnMs, SettingType.Int, "1000", "-1..", []),
        new(Decommission, SettingType.Boolean, "false", "", []),
    ];
}
