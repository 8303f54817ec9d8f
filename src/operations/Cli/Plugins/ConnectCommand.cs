using System.CommandLine;
using Milena.Connect.Api;
using Milena.Connect.Hub;

namespace Milena.Cli.Plugins;

/// <summary>The base class of the plug-in commands, with their shared options and error handling.</summary>
public abstract class ConnectCommand(PluginHost host) : ICommand
{
    private protected const string Plugins = "--plugins";
    private protected const string Source = "--source";

    private const string Data = "--data";
    private const string Config = "--config";

    /// <summary>The help text for the options that locate the plug-in folder.</summary>
    private protected const string PluginsHelp = """
          --plugins FOLDER   where plug-ins lie: by default in the folder "plugins" of the node's data directory, as a node has it with the same
                             --data DIR or --config FILE
        """;

    public abstract string Name { get; }

    public abstract string Summary { get; }

    public abstract string Help { get; }

    public abstract IReadOnlyList<Option> Options { get; }

    private protected PluginHost Host => host;

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        try
        {
            return await WorkAsync(arguments, terminal);
        }
        catch (Exception e) when (e is HubException or ConnectException)
        {
            await terminal.Errors.WriteLineAsync($"milena: {e.Message}");
            return e is FeedException ? ExitCodes.Unreachable : ExitCodes.Failure;
        }
    }

    /// <exception cref="CommandException">The arguments cannot be used.</exception>
    private protected abstract Task<int> WorkAsync(IReadOnlyList<string> arguments, Terminal terminal);

    /// <param name="more">The command's own options, in addition to the shared ones.</param>
    private protected static IReadOnlyList<Option> CreateOptions(params string[] more) =>
        CommandOptions.WithValues([Plugins, Data, Config, .. more]);

    /// <summary>
    /// The folders from --plugins, or else those that a node with the same configuration would search.
    /// </summary>
    private protected IReadOnlyList<string> GetPluginPath(Arguments arguments)
    {
        if (arguments.Find(Plugins) is { Length: > 0 } folders)
        {
            return host.ListOf(folders);
        }

        List<string> nodeArguments = [];
        foreach (var option in new[] { Config, Data })
        {
            if (arguments.Find(option) is not null)
            {
                nodeArguments.AddRange([option, arguments.Get(option)]);
            }
        }

        return host.PathOfNode([.. nodeArguments]);
    }

    /// <summary>Splits <c>NAME:VERSION</c>.</summary>
    /// <returns>The version is null if the word has none.</returns>
    private protected static (string Id, string? Version) SplitIdAndVersion(string word)
    {
        if (word.Split(':', 2) is [var id, { Length: > 0 } version])
        {
            return (id, version);
        }

        return (word.TrimEnd(':'), null);
    }
}
