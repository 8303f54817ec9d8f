using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Operations.Services;

namespace Milena.Operations.Connectors;

/// <summary>Manages the connectors of a worker through the REST API of Kafka Connect.</summary>
/// <remarks>
/// All calls throw a <see cref="ServiceException"/> when the worker refuses, and an <see cref="HttpRequestException"/>
/// when it does not respond.
/// </remarks>
public sealed class ConnectorAdministration(HttpClient http, Uri worker)
{
    private static readonly JsonSerializerOptions RelaxedEscapingOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly JsonService _service = new(http, worker, "The worker for connectors", "application/json");

    /// <summary>All connectors, by name.</summary>
    public async Task<IReadOnlyList<ConnectorStatus>> ListAsync(CancellationToken cancellation = default)
    {
        var all = await _service.GetAsync("connectors?expand=status&expand=info&rates=true", cancellation)
            .ConfigureAwait(false)
            as JsonObject
            ?? [];
        return
        [
            .. all.Select(
                pair => ConnectorStatus.Of(pair.Value!["status"]!, ParseSettings(pair.Value["info"]?["config"])))
                .OrderBy(status => status.Name, StringComparer.Ordinal)
        ];
    }

    public async Task<ConnectorDetails> GetAsync(string name, CancellationToken cancellation = default)
    {
        var settings = ParseSettings(
            await _service.GetAsync(GetConnectorPath(name, "config"), cancellation).ConfigureAwait(false));
        var status =
            await _service.GetAsync(GetConnectorPath(name, "status?rates=true"), cancellation).ConfigureAwait(false);
        var topics = await ListTopicsAsync(name, cancellation).ConfigureAwait(false);
        return new ConnectorDetails(ConnectorStatus.Of(status!, settings), settings, topics);
    }

    /// <param name="settings">All settings, including <c>name</c> and <c>connector.class</c>.</param>
    public Task CreateAsync(IReadOnlyDictionary<string, string?> settings, CancellationToken cancellation = default) =>
        CreateAsync(settings, initialState: null, cancellation);

    /// <param name="initialState">RUNNING, PAUSED or STOPPED; null lets the connector run.</param>
    public Task CreateAsync(
        IReadOnlyDictionary<string, string?> settings, string? initialState, CancellationToken cancellation)
    {
        var body = new JsonObject { ["name"] = settings.GetValueOrDefault("name"), ["config"] = ToJson(settings) };
        if (initialState is not null)
        {
            body["initial_state"] = initialState;
        }

        return _service.SendAsync(HttpMethod.Post, "connectors", body, cancellation);
    }

    /// <summary>Replaces all settings of a connector, which restarts with them.</summary>
    public Task ChangeAsync(
        string name, IReadOnlyDictionary<string, string?> settings, CancellationToken cancellation = default) =>
        _service.SendAsync(HttpMethod.Put, GetConnectorPath(name, "config"), ToJson(settings), cancellation);

    public Task PauseAsync(string name, CancellationToken cancellation = default) =>
        _service.SendAsync(HttpMethod.Put, GetConnectorPath(name, "pause"), body: null, cancellation);

    /// <summary>Ends the tasks of a connector, so that its offsets can be moved.</summary>
    public Task StopAsync(string name, CancellationToken cancellation = default) =>
        _service.SendAsync(HttpMethod.Put, GetConnectorPath(name, "stop"), body: null, cancellation);

    public Task ResumeAsync(string name, CancellationToken cancellation = default) =>
        _service.SendAsync(HttpMethod.Put, GetConnectorPath(name, "resume"), body: null, cancellation);

    /// <summary>Restarts a connector with all its tasks, or a single task.</summary>
    public Task RestartAsync(string name, int? task = null, CancellationToken cancellation = default)
    {
        var action = task is { } number ? $"tasks/{number}/restart" : "restart?includeTasks=true";
        return _service.SendAsync(HttpMethod.Post, GetConnectorPath(name, action), null, cancellation);
    }

    /// <summary>
    /// Deletes a connector. Its offsets are kept: a new connector of the same name continues from them.
    /// </summary>
    public Task DeleteAsync(string name, CancellationToken cancellation = default) =>
        _service.SendAsync(HttpMethod.Delete, GetConnectorPath(name, subpath: null), body: null, cancellation);

    /// <summary>The topics that a connector has read or written, by name.</summary>
    public async Task<IReadOnlyList<string>> ListTopicsAsync(string name, CancellationToken cancellation = default)
    {
        var response = await _service.GetAsync(GetConnectorPath(name, "topics"), cancellation).ConfigureAwait(false);
        return [.. ReadStrings(response?[name]?["topics"]).Order(StringComparer.Ordinal)];
    }

    /// <summary>The offsets that a connector has stored, by partition.</summary>
    public async Task<IReadOnlyList<ConnectorOffset>> ListOffsetsAsync(
        string name, CancellationToken cancellation = default)
    {
        var response = await _service.GetAsync(GetConnectorPath(name, "offsets"), cancellation).ConfigureAwait(false);
        var offsets = (response?["offsets"] as JsonArray ?? [])
            .Select(
                node => new ConnectorOffset(
                    FormatValue(node!["partition"]) ?? "null", FormatValue(node["offset"]) ?? "null"));
        return
        [
            .. offsets.OrderBy(offset => offset.Partition.Length)
                .ThenBy(offset => offset.Partition, StringComparer.Ordinal),
        ];
    }

    /// <summary>Sets offsets of a stopped connector. Its other offsets stay.</summary>
    /// <exception cref="FormatException">An offset is not a JSON object, or is empty.</exception>
    public Task MoveOffsetsAsync(
        string name, IEnumerable<ConnectorOffset> offsets, CancellationToken cancellation = default)
    {
        var changes =
            offsets.Select(
                offset => new JsonObject
                {
                    ["partition"] = JsonNode.Parse(offset.Partition),
                    ["offset"] = ParseOffset(offset.Offset),
                });
        return _service.SendAsync(
            HttpMethod.Patch,
            GetConnectorPath(name, "offsets"),
            new JsonObject { ["offsets"] = new JsonArray([.. changes]) },
            cancellation);
    }

    /// <summary>Deletes all offsets of a stopped connector, so that it restarts like a new connector.</summary>
    public Task DeleteOffsetsAsync(string name, CancellationToken cancellation = default) =>
        _service.SendAsync(HttpMethod.Delete, GetConnectorPath(name, "offsets"), null, cancellation);

    /// <summary>The newest version of each connector plug-in, ordered by name.</summary>
    public async Task<IReadOnlyList<ConnectorPlugin>> ListPluginsAsync(CancellationToken cancellation = default)
    {
        var response = await _service.GetAsync("connector-plugins?describe=true", cancellation).ConfigureAwait(false);
        var plugins = (response as JsonArray ?? [])
            .Select(node => ParsePlugin(node!))
            .Where(plugin => plugin.Kind is "source" or "sink");
        var newestVersions = plugins.GroupBy(plugin => plugin.Class).Select(versions => versions.Last());
        return [.. newestVersions.OrderBy(plugin => plugin.ShortName, StringComparer.OrdinalIgnoreCase)];
    }

    public SecretSettings CreateSecretSettings() => new(async (path, cancellation) =>
    {
        try
        {
            return await _service.GetAsync(path, cancellation).ConfigureAwait(false);
        }
        catch (ServiceException)
        {
            // The worker lacks the plug-in, or is too old to describe one.
            return null;
        }
    });

    /// <summary>Validates settings, and returns the definitions of all settings of the connector.</summary>
    public async Task<ConnectorForm> CheckAsync(
        string plugin, IReadOnlyDictionary<string, string?> settings, CancellationToken cancellation = default)
    {
        var response = await _service.SendAsync(
            HttpMethod.Put, $"connector-plugins/{Encode(plugin)}/config/validate", ToJson(settings), cancellation)
            .ConfigureAwait(false);
        return new ConnectorForm(
        [
            .. (response?["configs"] as JsonArray ?? [])
                .Select(config => ParseField(config!["definition"]!, config["value"]!)),
        ])
        {
            Warnings = [.. (response?["warnings"] as JsonArray ?? []).Select(warning => $"{warning?["message"]}")],
        };
    }

    /// <summary>
    /// Runs a source connector to get sample records, without storing anything. Apache Kafka workers do not support
    /// this.
    /// </summary>
    public async Task<SourcePreview> PreviewAsync(
        string plugin,
        IReadOnlyDictionary<string, string?> settings,
        int count = 10,
        CancellationToken cancellation = default)
    {
        var response = await _service.SendAsync(
            HttpMethod.Post,
            $"connector-plugins/{Encode(plugin)}/preview?count={count}",
            ToJson(settings),
            cancellation).ConfigureAwait(false);
        var records = (response?["records"] as JsonArray ?? [])
            .Select(
                record => new SourcePreviewRecord(
                    (string)record!["topic"]!, FormatValue(record["key"]), FormatValue(record["value"])));
        return new SourcePreview([.. records], [.. ReadStrings(response?["notes"])]);
    }

    /// <summary>
    /// Lists the worker's plug-in packages and, on request, those in feeds. Kafka's own workers do not support this.
    /// </summary>
    public async Task<PluginPackages> ListPackagesAsync(bool withFeeds, CancellationToken cancellation = default)
    {
        var feeds = withFeeds ? "true" : "false";
        var response = await _service.GetAsync($"connector-packages?feeds={feeds}", cancellation).ConfigureAwait(false);
        return PluginPackages.Of(response);
    }

    /// <summary>Installs a package from the worker's feeds on all nodes, beside its other versions.</summary>
    public async Task<PluginPackageInfo> InstallPackageAsync(
        string id, string version, CancellationToken cancellation = default)
    {
        var path = PluginPackages.PathOf(id, version);
        var response = await _service.SendAsync(HttpMethod.Put, path, null, cancellation).ConfigureAwait(false);
        return PluginPackageInfo.Of(response!);
    }

    /// <summary>Removes a version of a package from all nodes. The worker refuses while a connector needs it.</summary>
    public Task RemovePackageAsync(string id, string version, CancellationToken cancellation = default) =>
        _service.SendAsync(HttpMethod.Delete, PluginPackages.PathOf(id, version), null, cancellation);

    /// <summary>Parses an offset. Rejects JSON null, which the worker would treat as a request to delete it.</summary>
    private static JsonObject ParseOffset(string text)
    {
        const string expectation = "An offset is a JSON object with at least one field.";
        try
        {
            var options = new JsonDocumentOptions { AllowDuplicateProperties = false };
            if (JsonNode.Parse(text, documentOptions: options) is not JsonObject { Count: > 0 } offset)
            {
                throw new FormatException(expectation);
            }

            return offset;
        }
        catch (JsonException e)
        {
            throw new FormatException($"{expectation} {e.Message}", e);
        }
    }

    private static ConnectorPlugin ParsePlugin(JsonNode node) =>
        new((string)node["class"]!, (string)node["type"]!, (string?)node["version"] ?? "")
        {
            Title = (string?)node["title"],
            Description = (string?)node["description"],
            IsInstalled = (bool?)node["built_in"] == false,
        };

    private static FormField ParseField(JsonNode definition, JsonNode value) => new(
        (string)definition["name"]!,
        (string?)definition["display_name"] ?? (string)definition["name"]!,
        (string?)definition["type"] ?? "STRING",
        (bool?)definition["required"] ?? false,
        (string?)definition["default_value"],
        (string?)definition["importance"] ?? "LOW",
        (string?)definition["documentation"] ?? "",
        (string?)definition["group"],
        [.. ReadStrings(value["recommended_values"])],
        [.. ReadStrings(value["errors"])],
        (bool?)value["visible"] ?? true);

    private static Dictionary<string, string?> ParseSettings(JsonNode? settings) =>
        (settings as JsonObject ?? []).ToDictionary(pair => pair.Key, pair => pair.Value?.ToString());

    private static JsonObject ToJson(IReadOnlyDictionary<string, string?> settings) =>
        new(settings.Select(setting => KeyValuePair.Create(setting.Key, (JsonNode?)setting.Value)));

    /// <summary>Returns strings unquoted, and other values as JSON.</summary>
    private static string? FormatValue(JsonNode? value) =>
        value is JsonValue text && text.TryGetValue<string>(out var unquoted)
            ? unquoted
            : value?.ToJsonString(RelaxedEscapingOptions);

    private static IEnumerable<string> ReadStrings(JsonNode? array) =>
        (array as JsonArray ?? []).Select(text => (string?)text).OfType<string>();

    private static string GetConnectorPath(string name, string? subpath)
    {
        var path = $"connectors/{Encode(name)}";
        return subpath is null ? path : $"{path}/{subpath}";
    }

    private static string Encode(string text) => Uri.EscapeDataString(text);
}
