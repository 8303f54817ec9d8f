using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Coordinators.Groups;

/// <summary>A broker's default for a number, with the bounds for a group's own setting.</summary>
public readonly record struct BoundedSetting(int Default, int Min, int Max)
{
    public static BoundedSetting From(StaticSettings settings, string defaultName, string minName, string maxName) =>
        new(settings.GetInt(defaultName), settings.GetInt(minName), settings.GetInt(maxName));

    /// <summary>This setting with the default that is set at run time, if there is one.</summary>
    public BoundedSetting InForce(string brokerSetting, int brokerId, MetadataImage cluster)
    {
        if (ConfigResolver.DynamicValue(cluster, brokerId, brokerSetting) is not { } text)
        {
            return this;
        }

        return this with { Default = int.Parse(text, CultureInfo.InvariantCulture) };
    }

    /// <summary>
    /// The value that <c>kafka-configs</c> has set for the group, clamped to the bounds, which may have changed since.
    /// </summary>
    public int Of(string name, string groupId, MetadataImage cluster)
    {
        var groupConfig = cluster.ConfigOf(new ConfigResource(ConfigResourceType.Group, groupId));
        if (groupConfig.TryGetValue(name, out var text)
            && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var groupValue))
        {
            return Math.Max(Min, Math.Min(Max, groupValue));
        }

        return Default;
    }

    /// <summary>As <see cref="Of"/>, for a setting in milliseconds.</summary>
    public TimeSpan TimeOf(string name, string groupId, MetadataImage cluster) =>
        TimeSpan.FromMilliseconds(Of(name, groupId, cluster));
}
