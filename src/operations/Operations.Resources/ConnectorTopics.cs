using Milena.Patterns;

namespace Milena.Operations.Resources;

/// <summary>Finds the topics and subjects that a connector of the file uses.</summary>
/// <remarks>
/// A worker learns a connector's topics only from its records. So every setting value that could be a topic name is
/// also treated as a used topic.
/// </remarks>
/// <param name="before">The settings that the worker has; empty for a new connector.</param>
internal sealed class ConnectorTopics(ConnectorResource connector, Dictionary<string, string> before)
{
    private const string PrefixSetting = "topic.prefix";
    private const string PatternSetting = "topics.regex";

    private static readonly string[] SinkKeys = ["topics", PatternSetting];
    private static readonly string[] SourceKeys = ["topic", "kafka.topic", PrefixSetting, "webhook.topics"];

    private readonly Dictionary<string, string> _settings = connector.Settings.ToDictionary(
        setting => setting.Key, setting => (setting.Value.Text ?? before.GetValueOrDefault(setting.Key) ?? "").Trim());

    /// <summary>
    /// Whether the plan leaves the settings as they are, so that the topics that the worker knows are still the right
    /// ones.
    /// </summary>
    private bool IsUnchanged =>
        _settings.Count(setting => setting.Key != "name") == before.Count
        && before.All(setting => _settings.GetValueOrDefault(setting.Key) == setting.Value.Trim());

    /// <param name="active">The topics that the worker reports; null if topic tracking is unavailable.</param>
    public void AddTo(UsedTopics used, IReadOnlyList<string>? active)
    {
        used.Add(active ?? []);
        foreach (var (key, value) in _settings.Where(setting => setting.Value.Length > 0))
        {
            AddSetting(used, key, value);
        }

        if (FindReasonUnknown(active) is { } reason)
        {
            used.UnresolvedResources.Add((connector, reason));
        }
    }

    private void AddSetting(UsedTopics used, string key, string value)
    {
        // Split lists at commas, and maps such as webhook.topics also at equals signs.
        used.Add(value.Split([',', '='], StringSplitOptions.TrimEntries));
        if (key == PrefixSetting)
        {
            used.Add(topic => topic.StartsWith(value, StringComparison.Ordinal));
        }
        else if (key == PatternSetting)
        {
            try
            {
                used.Add(new RegularExpression(value, RegexDialect.Java, isWhole: true).IsMatch);
            }
            catch (FormatException)
            {
                used.UnresolvedResources.Add(
                    (connector,
                        $"{PatternSetting} of the connector '{connector.Name}' is no pattern in Java's syntax."));
            }
        }
        else if (key.EndsWith(".subject.name.strategy", StringComparison.Ordinal)
            && value.Split('.')[^1] == "RecordNameStrategy")
        {
            used.HasRecordSubjects = true;
        }
    }

    /// <returns>Why the connector may use further topics; null if all are known.</returns>
    private string? FindReasonUnknown(IReadOnlyList<string>? active)
    {
        if (SinkKeys.Any(HasLiteralTopics))
        {
            return null;
        }

        if (active is null)
        {
            return $"the worker does not tell the topics of the connector '{connector.Name}' (topic.tracking.enable).";
        }

        // Any transform may send a record to another topic.
        var areNamed = SourceKeys.Any(HasLiteralTopics) && _settings.GetValueOrDefault("transforms", "").Length == 0;
        var areTracked = IsUnchanged && active.Count > 0;
        if (areNamed || areTracked)
        {
            return null;
        }

        return $"only the records of the connector '{connector.Name}' can tell its topics. Apply the file without --prune, and let it run first.";
    }

    /// <summary>
    /// Whether the setting is present and has no <c>${...}</c> placeholder. Only the worker can resolve a placeholder,
    /// from a record or an external value.
    /// </summary>
    private bool HasLiteralTopics(string key) =>
        _settings.GetValueOrDefault(key) is { Length: > 0 } value && !value.Contains("${", StringComparison.Ordinal);
}
