using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Coordinators.Groups;

/// <summary>A numeric group setting: the broker's default, and the bounds for a per-group override.</summary>
public readonly record struct BoundedSetting(int Default, int Min, int Max)
{
    public static BoundedSetting From(StaticSettings settings, string defaultName, string minName, string maxName) =>
        new(settings.GetInt(defaultName), settings.GetInt(minName), settings.GetInt(maxName));

    /// <summary>Returns a copy whose default is the dynamic broker setting, if that is set.</summary>
    public BoundedSetting WithDynamicDefault(string brokerSetting, int brokerId, MetadataImage cluster)
    {
        if (ConfigResolver.DynamicValue(cluster, brokerId, brokerSetting) is not { } text)
        {
            return this;
        }

        return this with { Default = int.Parse(text, CultureInfo.InvariantCulture) };
    }

    /// <summary>
    /// Returns the group's override, or the default. The override is clamped, because the bounds may have changed since
    /// it was set.
    /// </summary>
    public int GetForGroup(string name, string groupId, MetadataImage cluster)
    {
        var groupConfig = cluster.ConfigOf(new ConfigResource(ConfigResourceType.Group, groupId));
        if (groupConfig.TryGetValue(name, out var text)
            && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var groupValue))
        {
            return Math.Max(Min, Math.Min(Max, groupValue));
        }

        return Default;
    }

    /// <summary>As <see cref="GetForGroup"/>, for a setting in milliseconds.</summary>
    public TimeSpan GetDurationForGroup(string name, string groupId, MetadataImage cluster) =>
        TimeSpan.FromMilliseconds(GetForGroup(name, groupId, cluster));
}
