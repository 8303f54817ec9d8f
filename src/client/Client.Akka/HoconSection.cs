using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Milena.Wire;

namespace Milena.Client.Akka;

/// <summary>Reads one section of an actor system's configuration, and rejects unknown keys.</summary>
internal sealed class HoconSection
{
    public const string Client = "milena.client";
    public const string Consumer = "milena.consumer";
    public const string Producer = "milena.producer";
    public const string Committer = "milena.committer";

    /// <summary>The subsection with the settings of Kafka's clients, as Akka.Streams.Kafka calls it.</summary>
    private const string KafkaPrefix = "kafka-clients.";

    /// <summary>
    /// The settings that were not read yet, by their key within the section. Path is the full key, for error messages.
    /// </summary>
    private readonly Dictionary<string, (string Path, HoconValue Value)> _unread = [];

    /// <param name="defaultPath">The fallback section for <paramref name="path"/>. It need not exist.</param>
    /// <param name="path">Null for the default section alone.</param>
    /// <exception cref="ConfigurationException">The section at <paramref name="path"/> does not exist.</exception>
    private HoconSection(ActorSystem system, string defaultPath, string? path)
    {
        var config = system.Settings.Config;
        foreach (var section in new[] { defaultPath, path ?? defaultPath }.Distinct())
        {
            if (config.HasPath(section) && config.GetValue(section).IsObject())
            {
                AddSettings(section, "", config.GetValue(section));
            }
            else if (section != defaultPath || config.HasPath(section))
            {
                throw new ConfigurationException(
                    $"The configuration of the actor system '{system.Name}' has no section {section}.");
            }
        }
    }

    /// <inheritdoc cref="HoconSection(ActorSystem, string, string)" path="/param"/>
    /// <exception cref="ConfigurationException">
    /// The section does not exist, a value is wrong, or a key is unknown.
    /// </exception>
    public static T Read<T>(ActorSystem system, string defaultPath, string? path, Func<HoconSection, T> read)
    {
        var section = new HoconSection(system, defaultPath, path);
        var result = read(section);
        if (section._unread.Count != 0)
        {
            throw new ConfigurationException(
                $"Unknown settings: {string.Join(", ", section._unread.Values.Select(entry => entry.Path).Order())}.");
        }

        return result;
    }

    /// <summary>A duration above zero, such as <c>500ms</c>.</summary>
    public TimeSpan ReadDuration(string key, TimeSpan defaultValue) => FindDuration(key) ?? defaultValue;

    /// <summary>A duration above zero; null if it is not set.</summary>
    public TimeSpan? FindDuration(string key) =>
        TakeSetting<TimeSpan?>(key, null, value => ParsePositiveDuration(value));

    /// <summary>A whole number above zero.</summary>
    public int ReadNumber(string key, int defaultValue) => TakeSetting(key, defaultValue, ParsePositiveNumber);

    /// <summary>A setting of Kafka's clients; null if it is not set.</summary>
    public string? ReadKafkaSetting(string name) => TakeSetting<string?>(KafkaPrefix + name, null, ParseText);

    /// <summary>Applies each Kafka client setting that is listed in a table of <see cref="KafkaSettings"/>.</summary>
    public T Apply<T>(Dictionary<string, Func<T, string, T>> known, T options)
    {
        foreach (var (name, applySetting) in known)
        {
            options = TakeSetting(KafkaPrefix + name, options, value => applySetting(options, ParseText(value)));
        }

        return options;
    }

    /// <summary>Reads the TLS and authentication settings; null if the section has none.</summary>
    public SecurityOptions? ReadSecurityOptions()
    {
        // Read all security settings up front. Otherwise those that apply only to other protocols or mechanisms
        // would remain unread, and be reported as unknown.
        var names = _unread.Keys
            .Where(key => key.StartsWith(KafkaPrefix, StringComparison.Ordinal))
            .Select(key => key[KafkaPrefix.Length..])
            .Where(name => name.Split('.')[0] is "security" or "ssl" or "sasl")
            .ToList();
        var settings = names.ToDictionary(name => name, ReadKafkaSetting);
        try
        {
            return settings.Count == 0 ? null : SecurityOptions.From(settings.GetValueOrDefault);
        }
        catch (FormatException e)
        {
            throw new ConfigurationException($"The section {Client} is wrong. {e.Message}", e);
        }
    }

    private static TimeSpan ParsePositiveDuration(HoconValue value)
    {
        var duration = value.GetTimeSpan(allowInfinite: false);
        if (duration <= TimeSpan.Zero)
        {
            throw new FormatException("It must be above zero.");
        }

        return duration;
    }

    private static int ParsePositiveNumber(HoconValue value)
    {
        var number = value.GetInt();
        if (number <= 0)
        {
            throw new FormatException("It must be above zero.");
        }

        return number;
    }

    private static string ParseText(HoconValue value) =>
        value.IsString() ? value.GetString().Trim() : string.Join(',', value.GetStringList());

    private T TakeSetting<T>(string key, T defaultValue, Func<HoconValue, T> read)
    {
        if (!_unread.Remove(key, out var setting))
        {
            return defaultValue;
        }

        try
        {
            return read(setting.Value);
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException)
        {
            throw new ConfigurationException($"The setting {setting.Path} is wrong. {e.Message}", e);
        }
    }

    private void AddSettings(string section, string prefix, HoconValue parent)
    {
        foreach (var (name, value) in parent.GetObject().Items)
        {
            if (value.IsObject())
            {
                AddSettings(section, $"{prefix}{name}.", value);
            }
            else
            {
                _unread[prefix + name] = ($"{section}.{prefix}{name}", value);
            }
        }
    }
}
