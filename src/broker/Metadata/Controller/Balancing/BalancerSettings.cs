using System.Collections.Immutable;
using System.Globalization;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// The balancer's settings in an image: whether it is enabled, its pace, and which brokers are decommissioned.
/// </summary>
public static class BalancerSettings
{
    public static bool IsEnabled(MetadataImage image) =>
        bool.Parse(GetClusterSetting(image, OwnBrokerSettings.BalancerEnable));

    public static int PartitionsInFlight(MetadataImage image) =>
        int.Parse(GetClusterSetting(image, OwnBrokerSettings.PartitionsInFlight), CultureInfo.InvariantCulture);

    /// <summary>How long a broker must have been up before the balancer moves replicas to it.</summary>
    public static TimeSpan Settle(MetadataImage image) =>
        TimeSpan.FromMilliseconds(
            Math.Min(
                long.Parse(GetClusterSetting(image, OwnBrokerSettings.SettleMs), CultureInfo.InvariantCulture),
                int.MaxValue));

    /// <summary>
    /// How long a returning broker waits before it takes its leaderships back. Negative: until the next periodic
    /// rebalance.
    /// </summary>
    public static TimeSpan LeaderReturn(MetadataImage image) =>
        TimeSpan.FromMilliseconds(
            int.Parse(GetClusterSetting(image, OwnBrokerSettings.LeaderReturnMs), CultureInfo.InvariantCulture));

    /// <summary>Whether the broker is to be emptied.</summary>
    public static bool IsLeaving(MetadataImage image, int brokerId) =>
        image.ConfigOf(ConfigResource.Broker(brokerId)).TryGetValue(OwnBrokerSettings.Decommission, out var value)
        && bool.Parse(value);

    internal static bool IsGoneOrLeaving(MetadataImage image, int brokerId) =>
        !image.Brokers.ContainsKey(brokerId) || IsLeaving(image, brokerId);

    /// <summary>The registered brokers that are to be emptied.</summary>
    public static ImmutableSortedSet<int> Leaving(MetadataImage image) =>
        [.. image.Brokers.Keys.Where(id => IsLeaving(image, id))];

    private static string GetClusterSetting(MetadataImage image, string name) =>
        image.ConfigOf(ConfigResource.AllBrokers).GetValueOrDefault(name) ?? DynamicBrokerSettings.Find(name)!.Default!;
}
