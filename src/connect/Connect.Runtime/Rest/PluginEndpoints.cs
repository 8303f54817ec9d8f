using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Connect.Api;
using Milena.Http;
using Milena.Platform;

namespace Milena.Connect.Runtime.Rest;

/// <summary>The plug-ins of the worker, and their settings: user interfaces build forms from them.</summary>
internal sealed class PluginEndpoints(ConnectRequests requests)
{
    public async Task ListAsync(HttpContext context)
    {
        var worker = await requests.GetWorkerAsync(context);
        var connectorsOnly = ConnectRequests.ReadQueryFlag(context, "connectorsOnly", otherwise: true);
        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartArray();
            var plugins = worker.Plugins.All
                .Where(plugin => plugin.Kind != PluginKind.Database)
                .Where(plugin => !connectorsOnly || IsConnector(plugin))
                .OrderBy(plugin => plugin.Kind)
                .ThenBy(plugin => plugin.ClassName, StringComparer.Ordinal)
                .ThenBy(plugin => PluginVersions.ParseForComparison(plugin.Version));
            foreach (var plugin in plugins)
            {
                json.WriteStartObject();
                json.WriteString("class", plugin.ClassName);
                json.WriteString("type", PluginKinds.NameOf(plugin.Kind));
                json.WriteString("version", plugin.Version);
                if (ConnectRequests.ReadQueryFlag(context, "describe"))
                {
                    json.WriteString("title", plugin.Title);
                    json.WriteString("description", plugin.Description);
                    json.WriteBoolean("built_in", plugin.IsBuiltIn);
                }

                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    public async Task DescribeAsync(HttpContext context)
    {
        var worker = await requests.GetWorkerAsync(context);
        var name = context.PathValue("plugin")!;
        var version = context.Request.Query["version"].FirstOrDefault();
        var (plugin, config) = GetPluginConfig(worker.Plugins, name, version);
        IEnumerable<ConfigKey> keys = config;
        if (IsConnector(plugin))
        {
            keys = keys.Concat(ConnectorSettings.Common).Concat(RunnerSettings.Of(plugin.Kind));
        }

        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartArray();
            var countsByGroup = new Dictionary<string, int>();
            foreach (var key in keys)
            {
                WriteDefinition(json, key, countsByGroup);
            }

            json.WriteEndArray();
        });
    }

    public async Task ValidateAsync(HttpContext context)
    {
        var worker = await requests.GetWorkerAsync(context);
        var settings = ConnectRequests.ReadSettings(await ConnectRequests.ReadBodyAsync(context));
        var name = context.PathValue("plugin")!;
        if (settings.GetValueOrDefault(ConnectorSettings.Class) is { } className
            && worker.Plugins.FindConnector(className)?.ClassName != worker.Plugins.FindConnector(name)?.ClassName)
        {
            throw ConnectRequests.BadRequest(
                $"connector.class is {className}, and the URL names {name}. Use the same class in both.");
        }

        settings.TryAdd(ConnectorSettings.Class, name);
        var (results, warnings) = await Validation.CheckAsync(worker.Dependencies, settings, context.RequestAborted);
        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartObject();
            json.WriteString("name", settings[ConnectorSettings.Class]);
            json.WriteNumber("error_count", results.Sum(result => result.Errors.Count));
            ConnectRequests.WriteStringArray(
                json, "groups", results.Select(result => result.Key.Group).OfType<string>().Distinct());
            json.WriteStartArray("configs");
            var countsByGroup = new Dictionary<string, int>();
            foreach (var result in results)
            {
                json.WriteStartObject();
                json.WritePropertyName("definition");
                WriteDefinition(json, result.Key, countsByGroup);
                WriteValidatedValue(json, result);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            Validation.WriteWarnings(json, warnings);
            json.WriteEndObject();
        });
    }

    private static bool IsConnector(Plugin plugin) => plugin.Kind is PluginKind.Source or PluginKind.Sink;

    private static (Plugin Plugin, ConfigDefinition Config) GetPluginConfig(
        PluginCatalog plugins, string name, string? version)
    {
        try
        {
            foreach (var kind in Enum.GetValues<PluginKind>().Except([PluginKind.Database]))
            {
                if (plugins.Find(kind, name, version) is { } plugin)
                {
                    return (plugin, Validation.GetConfigDefinition(plugin));
                }
            }

            var versionNote = version is null ? "" : $" in a version that fits {version}";
            throw new RejectedException(StatusCodes.Status404NotFound, $"Unknown plugin {name}{versionNote}.");
        }
        catch (ConfigException e)
        {
            throw ConnectRequests.BadRequest(e.Message, e);
        }
    }

    private static void WriteValidatedValue(Utf8JsonWriter json, ConfigResult result)
    {
        json.WriteStartObject("value");
        json.WriteString("name", result.Key.Name);
        var isPassword = result.Key.Type == ConfigType.Password && result.Value is not null;
        var displayValue = isPassword ? Password.Hidden : Redactor.GetDisplayValue(result.Key.Name, result.Value);
        json.WriteString("value", displayValue);
        ConnectRequests.WriteStringArray(json, "recommended_values", result.Recommended);
        ConnectRequests.WriteStringArray(json, "errors", result.Errors);
        json.WriteBoolean("visible", result.IsVisible);
        json.WriteEndObject();
    }

    /// <param name="countsByGroup">How many settings each group has had so far.</param>
    private static void WriteDefinition(Utf8JsonWriter json, ConfigKey key, Dictionary<string, int> countsByGroup)
    {
        json.WriteStartObject();
        json.WriteString("name", key.Name);
        json.WriteString("type", key.Type.ToString().ToUpperInvariant());
        json.WriteBoolean("required", key.IsRequired);
        json.WriteString("default_value", key.Default);
        json.WriteString("importance", key.Importance.ToString().ToUpperInvariant());
        json.WriteString("documentation", key.Documentation);
        json.WriteString("group", key.Group);
        json.WriteString("width", key.Width.ToString().ToUpperInvariant());
        json.WriteString("display_name", key.DisplayName ?? key.Name);
        ConnectRequests.WriteStringArray(json, "dependents", key.Dependents);
        var orderInGroup = -1;
        if (key.Group is not null)
        {
            orderInGroup = countsByGroup.GetValueOrDefault(key.Group) + 1;
            countsByGroup[key.Group] = orderInGroup;
        }

        json.WriteNumber("order_in_group", orderInGroup);
        json.WriteEndObject();
    }
}
