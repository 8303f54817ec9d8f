using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Configs;

/// <summary>
/// Prevents enabling a key index while any broker runs a version without the feature. Such a broker would accept a key
/// in any partition, and would remove tombstones.
/// </summary>
public static class KeyIndexFeature
{
    /// <summary>The feature by which a broker registers that it keeps key indexes.</summary>
    public const string Name = "milena.key-index";

    /// <summary>The feature by which a broker registers that it follows a topic's partitioner.</summary>
    public const string PartitionerName = "milena.key-partitioner";

    /// <summary>Adds the <see cref="KeyIndexRules.Defaults"/> that a new topic with a key index does not set.</summary>
    /// <param name="configs">The requested settings, which are valid.</param>
    public static List<CreateTopicsRequest.CreatableTopicConfig> AddDefaults(
        List<CreateTopicsRequest.CreatableTopicConfig> configs)
    {
        var requested = configs.ToDictionary(config => config.Name, config => config.Value!);
        if (!KeyIndexRules.IsOn(requested))
        {
            return configs;
        }

        var defaults = KeyIndexRules.Defaults
            .Where(setting => !requested.ContainsKey(setting.Key))
            .Select(setting => new CreateTopicsRequest.CreatableTopicConfig
            {
                Name = setting.Key,
                Value = setting.Value,
            });
        return [.. configs, .. defaults];
    }

    /// <returns>An error message, or null if the change is allowed.</returns>
    internal static string? Check(
        MetadataImage image, IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after)
    {
        if (KeyIndexRules.IsOn(after)
            && !KeyIndexRules.IsOn(before)
            && image.FindBrokerWithout(Name) is { } outdatedBroker)
        {
            return $"{KeyIndexes.Setting} cannot be set while broker {outdatedBroker.Id} runs an earlier version.";
        }

        if (after.ContainsKey(KeyPartitioner.Setting)
            && !before.ContainsKey(KeyPartitioner.Setting)
            && image.FindBrokerWithout(PartitionerName) is { } murmur2Broker)
        {
            return $"{KeyPartitioner.Setting} cannot be set while broker {murmur2Broker.Id} runs an earlier version.";
        }

        return null;
    }
}
