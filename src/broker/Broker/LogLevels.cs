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
        Root = new Logger(parent: null) { Own = level };
        _loggers["root"] = Root;
    }

    /// <summary>One name in the tree.</summary>
    public sealed class Logger(Logger? parent)
    {
        private const LogLevel Inherited = (LogLevel)(-1);

        private volatile LogLevel _own = Inherited;

        /// <summary>The lowest level that is written.</summary>
        public LogLevel Level => Own ?? parent!.Level;

        /// <summary>The level set on this logger; null if it inherits its parent's level.</summary>
        internal LogLevel? Own
        {
            get
            {
                var level = _own;
                return level != Inherited ? level : null;
            }

            set => _own = value ?? Inherited;
        }
    }

    public Logger Root { get; }

    /// <summary>All loggers created so far, including their ancestors and the root.</summary>
    public IReadOnlyDictionary<string, Logger> All => _loggers;

    public void Set(string name, LogLevel level) => Of(name).Own = level;

    public Logger Of(string name) => _loggers.GetOrAdd(name, static (name, levels) => levels.CreateLogger(name), this);

    private Logger CreateLogger(string name)
    {
        var lastDot = name.LastIndexOf('.');
        var parent = lastDot > 0 ? Of(name[..lastDot]) : Root;
        return new Logger(parent);
    }
}
