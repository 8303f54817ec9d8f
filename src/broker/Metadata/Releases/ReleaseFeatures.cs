using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Migrations;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Releases;

/// <summary>Reads and raises the feature <c>milena.version</c>, whose levels are <see cref="ReleaseLevels"/>.</summary>
/// <remarks>
/// The cluster's level rises as soon as all registered brokers support it, and never falls. Every controller refuses a
/// broker that does not support the cluster's level.
/// </remarks>
public static class ReleaseFeatures
{
    /// <summary>The level of this program.</summary>
    public const short Current = ReleaseLevels.Release06;

    /// <summary>What a broker registers besides Kafka's features.</summary>
    public static IReadOnlyList<Feature> Registered { get; } =
        [new(ReleaseLevels.Feature, Min: ReleaseLevels.None, Max: Current), .. MarkerFeatures.Registered];

    /// <summary>Whether a feature is Milena's own. Kafka's clients have no use for it.</summary>
    public static bool IsOwn(string feature) => feature.StartsWith("milena.", StringComparison.Ordinal);

    public static short GetClusterLevel(MetadataImage image) => image.Features.GetValueOrDefault(ReleaseLevels.Feature);

    public static short GetBrokerLevel(BrokerRegistration broker) =>
        broker.Features.FirstOrDefault(feature => feature.Name == ReleaseLevels.Feature)?.Max ?? ReleaseLevels.None;

    /// <summary>The highest level that the cluster can have now. Absent brokers count, because they return.</summary>
    public static short GetLowestBrokerLevel(MetadataImage image) =>
        image.Brokers.Values.Select(GetBrokerLevel).DefaultIfEmpty(ReleaseLevels.None).Min();

    /// <returns>Null if all registered brokers have the level.</returns>
    public static BrokerRegistration? FindBrokerBelow(MetadataImage image, short level) =>
        image.Brokers.Values.FirstOrDefault(broker => GetBrokerLevel(broker) < level);

    /// <summary>The records that raise the level, if all registered brokers support that.</summary>
    internal static IReadOnlyList<IMessage> RaiseLevelIfSupported(MetadataImage image) =>
        GetLowestBrokerLevel(image) >= Current ? RaiseLevel(image) : [];

    /// <summary>The records that give the cluster this program's level; none if it has it.</summary>
    internal static IReadOnlyList<IMessage> RaiseLevel(MetadataImage image)
    {
        if (GetClusterLevel(image) >= Current)
        {
            return [];
        }

        var level = new FeatureLevelRecord { Name = ReleaseLevels.Feature, FeatureLevel = Current };
        return [level, .. MarkerFeatures.Remove(image)];
    }

    /// <returns>Why an operator's request for this level fails; null if the cluster has it or can get it.</returns>
    internal static string? CheckUpdate(MetadataImage image, short level)
    {
        if (level == GetClusterLevel(image))
        {
            return null;
        }

        if (level != Current)
        {
            return $"it rises to {Current} by itself, and cannot be lowered.";
        }

        return FindBrokerBelow(image, level) is { } broker
            ? $"broker {broker.Id} runs an earlier version. Upgrade it first, or, if it is gone, have the cluster "
                + $"forget it: milena cluster forget {broker.Id}."
            : null;
    }
}
