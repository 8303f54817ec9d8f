using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Connect.Runtime;
using Milena.Platform.Text;
using Milena.Settings;

namespace Milena.Cli.Services;

/// <summary>
/// The settings of a connector in a file: JSON as for Connect's REST interface, or the properties of Kafka's standalone
/// worker.
/// </summary>
internal static class ConnectorFile
{
    private const string InitialState = "initial_state";

    private static readonly JsonDocumentOptions LenientJsonOptions = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
    };

    /// <param name="tell">Receives a warning for each JSON property that has no effect.</param>
    /// <returns>
    /// The settings, and the name from a <c>{"name": ..., "config": ...}</c> wrapper, or null without one.
    /// </returns>
    /// <exception cref="CommandException">The file cannot be read.</exception>
    public static (JsonObject Settings, string? Name) Read(string file, Action<string> tell)
    {
        var (settings, name, _) = ReadJsonOrProperties(file, tell);
        return (settings, name);
    }

    /// <summary>The body of the request that creates the file's connector, with its <c>initial_state</c>.</summary>
    /// <exception cref="CommandException">The file cannot be read.</exception>
    public static JsonElement ReadRequest(string file, Action<string> tell)
    {
        var (settings, name, state) = ReadJsonOrProperties(file, tell);
        var body = new JsonObject
        {
            ["name"] = name ?? settings["name"]?.ToString(),
            ["config"] = settings,
            [InitialState] = state,
        };
        return JsonElement.Parse(body.ToJsonString());
    }

    private static (JsonObject Settings, string? Name, string? State) ReadJsonOrProperties(
        string file, Action<string> warn) => UserFiles.Read(file, bytes =>
    {
        var text = TextFile.WithLineFeeds(TextFile.Decode(bytes));
        var isJson = file.EndsWith(".json", StringComparison.OrdinalIgnoreCase)
            || text.TrimStart() is ['{' or '[' or '/' or '"', ..];
        return isJson ? ReadJson(text, UserFiles.PrefixWithFileName(file, warn)) : (ReadProperties(text), null, null);
    });

    private static JsonObject ReadProperties(string text) =>
        new(UserFiles.ParseProperties(text)
            .Select(setting => KeyValuePair.Create(setting.Key, (JsonNode?)setting.Value)));

    private static (JsonObject Settings, string? Name, string? State) ReadJson(string text, Action<string> warn)
    {
        try
        {
            using var document = JsonDocument.Parse(text, LenientJsonOptions);
            if (document.RootElement.ValueKind != JsonValueKind.Object)
            {
                throw new FormatException("It holds no object.");
            }

            var root = document.RootElement;
            var isWrapped = root.TryGetProperty("config", out var config) && config.ValueKind == JsonValueKind.Object;
            if (isWrapped)
            {
                foreach (var warning in ConnectorKeys.CheckRequest(root))
                {
                    warn(warning.Message);
                }
            }

            var settingsElement = isWrapped ? config : root;
            var settings = new JsonObject();
            foreach (var setting in settingsElement.EnumerateObject())
            {
                if (settings.ContainsKey(setting.Name))
                {
                    warn($"The setting '{KnownKeys.FormatKeyForDisplay(setting.Name)}' is given twice. The last value counts.");
                }

                settings[setting.Name] = JsonNode.Parse(
                    setting.Value.GetRawText(), documentOptions: LenientJsonOptions);
            }

            return (settings, ReadWrapperMember("name"),
                ReadWrapperMember(InitialState) is { Length: > 0 } state ? state : null);

            string? ReadWrapperMember(string member) =>
                isWrapped && root.TryGetProperty(member, out var value) ? value.ToString() : null;
        }
        catch (JsonException e)
        {
            throw new FormatException(
                $"Line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}: {TextPlace.ReasonOf(e)}", e);
        }
    }
}
