using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Configs;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Handlers;

/// <summary>
/// Exposes this broker's log levels as a config resource (KIP-412). Changes are not persisted across restarts.
/// </summary>
internal static class LoggerConfigs
{
    private const sbyte Set = 0;
    private const sbyte Delete = 1;

    /// <summary>Kafka's names, indexed by <see cref="LogLevel"/>.</summary>
    private static readonly string[] LevelNames = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"];

    public static (ErrorCode Error, string? Message) Check(BrokerContext broker, string resource)
    {
        if (resource != broker.BrokerId.ToString(CultureInfo.InvariantCulture))
        {
            return (ErrorCode.InvalidRequest,
                $"This is broker {broker.BrokerId}, and the request names '{resource}'. Ask that broker for its loggers.");
        }

        if (broker.LogLevels is null)
        {
            return (ErrorCode.InvalidRequest, "The program that hosts this broker sets its log levels.");
        }

        return (ErrorCode.None, null);
    }

    public static IEnumerable<ResolvedConfig> Describe(LogLevels levels)
    {
        foreach (var (name, logger) in levels.All)
        {
            var definition =
                new SettingDefinition(name, SettingType.String, Default: null, Valid: "", BrokerSynonyms: []);
            yield return new ResolvedConfig(
                definition, LevelNames[(int)logger.Level], ConfigSource.DynamicBrokerLogger, []);
        }
    }

    /// <summary>Applies all changes of the resource, or none.</summary>
    public static (ErrorCode Error, string? Message) Alter(
        BrokerContext broker, IncrementalAlterConfigsRequest.AlterConfigsResource resource, bool validateOnly)
    {
        if (Check(broker, resource.ResourceName) is { Error: not ErrorCode.None } error)
        {
            return error;
        }

        var levels = broker.LogLevels!;
        var changes = new List<(LogLevels.Logger Logger, LogLevel? Level)>();
        foreach (var config in resource.Configs)
        {
            if (config.ConfigOperation is not (Set or Delete))
            {
                return (ErrorCode.InvalidRequest, "A log level can only be set or deleted.");
            }

            if (!levels.All.TryGetValue(config.Name, out var logger))
            {
                return (ErrorCode.InvalidConfig,
                    $"The logger {config.Name} does not exist. Describe the broker's loggers to see their names.");
            }

            if (config.ConfigOperation == Delete && logger == levels.Root)
            {
                return (ErrorCode.InvalidRequest, "The level of the root logger cannot be deleted.");
            }

            var level = Array.IndexOf(LevelNames, config.Value);
            if (config.ConfigOperation == Set && level < 0)
            {
                return (ErrorCode.InvalidConfig,
                    $"'{config.Value}' is no level for {config.Name}: it takes one of {string.Join(", ", LevelNames)}.");
            }

            LogLevel? newLevel = config.ConfigOperation == Set ? (LogLevel)level : null;
            changes.Add((logger, newLevel));
        }

        if (!validateOnly)
        {
            foreach (var change in changes)
            {
                change.Logger.ExplicitLevel = change.Level;
            }
        }

        return (ErrorCode.None, null);
    }
}
