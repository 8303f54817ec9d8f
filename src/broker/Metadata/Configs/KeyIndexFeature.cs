using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Configs;

/// <summary>Completes the settings of topics with a key index.</summary>
public static class KeyIndexFeature
{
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
}
