using System.Collections.Immutable;
using System.Globalization;
using Milena.Settings;

namespace Milena.Metadata.Controller;

/// <summary>
/// Chooses the feature levels of a new cluster from a release and overrides, like <c>kafka-storage format</c>.
/// </summary>
public static class InitialFeatures
{
    private const short FirstMetadataVersion = 7;

    /// <summary>The lowest metadata.version whose records hold eligible leader replicas.</summary>
    private const short MinVersionForEligibleLeaders = 23;

    /// <summary>Kafka's names for the levels of metadata.version, from <see cref="FirstMetadataVersion"/> on.</summary>
    private static readonly string[] Releases =
    [
        "3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2", "3.7-IV0", "3.7-IV1",
        "3.7-IV2", "3.7-IV3", "3.7-IV4",
        "3.8-IV0", "3.9-IV0", "4.0-IV0", "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0", "4.1-IV1", "4.2-IV0", "4.2-IV1",
        "4.3-IV0",
    ];

    /// <summary>
    /// For each feature, the first metadata.version at which a new Kafka cluster gets the feature's highest level.
    /// With an earlier metadata.version, the level is 0.
    /// </summary>
    private static readonly Dictionary<string, short> DefaultSinceVersion = new()
    {
        [Features.GroupVersionName] = 22,
        [Features.TransactionVersionName] = 24,
        [Features.EligibleLeadersName] = 26,
        [Features.ShareVersionName] = 28,
        [Features.StreamsVersionName] = 29,
    };

    /// <param name="release">Such as <c>4.1</c>, <c>4.1.2</c> or <c>4.1-IV0</c>; null for the latest.</param>
    /// <param name="features">A list of <c>NAME=LEVEL</c>, which win over the release.</param>
    /// <returns>The level of each of <see cref="Features.Supported"/>.</returns>
    /// <exception cref="FormatException">
    /// A release, a feature or a level is unknown, or the levels do not go together.
    /// </exception>
    public static ImmutableSortedDictionary<string, short> Choose(string? release, string features)
    {
        var version = release is null ? Features.MetadataVersion : ParseReleaseLevel(release);
        var levels = Features.Supported.ToImmutableSortedDictionary(
            feature => feature.Name,
            feature => ChooseDefaultLevel(feature, version),
            StringComparer.Ordinal);
        foreach (var entry in SettingDefinition.SplitList(features))
        {
            var (name, level) = ParseFeatureLevel(entry);
            if (name != Features.Quorum.Name)
            {
                levels = levels.SetItem(name, level);
            }
        }

        if (levels[Features.EligibleLeadersName] > 0 && version < MinVersionForEligibleLeaders)
        {
            throw new FormatException(
                $"{Features.EligibleLeadersName}=1 needs the release {Releases[MinVersionForEligibleLeaders - FirstMetadataVersion]} or later.");
        }

        return levels;
    }

    private static short ChooseDefaultLevel(Feature feature, short metadataVersion)
    {
        if (feature.Name == Features.MetadataVersionName)
        {
            return metadataVersion;
        }

        return metadataVersion >= DefaultSinceVersion.GetValueOrDefault(feature.Name) ? feature.Max : feature.Min;
    }

    private static short ParseReleaseLevel(string release)
    {
        var minor = string.Join('.', release.Split('.').Take(2));
        var index = Array.FindLastIndex(
            Releases, item => item == release || item.StartsWith(minor + "-", StringComparison.Ordinal));
        if (index < 0)
        {
            throw new FormatException($"'{release}' is no release from {Releases[0]} to {Releases[^1]}.");
        }

        return (short)(FirstMetadataVersion + index);
    }

    private static (string Name, short Level) ParseFeatureLevel(string entry)
    {
        if (entry.Split('=', StringSplitOptions.TrimEntries) is not [var name, var text]
            || !short.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var level))
        {
            throw new FormatException($"'{entry}' is not NAME=LEVEL.");
        }

        if (name == Features.MetadataVersionName)
        {
            throw new FormatException($"The release chooses {name}.");
        }

        // Voters always have directory ids here, so the quorum's feature has only its highest level.
        var known = Features.Supported.Append(Features.Quorum with { Min = Features.Quorum.Max }).ToList();
        var feature = known.Find(feature => feature.Name == name)
            ?? throw new FormatException(
                $"'{name}' is none of the features {string.Join(", ", known.Select(feature => feature.Name))}.");
        if (level < feature.Min || level > feature.Max)
        {
            throw new FormatException($"{name} takes the levels {feature.Min} to {feature.Max}, not {level}.");
        }

        return (name, level);
    }
}
