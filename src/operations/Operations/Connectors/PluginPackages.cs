using System.Text.Json.Nodes;

namespace Milena.Operations.Connectors;

/// <summary>One version of a package with plug-ins.</summary>
/// <param name="Kinds">source, sink, transform, converter, database.</param>
/// <param name="State">BUILT_IN, INSTALLED or AVAILABLE.</param>
public sealed record PluginPackageInfo(
    string Id, string Version, string Description, IReadOnlyList<string> Kinds, string State)
{
    /// <summary>built-in or community.</summary>
    public string Support { get; init; } = "community";

    public string? Authors { get; init; }

    public string? License { get; init; }

    /// <summary>The package's project page; null unless it is an HTTP or HTTPS URL.</summary>
    public Uri? Project { get; init; }

    /// <summary>The package's plug-ins, if the worker has loaded them.</summary>
    public IReadOnlyList<ConnectorPlugin> Classes { get; init; } = [];

    /// <summary>Whether this is an available update: the worker has only older versions of the package.</summary>
    public bool IsNewer { get; init; }

    /// <summary>The user who installed the package cluster-wide; null if it was not installed that way.</summary>
    public string? InstalledBy { get; init; }

    public DateTimeOffset? InstalledAt { get; init; }

    /// <summary>The nodes that tried to load the package, each with its error, if any.</summary>
    public IReadOnlyList<(int Id, string? Problem)> Nodes { get; init; } = [];

    /// <summary>Reads a package in a worker's response.</summary>
    public static PluginPackageInfo Of(JsonNode json)
    {
        var version = (string)json["version"]!;
        var state = (string)json["state"]!;
        var defaultSupport = state == "BUILT_IN" ? "built-in" : "community";
        return new(
            (string)json["id"]!,
            version,
            (string?)json["description"] ?? "",
            [.. ReadItems(json["types"]).Select(kind => (string)kind!)],
            state)
        {
            Support = (string?)json["support"] ?? defaultSupport,
            Authors = (string?)json["authors"],
            License = (string?)json["license"],
            Project = ParseWebUrl((string?)json["project_url"]),
            Classes =
            [
                .. ReadItems(json["classes"])
                    .Select(item => new ConnectorPlugin((string)item["class"]!, (string)item["type"]!, version)),
            ],
            IsNewer = (bool?)json["newer"] ?? false,
            InstalledBy = (string?)json["installed_by"],
            InstalledAt = (long?)json["installed_at"] is { } time
                ? DateTimeOffset.FromUnixTimeMilliseconds(time)
                : null,
            Nodes = [.. ReadItems(json["nodes"]).Select(item => ((int)item["id"]!, (string?)item["problem"]))],
        };
    }

    /// <summary>
    /// Whether the package matches a search. Every word must occur in its name, description, kinds or classes. A null
    /// kind or support level matches any.
    /// </summary>
    public bool Fits(string? kind, string? support, IEnumerable<string> words)
    {
        var text =
            $"{Id} {Description} {string.Join(' ', Kinds)} {string.Join(' ', Classes.Select(plugin => plugin.Class))}";
        var hasKind = kind is null || Kinds.Contains(kind);
        var hasSupport = support is null || support == Support;
        return hasKind && hasSupport && words.All(word => text.Contains(word, StringComparison.OrdinalIgnoreCase));
    }

    internal static IEnumerable<JsonNode> ReadItems(JsonNode? array) => (array as JsonArray ?? []).OfType<JsonNode>();

    private static Uri? ParseWebUrl(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https" ? url : null;
}

/// <param name="Problems">
/// The errors of feeds that could not be queried, and why the node may lack packages of its cluster.
/// </param>
public sealed record PluginPackages(IReadOnlyList<PluginPackageInfo> Packages, IReadOnlyList<string> Problems)
{
    /// <summary>Whether the worker shares packages with its cluster.</summary>
    public bool HasHub { get; init; }

    /// <summary>Whether the operator has given the worker feeds to install from.</summary>
    public bool HasFeeds { get; init; }

    /// <summary>Whether the user may install and remove packages.</summary>
    public bool MayInstall { get; init; }

    /// <summary>Reads a worker's response.</summary>
    public static PluginPackages Of(JsonNode? json) => new(
        [.. PluginPackageInfo.ReadItems(json?["packages"]).Select(PluginPackageInfo.Of)],
        [.. PluginPackageInfo.ReadItems(json?["problems"]).Select(problem => (string)problem!)])
    {
        HasHub = json?["hub"] is not null,
        HasFeeds = (bool?)json?["hub"]?["has_feeds"] ?? false,
        MayInstall = (bool?)json?["hub"]?["may_install"] ?? false,
    };

    /// <summary>The path at which a worker installs and removes a package.</summary>
    /// <param name="version">If null, an install picks the newest version and a removal removes all versions.</param>
    public static string PathOf(string id, string? version)
    {
        var path = $"connector-packages/{Uri.EscapeDataString(id)}";
        return version is null ? path : $"{path}?version={Uri.EscapeDataString(version)}";
    }
}
