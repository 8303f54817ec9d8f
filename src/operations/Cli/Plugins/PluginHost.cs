using System.Reflection;
using Microsoft.Extensions.Logging;

namespace Milena.Cli.Plugins;

/// <summary>What the plug-in commands need from the program that hosts them.</summary>
/// <param name="BuiltIn">Loads the connectors that come with the program.</param>
/// <param name="ListOf">Splits a <c>--plugins</c> value into folders.</param>
/// <param name="PathOfNode">Returns the plug-in folders of a node that is started with the given arguments.</param>
/// <param name="OpenLogs">Creates the logs for the warnings of a previewed connector.</param>
public sealed record PluginHost(
    Func<IEnumerable<Assembly>> BuiltIn,
    Func<string, IReadOnlyList<string>> ListOf,
    Func<string[], IReadOnlyList<string>> PathOfNode,
    Func<ILoggerFactory> OpenLogs);
