using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Milena.Broker;

/// <summary>The levels of a process's loggers, which may change while it runs (KIP-412). Thread-safe.</summary>
/// <remarks>
/// Names form a tree by their dots. A logger without a level of its own has that of its parent, and at last that of the
/// root.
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

        /// <summary>Null while the logger follows its parent.</summary>
        internal LogLevel? Own
        {
            get
            {
                var own = _own;
                return own != Inherited ? own : null;
            }

            set => _own = value ?? Inherited;
        }
    }

    public Logger Root { get; }

    /// <summary>The root, the loggers that were asked for so far, and their parents.</summary>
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
