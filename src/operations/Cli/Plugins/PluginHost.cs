using System.Reflection;
using Microsoft.Extensions.Logging;

namespace Milena.Cli.Plugins;

/// <summary>What the commands for plug-ins need of the program that they are a part of.</summary>
/// <param name="BuiltIn">Loads the connectors that come with the program.</param>
/// <param name="ListOf">The folders in a value of <c>--plugins</c>.</param>
/// <param name="PathOfNode">The folders that a node looks into when it is started with these arguments.</param>
/// <param name="OpenLogs">For the warnings of a connector that is tried.</param>
public sealed record PluginHost(
    Func<IEnumerable<Assembly>> BuiltIn,
    Func<string, IReadOnlyList<string>> ListOf,
    Func<string[], IReadOnlyList<string>> PathOfNode,
    Func<ILoggerFactory> OpenLogs);
