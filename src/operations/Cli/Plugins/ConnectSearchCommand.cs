using System.CommandLine;
using Milena.Connect.Hub;

namespace Milena.Cli.Plugins;

/// <summary>Lists packages with plug-ins.</summary>
public sealed class ConnectSearchCommand(PluginHost host) : ConnectCommand(host)
{
    private const string TypeOption = "--type";
    private const string SupportOption = "--support";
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

    public override IReadOnlyList<Option> Options =>
        CreateOptions(TypeOption, SupportOption, Source, ClusterPackages.Option);

    private protected override async Task<int> WorkAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var kind = ReadChoice(options, TypeOption, PluginPackage.AllKinds);
        var support = ReadChoice(options, SupportOption, [BuiltIn, Community]);
        List<PluginPackage> found = [];
        var hasProblems = false;
        using var cluster = ClusterPackages.Open(options, terminal);
        if (cluster is not null)
        {
            var catalog = await cluster.FindAsync(withFeeds: true);
            hasProblems = catalog.Problems.Count > 0;
            foreach (var package in catalog.Packages.Where(package => package.Fits(kind, support, options.Words)))
            {
                var level = package.Support == BuiltIn ? SupportLevel.BuiltIn : SupportLevel.Community;
                found.Add(new PluginPackage(package.Id, package.Version, package.Description, package.Kinds, level));
            }
        }
        else if (support != Community)
        {
            found.AddRange(BuiltInPackages.List(Host.BuiltIn())
                .Where(entry => MatchesSearch(entry.Package, entry.Classes))
                .Select(entry => entry.Package));
        }

        var searchesFeeds = support != BuiltIn || options.All(Source).Count > 0;
        if (cluster is null && searchesFeeds)
        {
            using var hub = new PluginHub(options.All(Source));
            var (packages, problems) = await hub.FindAsync();
            found.AddRange(
                packages.Where(
                    package => MatchesSearch(package, "")
                        && !found.Exists(known => known.Id == package.Id && known.Version == package.Version)));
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

        await PrintPackagesAsync(found, terminal);
        return ExitCodes.Success;

        bool MatchesSearch(PluginPackage package, string classNames)
        {
            if (kind is not null && !package.Kinds.Contains(kind))
            {
                return false;
            }

            var packageSupport = package.Support == SupportLevel.BuiltIn ? BuiltIn : Community;
            if (support is not null && support != packageSupport)
            {
                return false;
            }

            var searchedText = $"{package.Id} {package.Description} {string.Join(' ', package.Kinds)} {classNames}";
            return options.Words.All(word => searchedText.Contains(word, StringComparison.OrdinalIgnoreCase));
        }
    }

    private static async Task PrintPackagesAsync(List<PluginPackage> packages, Terminal terminal)
    {
        var nameWidth = packages.Max(package => package.Id.Length);
        var versionWidth = packages.Max(package => package.Version.Length);
        var sorted = packages.OrderBy(package => package.Support)
            .ThenBy(package => package.Id, StringComparer.OrdinalIgnoreCase);
        foreach (var package in sorted)
        {
            var level = package.Support == SupportLevel.BuiltIn ? "built in" : Community;
            var line = $"{package.Id.PadRight(nameWidth)}  {package.Version.PadRight(versionWidth)}  "
                + $"{level,-9}  {string.Join(", ", package.Kinds),-20}  {package.Description}";
            await terminal.Output.WriteLineAsync(line.TrimEnd());
        }
    }

    /// <returns>Null where the option is not given.</returns>
    private static string? ReadChoice(Arguments options, string name, IReadOnlyList<string> choices)
    {
        if (options.Find(name) is { } given && !choices.Contains(given))
        {
            throw new CommandException(
                $"'{given}' is no value for {name}: it takes {string.Join(", ", choices)}.{Hints.For(given, choices)}");
        }

        return options.Find(name);
    }
}
