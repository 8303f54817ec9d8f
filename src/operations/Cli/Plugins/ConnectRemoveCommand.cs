using System.CommandLine;
using Milena.Connect.Hub;

namespace Milena.Cli.Plugins;

/// <summary>Removes a package that was installed.</summary>
public sealed class ConnectRemoveCommand(PluginHost host) : ConnectCommand(host)
{
    public override string Name => "connect remove";

    public override string Summary => "remove an installed package";

    public override string Help => $"""
        NAME[:VERSION] [--plugins FOLDER] [--worker URL]

        Removes a package: all of its versions unless VERSION names one. Connectors that run keep what they have loaded until they restart.

        {PluginsHelp}
        {ClusterPackages.Help}

        Exit code: 0 it is removed, 1 it is not there or in use, 2 the arguments are wrong.
        """;

    public override IReadOnlyList<Option> Options => CreateOptions(ClusterPackages.Option);

    private protected override async Task<int> WorkAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var (id, version) = SplitIdAndVersion(options.TheWord("NAME"));
        using var cluster = ClusterPackages.Open(options, terminal);
        if (cluster is not null)
        {
            return await cluster.RemoveAsync(id, version);
        }

        foreach (var removed in new PluginInstaller(GetPluginPath(options)[0]).Remove(id, version))
        {
            await terminal.Output.WriteLineAsync($"{removed.Package.Id} {removed.Package.Version} is removed");
        }

        return ExitCodes.Success;
    }
}
