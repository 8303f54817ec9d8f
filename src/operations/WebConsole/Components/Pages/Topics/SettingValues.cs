using System.Globalization;
using Milena.Client;
using Milena.WebConsole.Components.Shared;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Components.Pages.Topics;

/// <summary>Formats settings for display.</summary>
internal static class SettingValues
{
    public static string Describe(ConfigEntry setting) =>
        $"{setting.Name}={ToReadableText(setting.Name, setting.Value)?.Replace(' ', '\u00a0') ?? setting.Value}";

    /// <summary>A number of milliseconds or bytes in larger units; null if the value is already easy to read.</summary>
    public static string? ToReadableText(string name, string? value)
    {
        if (!long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            return null;
        }

        var isTime = name.EndsWith(".ms", StringComparison.Ordinal);
        var isSize = name.EndsWith(".bytes", StringComparison.Ordinal);
        if (!isTime && !isSize)
        {
            return null;
        }

        // A TimeSpan holds at most 29,000 years.
        var fitsTimeSpan = number / 1000 < TimeSpan.MaxValue.TotalSeconds;
        return number switch
        {
            -1 or long.MaxValue => TopicTexts.Unlimited,
            < 1000 => null,
            _ when isSize => Amounts.Bytes(number),
            _ => fitsTimeSpan ? Amounts.Duration(TimeSpan.FromMilliseconds(number)) : TopicTexts.Unlimited,
        };
    }

    /// <summary>What the setting does, in a sentence; null where nothing is known about it.</summary>
    public static string? MeaningOf(ConfigEntry setting)
    {
        if (!string.IsNullOrWhiteSpace(setting.Documentation))
        {
            return setting.Documentation;
        }

        // Many broker settings are the defaults of topic settings, and have the same name with a prefix.
        return FindDescription(setting.Name)
            ?? FindDescription(StripPrefix(setting.Name, "log.cleaner."))
                ?? FindDescription(StripPrefix(setting.Name, "log."));
    }

    public static string SourceOf(ConfigSource source) => source switch
    {
        ConfigSource.Topic => TopicTexts.SourceTopic,
        ConfigSource.Broker => TopicTexts.SourceBroker,
        ConfigSource.AllBrokers => TopicTexts.SourceAllBrokers,
        ConfigSource.StartOfBroker => TopicTexts.SourceStart,
        ConfigSource.Default => TopicTexts.SourceDefault,
        _ => source.ToString(),
    };

    private static string? FindDescription(string? name) =>
        name is null ? null : SettingTexts.ResourceManager.GetString(name, SettingTexts.Culture);

    private static string? StripPrefix(string name, string prefix) =>
        name.StartsWith(prefix, StringComparison.Ordinal) ? name[prefix.Length..] : null;
}
