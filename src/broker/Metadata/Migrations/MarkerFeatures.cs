using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Migrations;

/// <summary>The features in which 0.5.0 stores the levels of 0.3.0 and 0.4.0.</summary>
internal static class MarkerFeatures
{
    /// <summary>A controller refuses a broker that lacks a stored feature, so brokers still register these.</summary>
    public static IReadOnlyList<Feature> Registered { get; } =
        [new("milena.mirrors", Min: 0, Max: 1), new("milena.key-index", Min: 0, Max: 1)];

    public static IEnumerable<IMessage> Remove(MetadataImage image) =>
        from marker in Registered
        where image.Features.ContainsKey(marker.Name)
        select new FeatureLevelRecord { Name = marker.Name, FeatureLevel = 0 };
}
