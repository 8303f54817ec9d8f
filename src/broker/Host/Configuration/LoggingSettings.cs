using Microsoft.Extensions.Logging;
using Milena.Broker;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <param name="Loggers">
/// The loggers that start with another level, as in <c>Milena.Storage=DEBUG,Milena.Network=WARN</c>.
/// </param>
internal sealed record LoggingSettings(
    LogLevel Level, LogFormat Format, IReadOnlyList<(string Logger, LogLevel Level)> Loggers)
{
    /// <summary>Kafka's names, indexed by <see cref="LogLevel"/>.</summary>
    private static readonly string[] LevelNames = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"];

    /// <exception cref="StartupException">The format is unknown, or a logger has no name or no level.</exception>
    public static LoggingSettings Read(IReadOnlyDictionary<string, string> settings, Action<string> warn)
    {
        var level = ParseLevel(settings.GetValueOrDefault(NodeKeys.LogLevel, ""), warn);
        var format = settings.GetValueOrDefault(NodeKeys.LogFormat) switch
        {
            null or "text" => LogFormat.Text,
            "json" => LogFormat.Json,
            var other =>
                throw new StartupException($"'{other}' is no value for {NodeKeys.LogFormat}: it takes text or json."),
        };
        var loggers = SettingDefinition.SplitList(settings.GetValueOrDefault(NodeKeys.Loggers, ""))
            .Select(ParseLoggerLevel);
        return new LoggingSettings(level, format, [.. loggers]);
    }

    public void ApplyTo(LogLevels levels)
    {
        foreach (var (logger, level) in Loggers)
        {
            levels.Set(logger, level);
        }
    }

    /// <summary>
    /// Parses a Kafka or .NET level name. An unknown name causes only a warning, because released versions accept such
    /// a configuration.
    /// </summary>
    private static LogLevel ParseLevel(string name, Action<string> warn)
    {
        if (FindKafkaLevel(name) is { } kafkaLevel)
        {
            return kafkaLevel;
        }

        if (Enum.TryParse<LogLevel>(name, ignoreCase: true, out var level) && Enum.IsDefined(level))
        {
            return level;
        }

        if (name.Length > 0)
        {
            warn($"'{name}' is no value for {NodeKeys.LogLevel}: it takes {string.Join(", ", LevelNames).ToLowerInvariant()}.");
        }

        return LogLevel.Information;
    }

    private static (string Logger, LogLevel Level) ParseLoggerLevel(string entry)
    {
        var parts = entry.Split('=', StringSplitOptions.TrimEntries);
        if (parts is [var logger, var levelName] && logger.Length > 0 && FindKafkaLevel(levelName) is { } level)
        {
            return (logger, level);
        }

        throw new StartupException(
            $"'{entry}' is no value for {NodeKeys.Loggers}: it takes LOGGER=LEVEL, with {string.Join(", ", LevelNames)}.");
    }

    private static LogLevel? FindKafkaLevel(string name)
    {
        var index = Array.IndexOf(LevelNames, name.ToUpperInvariant());
        return index >= 0 ? (LogLevel)index : null;
    }
}
