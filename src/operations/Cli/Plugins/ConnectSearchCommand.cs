using Milena.Connect.Hub;

namespace Milena.Cli.Plugins;

/// <summary>Lists packages with plug-ins.</summary>
public sealed class ConnectSearchCommand(PluginHost host) : ConnectCommand(host)
{
    private const string Type = "--type";
    private const string Support = "--support";
    private const string BuiltIn = "built-in";
    private const string Community = "community";

    public override string Name => "connect search";

    public override string Summary => "find connectors, transforms and converters";

    public override string Help => $"""
        [WORDS] [--type source|sink|transform|converter|database] [--support built-in|community] [--source FEED_OR_FOLDER] [--worker URL]

        Lists what is built in, and the packages of NuGet feeds and folders that have the tag "milena-connect". All WORDS must be in the name, the description or the
        tags. Without --source, which may be given several times, the feeds that NuGet is configured with are asked. What is built in is found without a network.

        {ClusterPackages.Help}

        Exit code: 0 something was found, 1 nothing was, 2 the arguments are wrong, 3 nothing was found and a feed does not respond.
        """;

    private protected override async Task<int> WorkAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = Read(arguments, Type, Support, Source, ClusterPackages.Option);
        var kind = Choice(options, Type, PluginPackage.AllKinds);
        var support = Choice(options, Support, [BuiltIn, Community]);
        List<PluginPackage> found;
        var hasProblems = false;
        using var cluster = ClusterPackages.Open(options, terminal);
        if (cluster is not null)
        {
            var all = await cluster.FindAsync(withFeeds: true);
            hasProblems = all.Problems.Count > 0;
            found =
            [
                .. all.Packages.Where(package => package.Fits(kind, support, options.Words)).Select(package => new PluginPackage(
                    package.Id, package.Version, package.Description, package.Kinds, package.Support == BuiltIn
                        ? SupportLevel.BuiltIn
                        : SupportLevel.Community)),
            ];
        }
        else
        {
            found = support == Community ? []
                : [.. BuiltInPackages.List(Host.BuiltIn()).Where(entry => Fits(entry.Package, entry.Classes)).Select(entry => entry.Package)];
        }

        if (cluster is null && (support != BuiltIn || options.All(Source).Count > 0))
        {
            using var hub = new PluginHub(options.All(Source));
            var (packages, problems) = await hub.FindAsync();
            found.AddRange(
                packages.Where(package => Fits(package, "") && !found.Exists(known => known.Id == package.Id && known.Version == package.Version)));
            foreach (var problem in problems)
            {
                await terminal.Errors.WriteLineAsync($"milena: {problem.Message}");
                hasProblems = true;
            }
        }

        if (found.Count == 0)
        {
            await terminal.Errors.WriteLineAsync("milena: Nothing was found. Try fewer words, or another --source.");
            return hasProblems ? ExitCodes.Unreachable : ExitCodes.Failure;
        }

        var nameWidth = found.Max(package => package.Id.Length);
        var versionWidth = found.Max(package => package.Version.Length);
        foreach (var package in found.OrderBy(pluginPackage => pluginPackage.Support)
            .ThenBy(pluginPackage => pluginPackage.Id, StringComparer.OrdinalIgnoreCase))
        {
            var level = package.Support == SupportLevel.BuiltIn ? "built in" : Community;
            await terminal.Output.WriteLineAsync($"{package.Id.PadRight(nameWidth)}  {package.Version.PadRight(versionWidth)}  {level,-9}  {string.Join(", ", package.Kinds),-20}  {package.Description}".TrimEnd());
        }

        return ExitCodes.Success;

        bool Fits(PluginPackage package, string more) =>
            (kind is null || package.Kinds.Contains(kind))
                && (support is null || support == (package.Support == SupportLevel.BuiltIn ? BuiltIn : Community))
            && options.Words.All(word =>
                $"{package.Id} {package.Description} {string.Join(' ', package.Kinds)} {more}".Contains(word, StringComparison.OrdinalIgnoreCase));
    }

    /// <returns>Null where the option is not given.</returns>
    private static string? Choice(Arguments options, string name, IReadOnlyList<string> choices)
    {
        if (options.Find(name) is { } given && !choices.Contains(given))
        {
            throw new CommandException($"'{given}' is no value for {name}: it takes {string.Join(", ", choices)}.{Hints.For(given, choices)}");
        }

        return options.Find(name);
    }
}
