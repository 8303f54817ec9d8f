using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Operations.Services;

namespace Milena.Operations.Mirrors.Services;

/// <summary>A connector as a worker lists it.</summary>
/// <param name="Settings">The connector's settings, excluding <see cref="MarkSetting"/>.</param>
/// <param name="Mark">The value of <see cref="MarkSetting"/>, if set.</param>
/// <param name="IsStopped">
/// Whether the connector and all its tasks are stopped. A paused connector does not count: it has not stored its
/// offsets.
/// </param>
internal sealed record ListedConnector(
    string Name, bool IsSink, IReadOnlyDictionary<string, string?> Settings, string? Mark, bool IsStopped)
{
    /// <summary>
    /// The setting that marks a connector as a mirror's copy. Workers hide its value, because it contains a hash of
    /// all settings, including passwords.
    /// </summary>
    public const string MarkSetting = "milena.mirror.token";

    public bool IsPaused { get; private init; }

    /// <summary>The topics that a sink lists by name.</summary>
    public string[]? ConfiguredTopics => Settings.GetValueOrDefault("topics")
        ?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    public string Path => $"connectors/{Uri.EscapeDataString(Name)}";

    /// <summary>A hash of the settings, used to detect changes without storing them.</summary>
    public string Hash =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(ToJson(mark: null).ToJsonString())));

    public static async Task<Dictionary<string, ListedConnector>> ListAsync(
        JsonService worker, CancellationToken cancellation)
    {
        var all = await worker.GetAsync("connectors?expand=status&expand=info", cancellation) as JsonObject
            ?? throw new ServiceException(
                0,
                "The worker does not list its connectors with their settings. Kafka Connect 3.5 or later is needed.");
        return all
            .Where(pair => pair.Value?["info"]?["config"] is JsonObject)
            .ToDictionary(pair => pair.Key, pair => ParseConnector(pair.Key, pair.Value!));
    }

    public JsonObject ToJson(string? mark) => new(
        Settings.OrderBy(setting => setting.Key, StringComparer.Ordinal)
            .Concat(mark is null ? [] : [new(MarkSetting, mark)])
            .Select(setting => KeyValuePair.Create(setting.Key, (JsonNode?)setting.Value)));

    /// <summary>Reads the offsets by partition. Keys and values are sorted JSON, comparable across workers.</summary>
    public async Task<Dictionary<string, string>> ReadOffsetsAsync(JsonService worker, CancellationToken cancellation)
    {
        var response = await worker.GetAsync($"{Path}/offsets", cancellation);
        var offsets = response?["offsets"] as JsonArray ?? [];
        return offsets
            .Where(node => node?["offset"] is not null)
            .GroupBy(node => ToSortedJson(node!["partition"]))
            .ToDictionary(group => group.Key, group => ToSortedJson(group.Last()!["offset"]));
    }

    /// <summary>Reads the topics that the connector has used; null if the worker does not track them.</summary>
    public async Task<IReadOnlyList<string>?> ReadTopicsAsync(JsonService worker, CancellationToken cancellation)
    {
        try
        {
            var response = await worker.GetAsync($"{Path}/topics", cancellation);
            var topics = response?[Name]?["topics"] as JsonArray ?? [];
            return [.. topics.Select(node => (string)node!)];
        }
        catch (ServiceException e) when (e.Code == 403)
        {
            return null;
        }
    }

    public static string ToSortedJson(JsonNode? map)
    {
        if (map is not JsonObject members)
        {
            return "null";
        }

        var sortedMembers = members
            .OrderBy(member => member.Key, StringComparer.Ordinal)
            .Select(member => KeyValuePair.Create(member.Key, member.Value?.DeepClone()));
        return new JsonObject(sortedMembers).ToJsonString();
    }

    private static ListedConnector ParseConnector(string name, JsonNode listing)
    {
        var info = listing["info"]!;
        var status = listing["status"];
        var settings = info["config"]!.AsObject()
            .ToDictionary(setting => setting.Key, setting => setting.Value?.ToString());
        settings.Remove(MarkSetting, out var mark);
        settings["name"] = name;
        var isStopped = (string?)status?["connector"]?["state"] == "STOPPED"
            && status["tasks"] is null or JsonArray { Count: 0 };
        var isSink = (string?)info["type"] == "sink";
        return new ListedConnector(name, isSink, settings, mark, isStopped)
        {
            IsPaused = (string?)status?["connector"]?["state"] == "PAUSED",
        };
    }
}
