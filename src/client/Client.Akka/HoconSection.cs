using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Milena.Wire;

namespace Milena.Client.Akka;

/// <summary>Reads one section of an actor system's configuration, and refuses the keys that nothing has read.</summary>
internal sealed class HoconSection
{
    public const string Client = "milena.client";
    public const string Consumer = "milena.consumer";
    public const string Producer = "milena.producer";
    public const string Committer = "milena.committer";

    /// <summary>The subsection with the settings of Kafka's clients, as Akka.Streams.Kafka calls it.</summary>
    private const string Kafka = "kafka-clients.";

    /// <summary>By their keys within the section. The path is the whole key, for errors.</summary>
    private readonly Dictionary<string, (string Path, HoconValue Value)> _unread = [];

    /// <param name="usual">The section that gives what <paramref name="path"/> lacks. It need not exist.</param>
    /// <param name="path">Null for the usual section alone.</param>
    /// <exception cref="ConfigurationException">The section at <paramref name="path"/> does not exist.</exception>
    private HoconSection(ActorSystem system, string usual, string? path)
    {
        var config = system.Settings.Config;
        foreach (var section in new[] { usual, path ?? usual }.Distinct())
        {
            if (config.HasPath(section) && config.GetValue(section).IsObject())
            {
                Add(section, "", config.GetValue(section));
            }
            else if (section != usual || config.HasPath(section))
            {
                throw new ConfigurationException($"The configuration of the actor system '{system.Name}' has no section {section}.");
            }
        }
    }

    /// <inheritdoc cref="HoconSection(ActorSystem, string, string)" path="/param"/>
    /// <exception cref="ConfigurationException">The section does not exist, a value is wrong, or a key is unknown.</exception>
    public static T Read<T>(ActorSystem system, string usual, string? path, Func<HoconSection, T> read)
    {
        var section = new HoconSection(system, usual, path);
        var result = read(section);
        if (section._unread.Count != 0)
        {
            throw new ConfigurationException($"Unknown settings: {string.Join(", ", section._unread.Values.Select(entry => entry.Path).Order())}.");
        }

        return result;
    }

    /// <summary>A duration above zero, such as <c>500ms</c>.</summary>
    public TimeSpan Time(string key, TimeSpan otherwise) => Take(key, otherwise, value =>
        value.GetTimeSpan(allowInfinite: false) is var time && time > TimeSpan.Zero ? time : throw new FormatException("It must be above zero."));

    /// <summary>A whole number above zero.</summary>
    public int Number(string key, int otherwise) =>
        Take(key, otherwise, value => value.GetInt() is var number and > 0 ? number : throw new FormatException("It must be above zero."));

    /// <summary>A setting of Kafka's clients; null if it is not set.</summary>
    public string? Text(string name) => Take<string?>(Kafka + name, null, TextOf);

    /// <summary>Applies the settings of Kafka's clients that a table of <see cref="KafkaSettings"/> knows.</summary>
    public T Apply<T>(Dictionary<string, Func<T, string, T>> known, T options) =>
        known.Aggregate(options, (before, setting) => Take(Kafka + setting.Key, before, value => setting.Value(before, TextOf(value))));

    /// <summary>TLS and the login; null if the section says nothing about them.</summary>
    public SecurityOptions? Security()
    {
        // Take them all, because some count only for other protocols and mechanisms.
        var given = _unread.Keys.Where(key => key.StartsWith(Kafka, StringComparison.Ordinal)).Select(key => key[Kafka.Length..])
            .Where(name => name.Split('.')[0] is "security" or "ssl" or "sasl").ToList().ToDictionary(name => name, Text);
        try
        {
            return given.Count == 0 ? null : SecurityOptions.From(given.GetValueOrDefault);
        }
        catch (FormatException e)
        {
            throw new ConfigurationException($"The section {Client} is wrong. {e.Message}", e);
        }
    }

    private static string TextOf(HoconValue value) => value.IsString() ? value.GetString().Trim() : string.Join(',', value.GetStringList());

    private T Take<T>(string key, T otherwise, Func<HoconValue, T> read)
    {
        if (!_unread.Remove(key, out var setting))
        {
            return otherwise;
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

    private void Add(string section, string prefix, HoconValue parent)
    {
        foreach (var (name, value) in parent.GetObject().Items)
        {
            if (value.IsObject())
            {
                Add(section, $"{prefix}{name}.", value);
            }
            else
            {
                _unread[prefix + name] = ($"{section}.{prefix}{name}", value);
            }
        }
    }
}
