using Milena.Host.Modules;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>The names of the settings that the host and a list of modules know, besides Kafka's.</summary>
internal sealed class SettingNames(IReadOnlyList<NodeModule> modules)
{
    private const string MilenaPrefix = "milena.";

    private readonly Dictionary<string, string> _aliases = modules.SelectMany(module => module.Aliases).ToDictionary();

    private readonly List<string> _keys =
        [
            .. NodeKeys.All,
            .. modules.SelectMany(module => module.Ports.Select(port => port.Setting).Concat(module.Keys)),
        ];

    public IReadOnlyList<SettingSection> Sections { get; } = [.. modules.SelectMany(module => module.Sections)];

    /// <summary>The blocks that a HOCON file may have, besides <c>akka</c>.</summary>
    public IEnumerable<string> Blocks => ["milena", "kafka", .. Sections.Select(section => section.Name)];

    /// <summary>The keys that begin with <c>milena.</c></summary>
    public IReadOnlyList<string> Keys => _keys;

    /// <summary>The keys that the block <c>kafka</c> and the variables <c>KAFKA_*</c> may set.</summary>
    public IEnumerable<string> KafkaKeys => SettingTable.Broker.All.Select(setting => setting.Name)
        .Concat(_aliases.Where(alias => alias.Value == $"kafka.{alias.Key}").Select(alias => alias.Key));

    public static string ToVariableName(string ownKey) => ownKey.Replace('.', '_').Replace('-', '_').ToUpperInvariant();

    public string DescribeUnknown(string key) => SettingTable.Broker.DescribeUnknown(key, _keys.Concat(_aliases.Keys));

    /// <summary>Whether a key belongs to the node, a module or Akka, and not to Kafka's broker.</summary>
    public bool IsNodeSetting(string key) =>
        key.StartsWith(MilenaPrefix, StringComparison.Ordinal)
        || key.StartsWith("akka.", StringComparison.Ordinal)
        || _aliases.ContainsKey(key)
        || FindSection(key) is not null;

    public SettingSection? FindSection(string key) =>
        Sections.FirstOrDefault(section => key.StartsWith(section.Prefix, StringComparison.Ordinal));

    /// <returns>The name in <see cref="GivenSettings.Own"/>; null for a key that belongs elsewhere.</returns>
    /// <exception cref="StartupException">The key begins with <c>milena.</c> and is unknown.</exception>
    public string? FindNodeKey(string key)
    {
        if (!key.StartsWith(MilenaPrefix, StringComparison.Ordinal))
        {
            return _aliases.GetValueOrDefault(key);
        }

        if (_keys.Contains(key) || key.StartsWith(NodeKeys.Client.Prefix, StringComparison.Ordinal))
        {
            return key;
        }

        throw new StartupException(DescribeUnknown(key));
    }

    /// <summary>Maps a variable like <c>MILENA_REGISTRY_LISTEN</c> to its key, <c>milena.registry.listen</c>.</summary>
    /// <returns>The name in <see cref="GivenSettings.Own"/>; null if the variable names no such setting.</returns>
    public string? FindNodeKeyForVariable(string variable)
    {
        if (variable.StartsWith("MILENA_", StringComparison.Ordinal))
        {
            if (_keys.Find(key => ToVariableName(key) == variable) is { } knownKey)
            {
                return knownKey;
            }

            var isClientSetting = variable.StartsWith(NodeKeys.Client.VariablePrefix, StringComparison.Ordinal);
            return isClientSetting ? ToSettingName(variable) : null;
        }

        if (ToKafkaSettingName(variable) is not { } name || !_aliases.TryGetValue(name, out var aliasedKey))
        {
            return null;
        }

        return aliasedKey.StartsWith("kafka.", StringComparison.Ordinal) ? aliasedKey : null;
    }

    /// <summary>Maps <c>KAFKA_LOG_RETENTION_MS</c> to <c>log.retention.ms</c>, as Kafka's Docker image does.</summary>
    public static string? ToKafkaSettingName(string variable) =>
        variable.StartsWith("KAFKA_", StringComparison.Ordinal) ? ToSettingName(variable["KAFKA_".Length..]) : null;

    /// <summary>One underscore is a dot, two are an underscore, and three are a dash.</summary>
    public static string ToSettingName(string variable)
    {
        const string UnderscorePlaceholder = "\u0001";
        return variable.ToLowerInvariant()
            .Replace("___", "-")
            .Replace("__", UnderscorePlaceholder)
            .Replace('_', '.')
            .Replace(UnderscorePlaceholder, "_");
    }
}
