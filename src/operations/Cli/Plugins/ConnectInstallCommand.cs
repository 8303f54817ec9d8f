using System.CommandLine;
using Milena.Connect.Hub;
using Milena.Connect.Runtime;

namespace Milena.Cli.Plugins;

/// <summary>Installs a package with plug-ins for the nodes of this machine, or for a cluster.</summary>
public sealed class ConnectInstallCommand(PluginHost host) : ConnectCommand(host)
{
    public override string Name => "connect install";

    public override string Summary => "install a package with connectors";

    public override string Help => $"""
        NAME[:VERSION] [--source FEED_OR_FOLDER] [--plugins FOLDER] [--worker URL]

        Installs a package from a NuGet feed or a folder, with all that it needs: the newest version unless VERSION names another. Several versions may be installed side by
        side. Nodes that run see it without a restart. Without --worker, it is installed on this machine alone.

          --source FEED_OR_FOLDER   where the package is: by default the feeds that NuGet is configured with. What the package needs may also come from those.
        {PluginsHelp}
        {ClusterPackages.Help}

        Exit code: 0 it is installed, 1 it is not or a node cannot use it, 2 the arguments are wrong, 3 a feed or the worker does not respond.
        """;

    public override IReadOnlyList<Option> Options => CreateOptions(Source, ClusterPackages.Option);

    private protected override async Task<int> WorkAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var (id, version) = SplitIdAndVersion(options.TheWord("NAME"));
        using var cluster = ClusterPackages.Open(options, terminal);
        if (cluster is not null)
        {
            return await cluster.InstallAsync(id, version);
        }

        var installer = new PluginInstaller(GetPluginPath(options)[0]);
        using var hub = new PluginHub(options.All(Source));
        var installed =
            await hub.InstallAsync(id, version, installer, BuiltInPackages.Provided, PluginFolder.FindProblem);
        var folder = PluginFolder.Load(installed.Folder);
        if (folder.Plugins.Count == 0)
        {
            installer.Remove(installed.Package.Id, installed.Package.Version);
            throw new HubException(
                $"{installed.Package.Id} {installed.Package.Version} is not installed: "
                    + $"{folder.Problem ?? "it has no connector, transform or converter with a constructor without arguments"}.");
        }

        await terminal.Output.WriteLineAsync(
            $"{installed.Package.Id} {installed.Package.Version} is installed in {installed.Folder}");
        foreach (var line in ConnectListCommand.Describe(folder))
        {
            await terminal.Output.WriteLineAsync($"  {line}");
        }

        return ExitCodes.Success;
    }
}
