using Microsoft.Extensions.Logging;
using Milena.Broker;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>The levels that single loggers start with, as in <c>Milena.Storage=DEBUG,Milena.Network=WARN</c>.</summary>
internal sealed class LoggerSettings(IReadOnlyList<(string Logger, LogLevel Level)> levels)
{
    /// <summary>Kafka's names, indexed by <see cref="LogLevel"/>.</summary>
    private static readonly string[] Names = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"];

    /// <exception cref="StartupException">An entry has no name or no level.</exception>
    public static LoggerSettings Parse(string text) => new([.. SettingDefinition.SplitList(text).Select(entry =>
        entry.Split('=', StringSplitOptions.TrimEntries) is [{ Length: > 0 } logger, var name]
        && Array.IndexOf(Names, name.ToUpperInvariant()) is >= 0 and var level
            ? (logger, (LogLevel)level)
            : throw new StartupException($"'{entry}' is no value for {NodeKeys.Loggers}: it takes LOGGER=LEVEL, with {string.Join(", ", Names)}."))]);

    public void ApplyTo(LogLevels loggers)
    {
        foreach (var (logger, level) in levels)
        {
            loggers.Set(logger, level);
        }
    }
}
