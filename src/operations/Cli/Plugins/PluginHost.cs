using System.Reflection;
using Microsoft.Extensions.Logging;

namespace Milena.Cli.Plugins;

/// <summary>What the plug-in commands need from the program that hosts them.</summary>
/// <param name="BuiltIn">Loads the connectors that come with the program.</param>
/// <param name="ListOf">The folders in a value of <c>--plugins</c>.</param>
/// <param name="PathOfNode">The folders that a node looks into when it is started with these arguments.</param>
/// <param name="OpenLogs">Creates the logs for the warnings of a previewed connector.</param>
public sealed record PluginHost(
    Func<IEnumerable<Assembly>> BuiltIn,
    Func<string, IReadOnlyList<string>> ListOf,
    Func<string[], IReadOnlyList<string>> PathOfNode,
    Func<ILoggerFactory> OpenLogs);
