using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Migrations;

/// <summary>The features by which 0.5.0 tells its brokers from those of 0.3.0 and 0.4.0.</summary>
internal static class MarkerFeatures
{
    /// <summary>
    /// Brokers still register these. Without the first two, which store levels, a controller of 0.5.0 may refuse them.
    /// Without the others, it waits for Akka before it unfences them, and its followers poll more often.
    /// </summary>
    public static IReadOnlyList<Feature> Registered { get; } =
    [
        new("milena.mirrors", Min: 0, Max: 1),
        new("milena.key-index", Min: 0, Max: 1),
        new("milena.own.shard", Min: 0, Max: 1),
        new("milena.idle.fetches", Min: 0, Max: 1),
    ];

    public static IEnumerable<IMessage> Remove(MetadataImage image) =>
        from marker in Registered
        where image.Features.ContainsKey(marker.Name)
        select new FeatureLevelRecord { Name = marker.Name, FeatureLevel = 0 };
}
