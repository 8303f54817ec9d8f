namespace Milena.Settings;

/// <summary>
/// Broker settings that Kafka does not have. They are set at run time, not in a configuration file, so that every
/// controller sees the same values.
/// </summary>
public static class OwnBrokerSettings
{
    /// <summary>Whether replicas move to brokers that join, and off disks that fill.</summary>
    public const string BalancerEnable = "milena.balancer.enable";

    /// <summary>The controller starts no further move while this many partitions are being reassigned.</summary>
    public const string PartitionsInFlight = "milena.balancer.partitions.in.flight";

    /// <summary>For how long a broker has to have been in the cluster before replicas move to it.</summary>
    public const string SettleMs = "milena.balancer.settle.ms";

    /// <summary>
    /// The delay before a restarted broker whose replicas are all in sync becomes leader of its partitions again. With
    /// -1, that happens at the next periodic leader rebalance.
    /// </summary>
    public const string LeaderReturnMs = "milena.leader.return.ms";

    /// <summary>Whether all replicas are to be moved off a broker.</summary>
    public const string Decommission = "milena.broker.decommission";

    /// <summary>How many voters the metadata quorum keeps. If it is not set, a larger quorum keeps its size.</summary>
    public const string Voters = "milena.quorum.voters";

    public static IReadOnlyList<SettingDefinition> All { get; } =
    [
        new(BalancerEnable, SettingType.Boolean, Default: "false", Valid: "", BrokerSynonyms: []),
        new(PartitionsInFlight, SettingType.Int, Default: "10", Valid: "1..", BrokerSynonyms: []),
        new(SettleMs, SettingType.Long, Default: "60000", Valid: "0..", BrokerSynonyms: []),
        new(LeaderReturnMs, SettingType.Int, Default: "1000", Valid: "-1..", BrokerSynonyms: []),
        new(Decommission, SettingType.Boolean, Default: "false", Valid: "", BrokerSynonyms: []),
        new(Voters, SettingType.Int, Default: "3", Valid: "1..", BrokerSynonyms: []),
    ];
}
