using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Milena.Broker;

/// <summary>The levels of a process's loggers, which may change while it runs (KIP-412). Thread-safe.</summary>
/// <remarks>
/// Dotted names form a hierarchy. A logger without an explicit level inherits that of its nearest ancestor.
/// </remarks>
public sealed class LogLevels
{
    private readonly ConcurrentDictionary<string, Logger> _loggers = new();

    public LogLevels(LogLevel level)
    {
        Root = new Logger(parent: null) { ExplicitLevel = level };
        _loggers["root"] = Root;
    }

    /// <summary>One name in the tree.</summary>
    public sealed class Logger(Logger? parent)
    {
        private const LogLevel Inherited = (LogLevel)(-1);

        private volatile LogLevel _explicitLevel = Inherited;

        /// <summary>The lowest level that is written.</summary>
        public LogLevel Level => ExplicitLevel ?? parent!.Level;

        /// <summary>The level set on this logger; null if it inherits its parent's level.</summary>
        internal LogLevel? ExplicitLevel
        {
            get
            {
                var level = _explicitLevel;
                return level != Inherited ? level : null;
            }

            set => _explicitLevel = value ?? Inherited;
        }
    }

    public Logger Root { get; }

    /// <summary>All loggers created so far, including their ancestors and the root.</summary>
    public IReadOnlyDictionary<string, Logger> All => _loggers;

    public void Set(string name, LogLevel level) => GetOrCreateLogger(name).ExplicitLevel = level;

    public Logger GetOrCreateLogger(string name) =>
        _loggers.GetOrAdd(name, static (name, levels) => levels.CreateLogger(name), this);

    private Logger CreateLogger(string name)
    {
        var lastDot = name.LastIndexOf('.');
        var parent = lastDot > 0 ? GetOrCreateLogger(name[..lastDot]) : Root;
        return new Logger(parent);
    }
}
