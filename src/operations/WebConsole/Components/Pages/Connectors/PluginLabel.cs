using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Operations.Connectors;
using Milena.WebConsole.Texts;
using MudBlazor;

namespace Milena.WebConsole.Components.Pages.Connectors;

/// <summary>A plug-in as the gallery shows it.</summary>
/// <remarks>
/// The console contains the titles and descriptions of built-in plug-ins, so they also appear with Apache Kafka
/// workers. Installed plug-ins supply their own.
/// </remarks>
internal sealed partial record PluginLabel(ConnectorPlugin Plugin, string Title, string Description)
{
    private static readonly (string Icon, string[] Prefixes)[] Families =
    [
        (Icons.Material.Outlined.Cloud, ["Azure", "Gcs", "S3"]),
        (Icons.Material.Outlined.Storage, ["ClickHouse", "Jdbc", "MariaDb", "MySql", "Postgres", "SqlServer"]),
        (Icons.Material.Outlined.Search, ["Elasticsearch", "OpenSearch"]),
        (Icons.Material.Outlined.Description, ["FileStream", "SpoolDir"]),
        (Icons.Material.Outlined.Language, ["Http", "Webhook"]),
        (Icons.Material.Outlined.Sensors, ["Mqtt", "Syslog"]),
        (Icons.Material.Outlined.Business, ["Salesforce"]),
        (Icons.Material.Outlined.Science, ["Datagen"]),
    ];

    public string Icon =>
        Array.Find(
            Families,
            family => family.Prefixes.Any(prefix => Plugin.ShortName.StartsWith(prefix, StringComparison.Ordinal))).Icon
            ?? Icons.Material.Outlined.Extension;

    public static PluginLabel Of(ConnectorPlugin plugin)
    {
        var key = GetResourceKey(plugin.Class);
        var title = plugin.Title ?? FindBuiltInText("Title") ?? WordStart().Replace(key, " ");
        var description = FindBuiltInText("Text") ?? plugin.Description ?? plugin.Class;
        return new PluginLabel(plugin, title, description);

        string? FindBuiltInText(string part) =>
            plugin.IsInstalled ? null : PluginTexts.ResourceManager.GetString(key + part, CultureInfo.CurrentUICulture);
    }

    /// <param name="className">The value of <c>connector.class</c>, which may omit the package and the suffix.</param>
    public static PluginLabel Of(string className, IReadOnlyList<ConnectorPlugin> plugins) => Of(
        plugins.FirstOrDefault(plugin => plugin.Class == className)
            ?? plugins.FirstOrDefault(plugin => GetResourceKey(plugin.Class) == GetResourceKey(className))
            ?? new ConnectorPlugin(className, "unknown", ""));

    /// <summary>Whether each word is in the title, the description, the class or the kind.</summary>
    public bool Matches(string? search) => (search ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries)
        .All(word =>
            $"{Title} {Description} {Plugin.Class} {Plugin.Kind}".Contains(word, StringComparison.OrdinalIgnoreCase));

    private static string GetResourceKey(string className) => Suffix().Replace(Workers.ShortName(className), "");

    [GeneratedRegex("(?<=.)Connector$")]
    private static partial Regex Suffix();

    [GeneratedRegex("(?<=[a-z0-9])(?=[A-Z])")]
    private static partial Regex WordStart();
}
