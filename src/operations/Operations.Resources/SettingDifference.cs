using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Settings;

namespace Milena.Operations.Resources;

/// <summary>How the settings of a topic, a group or all brokers differ from those of a file.</summary>
internal sealed class SettingDifference
{
    private static readonly string[] RetentionLimits = ["retention.ms", "retention.bytes"];

    private readonly List<string> _risks = [];
    private readonly int _renewedSecrets;

    /// <param name="current">All settings of the resource; empty for a new one.</param>
    public SettingDifference(
        Resource resource,
        ConfigResource owner,
        IReadOnlyDictionary<string, Given> wanted,
        IReadOnlyDictionary<string, ConfigEntry> current,
        ResourcePlan plan)
    {
        var explicitSettings = SelectExplicitSettings(owner, current).ToDictionary(setting => setting.Name);
        foreach (var (name, value) in wanted)
        {
            var before = current.GetValueOrDefault(name) is { } entry && entry.Source == GetConfigSource(owner)
                ? entry
                : null;
            if (!plan.CheckValueAvailable(resource, $"setting {name} of {owner}", value, isSet: before is not null))
            {
                continue;
            }

            if (before is { IsSensitive: true })
            {
                // Brokers hide the value, so it is always set.
                _renewedSecrets++;
            }
            else if (before is not null && HasValue(before, value.Text!))
            {
                continue;
            }

            var isSecret = value.Source is not null
                || before?.IsSensitive == true
                || Secrets.IsSecret(name, value.Text!);
            plan.Secrets.Add(isSecret ? value.Text : null);
            Changes.Add(ConfigChange.Set(name, value.Text!));
            Details.Add($"{name}: {DescribeChange(before, value, isSecret)}");
            RecordDataLossRisk(owner, name, current.GetValueOrDefault(name), value.Text);
        }

        // Never prune the cluster-wide min.insync.replicas: the controller copies it from its configuration file.
        if (owner == ConfigResource.AllBrokers)
        {
            explicitSettings.Remove("min.insync.replicas");
        }

        var unwanted = explicitSettings.Where(
            setting => !wanted.ContainsKey(setting.Key) && !IsKeyIndexDefault(setting.Value, current));
        foreach (var (name, before) in unwanted.Where(setting => plan.TryPrune($"setting {setting.Key} of {owner}")))
        {
            Changes.Add(ConfigChange.Reset(name));
            Details.Add($"{name}: {ToExportedValue(before)} -> (default)");
            RecordDataLossRisk(owner, name, before, after: null);
        }
    }

    public List<ConfigChange> Changes { get; } = [];

    public List<string> Details { get; } = [];

    /// <inheritdoc cref="ResourceChange.IsSecretRenewal"/>
    public bool IsSecretRenewal => _renewedSecrets == Changes.Count;

    /// <summary>A warning if a change may cause brokers to delete records; otherwise null.</summary>
    public string? Loss =>
        _risks.Count == 0 ? null : $"The change of {string.Join(" and ", _risks)} may delete records.";

    public static Dictionary<string, Given> Export(
        ConfigResource owner, IReadOnlyDictionary<string, ConfigEntry> settings) =>
        SelectExplicitSettings(owner, settings).ToDictionary(setting => setting.Name, ToExportedValue);

    /// <summary>The controller stores these defaults as the topic's own settings, so a reset changes nothing.</summary>
    private static bool IsKeyIndexDefault(ConfigEntry setting, IReadOnlyDictionary<string, ConfigEntry> all) =>
        all.GetValueOrDefault(KeyIndexes.Setting)?.Value == "true"
        && KeyIndexRules.Defaults.TryGetValue(setting.Name, out var value)
        && HasValue(setting, value);

    private static string DescribeChange(ConfigEntry? before, Given value, bool isSecret)
    {
        if (isSecret)
        {
            return Secrets.Hidden;
        }

        return before is null ? value.ToString() : $"{Secrets.Quoted(before.Value)} -> {value}";
    }

    private static Given ToExportedValue(ConfigEntry setting) =>
        setting.IsSensitive || Secrets.IsSecret(setting.Name, setting.Value ?? "")
            ? Given.Withheld
            : new Given(setting.Value ?? "");

    /// <summary>
    /// Selects the settings made directly on the resource. Omits throttled replica lists, which belong to a running
    /// reassignment and contain this cluster's broker ids.
    /// </summary>
    private static IEnumerable<ConfigEntry> SelectExplicitSettings(
        ConfigResource owner, IReadOnlyDictionary<string, ConfigEntry> settings) => settings.Values
        .Where(
            setting => setting.Source == GetConfigSource(owner)
                && !setting.Name.EndsWith(".throttled.replicas", StringComparison.Ordinal))
        .OrderBy(setting => setting.Name, StringComparer.Ordinal);

    private static ConfigSource GetConfigSource(ConfigResource owner) => owner.Type switch
    {
        ConfigResourceType.Topic => ConfigSource.Topic,
        ConfigResourceType.Group => ConfigSource.Group,
        _ => ConfigSource.AllBrokers,
    };

    /// <summary>
    /// Compares parsed values, because brokers normalize them: <c>0.50</c> is reported as <c>0.5</c>.
    /// </summary>
    private static bool HasValue(ConfigEntry setting, string value) =>
        ParseValue(setting.Type, setting.Value ?? "").Equals(ParseValue(setting.Type, value));

    private static object ParseValue(ConfigType type, string text) => type switch
    {
        ConfigType.Boolean when bool.TryParse(text, out var flag) => flag,
        ConfigType.Short or ConfigType.Int or ConfigType.Long
            when long.TryParse(text, CultureInfo.InvariantCulture, out var whole) => whole,
        ConfigType.Double
            when double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) => number,
        ConfigType.List => string.Join(',', text.Split(',', StringSplitOptions.TrimEntries)),
        _ => text.Trim(),
    };

    /// <summary>A negative limit means unlimited.</summary>
    private static long? ParseLimit(string? text)
    {
        if (!long.TryParse(text, CultureInfo.InvariantCulture, out var limit))
        {
            return null;
        }

        return limit < 0 ? long.MaxValue : limit;
    }

    /// <summary>Null stands for an unknown limit, which may have any value.</summary>
    private static bool MayLowerLimit(long? before, long? after)
    {
        if (after == long.MaxValue)
        {
            return false;
        }

        return before is null || after is null || after < before;
    }

    /// <param name="before">The value in force; null where it is not known.</param>
    /// <param name="after">Null for the default.</param>
    private void RecordDataLossRisk(ConfigResource owner, string name, ConfigEntry? before, string? after)
    {
        const string BrokerPrefix = "log.";
        var hasBrokerPrefix = owner == ConfigResource.AllBrokers
            && name.StartsWith(BrokerPrefix, StringComparison.Ordinal);
        var topicSetting = hasBrokerPrefix ? name[BrokerPrefix.Length..] : name;
        var isRisk = topicSetting switch
        {
            _ when RetentionLimits.Contains(topicSetting) =>
                MayLowerLimit(ParseLimit(before?.Value), ParseLimit(after)),
            "cleanup.policy" =>
                after is null || SplitPolicies(after).Except(SplitPolicies(before?.Value ?? "delete")).Any(),
            "remote.log.delete.on.disable" =>
                after is not null && !string.Equals(after.Trim(), "false", StringComparison.OrdinalIgnoreCase),
            "remote.storage.enable" => before?.Value == "true" && (after is null || !HasValue(before, after)),
            _ => false,
        };
        if (isRisk)
        {
            _risks.Add(name);
        }

        static string[] SplitPolicies(string text) =>
            text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }
}
