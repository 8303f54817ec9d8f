using System.CommandLine;
using Milena.Connect.Hub;
using Milena.Connect.Runtime;

namespace Milena.Cli.Plugins;

/// <summary>Lists the plug-ins that are installed.</summary>
public sealed class ConnectListCommand(PluginHost host) : ConnectCommand(host)
{
    public override string Name => "connect list";

    public override string Summary => "list what is installed";

    public override string Help => $"""
        [--plugins FOLDER] [--worker URL]

        Lists the plug-ins that were installed or copied into the folder, with their classes, and says why one cannot be loaded. What is built in is listed by
        "milena connect search --support built-in".

        {PluginsHelp}
        {ClusterPackages.Help}

        Exit code: 0 all can be loaded, 1 one cannot, 2 the arguments are wrong.
        """;

    public override IReadOnlyList<Option> Options => CreateOptions(ClusterPackages.Option);

    /// <summary>Lists a plug-in's classes by the names that configurations use, and any problem with loading.</summary>
    internal static IEnumerable<string> Describe(PluginFolder folder)
    {
        var classes = folder.Plugins.Select(plugin => $"{BuiltInPackages.KindOf(plugin.Kind)} {plugin.ClassName}");
        return folder.Problem is null ? classes : classes.Append($"cannot be loaded: {folder.Problem}");
    }

    private protected override async Task<int> WorkAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        options.NoWords();
        using var cluster = ClusterPackages.Open(options, terminal);
        if (cluster is not null)
        {
            return await cluster.ListAsync();
        }

        var paths = GetPluginPath(options);
        var packages = paths.SelectMany(path => new PluginInstaller(path).List())
            .ToDictionary(plugin => plugin.Folder, plugin => plugin.Package);
        var folders = new PluginCatalog([], paths).Folders;
        foreach (var folder in folders)
        {
            var title = packages.TryGetValue(folder.Path, out var package)
                ? $"{package.Id} {package.Version}"
                : folder.Path;
            await terminal.Output.WriteLineAsync(title);
            foreach (var line in Describe(folder))
            {
                await terminal.Output.WriteLineAsync($"  {line}");
            }
        }

        if (folders.Count == 0)
        {
            await terminal.Errors.WriteLineAsync(
                $"milena: Nothing is installed in {string.Join(", ", paths)}. Try: milena connect search");
        }

        return folders.Any(folder => folder.Problem is not null) ? ExitCodes.Failure : ExitCodes.Success;
    }
}
