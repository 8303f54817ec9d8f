using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Milena.Connect.Runtime;

/// <summary>
/// The loggers of a worker, with levels that users can change at run time: for all, or for one logger and those below
/// it.
/// </summary>
/// <param name="logs">Receives the log lines. Its own minimum level still applies.</param>
/// <param name="initialLevel">The initial level; null for the level of <paramref name="logs"/>.</param>
internal sealed class LogLevels(ILoggerFactory logs, LogLevel? initialLevel) : ILoggerFactory
{
    public const string Root = "root";

    private const string ConnectCategory = "Milena.Connect";

    /// <summary>An alias for Milena's loggers, because guides for Kafka Connect use this package name.</summary>
    private const string KafkaCategory = "org.apache.kafka.connect";

    private static readonly (string Name, LogLevel Level)[] Names =
    [
        ("TRACE", LogLevel.Trace),
        ("DEBUG", LogLevel.Debug),
        ("INFO", LogLevel.Information),
        ("WARN", LogLevel.Warning),
        ("ERROR", LogLevel.Error),
        ("FATAL", LogLevel.Critical),
        ("OFF", LogLevel.None),
    ];

    private readonly ConcurrentDictionary<string, (LogLevel Level, long ModifiedMs)> _overrides = [];
    private readonly ConcurrentDictionary<string, Adjustable> _loggers = [];
    private readonly LogLevel _minLevel = initialLevel ?? ProbeMinLevel(logs);

    /// <summary>All loggers that exist or were given a level, ordered by name.</summary>
    public IEnumerable<string> Loggers =>
        _loggers.Keys.Concat(_overrides.Keys).Append(Root).Distinct().Order(StringComparer.Ordinal);

    public static string NameOf(LogLevel level) => Names[(int)level].Name;

    /// <summary>Null where there is no such level.</summary>
    public static LogLevel? Find(string? name) =>
        Names.Where(entry => entry.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Select(entry => (LogLevel?)entry.Level)
            .FirstOrDefault();

    /// <returns>The level, and when a user has set it for this logger; null where there is no such logger.</returns>
    public (LogLevel Level, long? ModifiedMs)? FindLoggerLevel(string logger)
    {
        if (_overrides.TryGetValue(logger, out var userLevel))
        {
            return (userLevel.Level, userLevel.ModifiedMs);
        }

        if (logger == Root || _loggers.ContainsKey(logger))
        {
            return (GetEffectiveLevel(logger), null);
        }

        return null;
    }

    /// <returns>The loggers whose level has changed.</returns>
    public IReadOnlyList<string> Set(string logger, LogLevel level)
    {
        var previousLevels = Loggers.Append(logger)
            .Distinct()
            .ToDictionary(name => name, name => FindLoggerLevel(name)?.Level);
        var now = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        foreach (var descendant in _overrides.Keys.Where(name => IsSameOrDescendant(name, logger)))
        {
            // As in Kafka's worker, the newest request overrides the levels of all loggers below it.
            _overrides[descendant] = (level, now);
        }

        _overrides[logger] = (level, now);
        foreach (var adjustable in _loggers.Values)
        {
            adjustable.MinLevel = GetEffectiveLevel(adjustable.Name);
        }

        return
        [
            .. previousLevels.Where(pair => FindLoggerLevel(pair.Key)?.Level != pair.Value)
                .Select(pair => pair.Key)
                .Order(StringComparer.Ordinal),
        ];
    }

    public ILogger CreateLogger(string categoryName) =>
        _loggers.GetOrAdd(
            categoryName, name => new Adjustable(name, logs.CreateLogger(name)) { MinLevel = GetEffectiveLevel(name) });

    public void AddProvider(ILoggerProvider provider) => logs.AddProvider(provider);

    /// <summary>Does nothing: the wrapped logger factory is shared with others.</summary>
    public void Dispose()
    {
    }

    private static LogLevel ProbeMinLevel(ILoggerFactory logs)
    {
        var logger = logs.CreateLogger(ConnectCategory);
        return Names.Select(name => name.Level).First(level => level == LogLevel.None || logger.IsEnabled(level));
    }

    private static bool IsSameOrDescendant(string logger, string ancestor)
    {
        if (ancestor == Root || logger == ancestor || logger.StartsWith($"{ancestor}.", StringComparison.Ordinal))
        {
            return true;
        }

        return ancestor == KafkaCategory && IsSameOrDescendant(logger, ConnectCategory);
    }

    /// <summary>The level set for this logger, or else for its nearest ancestor.</summary>
    private LogLevel GetEffectiveLevel(string logger) => _overrides
        .Where(pair => IsSameOrDescendant(logger, pair.Key))
        .OrderByDescending(pair => GetSpecificity(pair.Key))
        .Select(pair => pair.Value.Level)
        .FirstOrDefault(_minLevel);

    private static int GetSpecificity(string logger) => logger switch
    {
        Root => 0,
        KafkaCategory => ConnectCategory.Length,
        _ => logger.Length,
    };

    private sealed class Adjustable(string name, ILogger inner) : ILogger
    {
        private volatile int _level;

        public string Name => name;

        public LogLevel MinLevel
        {
            get => (LogLevel)_level;
            set => _level = (int)value;
        }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) =>
            logLevel >= MinLevel && logLevel != LogLevel.None && inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
            }
        }
    }
}
