using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Releases;

/// <summary>Reads <see cref="ReleaseLevels"/> from the features of brokers and cluster, and writes them.</summary>
/// <remarks>
/// The controller of every release refuses a broker that lacks one of the cluster's finalized features. So the
/// cluster's level is stored as a feature that its release was the first to register, and binds earlier releases too.
/// </remarks>
public static class ReleaseFeatures
{
    /// <summary>The level of this program.</summary>
    public const short Current = ReleaseLevels.Release06;

    /// <summary>The level of a broker of 0.1.0, which registers none of the features below.</summary>
    private const short FirstRelease = 1;

    private const string MirrorsFeature = "milena.mirrors";
    private const string KeyIndexFeature = "milena.key-index";

    /// <summary>The levels that a cluster can have, in rising order, each with the feature that stores it.</summary>
    private static readonly (short Level, string Feature, short FeatureLevel)[] Markers =
    [
        (ReleaseLevels.Release03, MirrorsFeature, 1),
        (ReleaseLevels.Release04, KeyIndexFeature, 1),
        (ReleaseLevels.Release05, ReleaseLevels.Feature, ReleaseLevels.Release05),
        (ReleaseLevels.Release06, ReleaseLevels.Feature, ReleaseLevels.Release06),
    ];

    /// <summary>What a broker of this release registers. A controller of 0.4.0 looks for the first four.</summary>
    public static IReadOnlyList<Feature> Registered { get; } =
    [
        new(MirrorsFeature, Min: 0, Max: 1),
        new(KeyIndexFeature, Min: 0, Max: 1),
        new("milena.listener.limits", Min: 0, Max: 1),
        new("milena.schedules", Min: 0, Max: 1),
        new(ReleaseLevels.Feature, Min: 0, Max: Current),
    ];

    /// <summary>Whether a finalized feature stores the cluster's level. Kafka's clients have no use for it.</summary>
    public static bool IsMarker(string feature) => Array.Exists(Markers, marker => marker.Feature == feature);

    public static short GetClusterLevel(MetadataImage image) => Markers
        .LastOrDefault(marker => image.Features.GetValueOrDefault(marker.Feature) >= marker.FeatureLevel)
        .Level;

    public static short GetBrokerLevel(BrokerRegistration broker)
    {
        if (broker.Features.FirstOrDefault(feature => feature.Name == ReleaseLevels.Feature) is { } registered)
        {
            return registered.Max;
        }

        var levelWithoutMarker = broker.Supports(Features.ShareVersionName) ? ReleaseLevels.Release02 : FirstRelease;
        return Math.Max(levelWithoutMarker, Markers.LastOrDefault(marker => broker.Supports(marker.Feature)).Level);
    }

    /// <summary>The highest level that the cluster can have now. Absent brokers count, because they return.</summary>
    public static short GetLowestBrokerLevel(MetadataImage image) =>
        image.Brokers.Values.Select(GetBrokerLevel).DefaultIfEmpty(ReleaseLevels.Any).Min();

    /// <returns>Null if all registered brokers have the level.</returns>
    public static BrokerRegistration? FindBrokerBelow(MetadataImage image, short level) =>
        image.Brokers.Values.FirstOrDefault(broker => GetBrokerLevel(broker) < level);

    /// <param name="use">What needs the level, as the subject of a sentence.</param>
    /// <returns>Why that must wait for an upgrade; null if it need not.</returns>
    internal static string? CheckBrokers(MetadataImage image, short level, string use)
    {
        if (level == ReleaseLevels.Any || FindBrokerBelow(image, level) is not { } broker)
        {
            return null;
        }

        return $"{use} needs release 0.{level}.0, and broker {broker.Id} runs an earlier version. "
            + $"Upgrade it first, or, if it is gone, have the cluster forget it: milena cluster forget {broker.Id}.";
    }

    internal static bool IsClusterLevel(short level) =>
        level == ReleaseLevels.Any || Array.Exists(Markers, marker => marker.Level == level);

    /// <summary>The records that raise or lower the cluster's level.</summary>
    internal static IEnumerable<IMessage> WriteClusterLevel(MetadataImage image, short level) =>
        from marker in Markers
        group marker.Level <= level ? marker.FeatureLevel : (short)0 by marker.Feature into feature
        let featureLevel = feature.Max()
        where image.Features.GetValueOrDefault(feature.Key) != featureLevel
        select new FeatureLevelRecord { Name = feature.Key, FeatureLevel = featureLevel };
}
