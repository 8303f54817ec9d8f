using System.Text.Json.Nodes;
using Milena.Cli.Services;
using Milena.Operations.Connectors;

namespace Milena.Cli.Plugins;

/// <summary>
/// Implements the plug-in commands' <c>--worker</c> mode, which sends the request to a Connect worker that applies it
/// to the whole cluster.
/// </summary>
internal sealed class ClusterPackages(ServiceClient worker, Terminal terminal) : IDisposable
{
    public const string Option = "--worker";

    public const string Help = """
          --worker URL       works on the whole cluster, through this Connect worker and with its feeds. --config FILE then has the credentials.
                             With "auto" for the URL, that file also finds the worker
        """;

    private const string AutomaticUrl = "auto";

    /// <summary>
    /// Longer than the worker's 30-minute download timeout, so that the worker's error is the one shown.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(40);

    /// <returns>Null without <c>--worker</c>.</returns>
    /// <exception cref="CommandException">An option that applies only to local installation is also given.</exception>
    public static ClusterPackages? Open(Arguments options, Terminal terminal)
    {
        if (options.Find(Option) is not { } worker)
        {
            WarnOfClientFile(options.Find("--config"), terminal);
            return null;
        }

        string[] localOptions = ["--source", "--plugins", "--data"];
        if (Array.Find(localOptions, option => options.Find(option) is not null) is { } localOption)
        {
            throw new CommandException(
                $"{localOption} does not go with {Option}: the node's own settings name its feeds and folders.");
        }

        var settings = ClientSettings.Read(options.Find("--config"), terminal.Errors.WriteLine);
        var url = worker == AutomaticUrl ? FindWorker(settings, terminal) : worker;
        return new ClusterPackages(new ServiceClient(Service.Connect, url, terminal, settings, Timeout), terminal);
    }

    /// <summary>Never falls back to this machine's worker, which may be that of another cluster.</summary>
    private static string FindWorker(ClientSettings settings, Terminal terminal)
    {
        if (ServiceUrls.FindInSettings(Service.Connect, settings) is { } configured)
        {
            return configured;
        }

        if (settings.Servers is not { } servers)
        {
            throw new CommandException(
                $"{Option} {AutomaticUrl} needs --config with bootstrap.servers or connect.url.");
        }

        var (url, problem) = ServiceUrls.AskBrokers(Service.Connect, settings, servers, terminal);
        return url ?? throw new CommandException($"No worker is found. {problem}", ExitCodes.Unreachable);
    }

    public async Task<int> InstallAsync(string id, string? version)
    {
        var response = await worker.RequestAsync(HttpMethod.Put, PluginPackages.PathOf(id, version));
        var package = PluginPackageInfo.Of(JsonNode.Parse(response)!);
        return await PrintPackagesAsync([package]);
    }

    public async Task<int> RemoveAsync(string id, string? version)
    {
        var response =
            JsonNode.Parse(await worker.RequestAsync(HttpMethod.Delete, PluginPackages.PathOf(id, version)))!;
        foreach (var removed in response["removed"]!.AsArray())
        {
            await terminal.Output.WriteLineAsync(
                SafeText.Line($"{response["id"]} {removed} is removed from the cluster"));
        }

        return ExitCodes.Success;
    }

    public async Task<int> ListAsync()
    {
        var catalog = await FindAsync(withFeeds: false);
        var installed = catalog.Packages.Where(package => package.State == "INSTALLED").ToList();
        if (installed.Count == 0)
        {
            await terminal.Errors.WriteLineAsync("milena: Nothing is installed.");
        }

        var exitCode = await PrintPackagesAsync(installed);
        return catalog.Problems.Count == 0 ? exitCode : ExitCodes.Failure;
    }

    /// <summary>Fetches the worker's package catalog, and prints any problems that it reports.</summary>
    public async Task<PluginPackages> FindAsync(bool withFeeds)
    {
        var catalog = PluginPackages.Of(
            await worker.RequestJsonAsync($"connector-packages?feeds={(withFeeds ? "true" : "false")}"));
        foreach (var problem in catalog.Problems)
        {
            await terminal.Errors.WriteLineAsync($"milena: {SafeText.Line(problem)}");
        }

        return catalog;
    }

    public void Dispose() => worker.Dispose();

    private static string DescribeInstallation(PluginPackageInfo package)
    {
        if (package.InstalledBy is null)
        {
            return "on this node alone";
        }

        var readyNodes = package.Nodes.Where(node => node.Problem is null).Select(node => node.Id).ToList();
        var nodeList = readyNodes.Count == 0 ? "none" : string.Join(", ", readyNodes);
        return $"for the cluster by {package.InstalledBy}; nodes that have it ready: {nodeList}";
    }

    private async Task<int> PrintPackagesAsync(List<PluginPackageInfo> packages)
    {
        foreach (var package in packages)
        {
            string[] lines =
            [
                $"{package.Id} {package.Version} is installed {DescribeInstallation(package)}",
                .. package.Classes.Select(plugin => $"  {plugin.Kind} {plugin.Class}"),
                .. package.Nodes.Where(node => node.Problem is not null)
                    .Select(node => $"  cannot be used on node {node.Id}: {node.Problem}"),
            ];
            foreach (var line in lines)
            {
                await terminal.Output.WriteLineAsync(SafeText.Line(line));
            }
        }

        return packages.Exists(package => package.Nodes.Any(node => node.Problem is not null))
            ? ExitCodes.Failure
            : ExitCodes.Success;
    }

    private static void WarnOfClientFile(string? file, Terminal terminal)
    {
        if (IsClientFile(file))
        {
            terminal.Errors.WriteLine(
                $"milena: This works on this machine alone. For the file's cluster, add {Option} {AutomaticUrl}.");
        }
    }

    /// <summary>For these commands, <c>--config</c> may also be a node's file, which locates its plug-ins.</summary>
    private static bool IsClientFile(string? file)
    {
        if (file is null || !file.EndsWith(".properties", StringComparison.OrdinalIgnoreCase) || !File.Exists(file))
        {
            return false;
        }

        // The file's warnings are printed when it is read for its purpose.
        var keys = UserFiles.ReadSettings(file, tell: _ => { }).Keys;
        var namesCluster = keys.Any(key => key == "bootstrap.servers" || key == Service.Connect.Setting);
        return namesCluster && !keys.Any(IsNodeSetting);
    }

    private static bool IsNodeSetting(string key) =>
        key is "plugin.path" or "log.dir" or "log.dirs" || key.StartsWith("milena.", StringComparison.Ordinal);
}
