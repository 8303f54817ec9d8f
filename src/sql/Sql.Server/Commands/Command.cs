using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Commands;

/// <summary>A statement as the command topic stores it, in ksqlDB's JSON.</summary>
/// <param name="Statement">The statement's text, including the final semicolon.</param>
/// <param name="Properties">
/// The settings that the client sent. Values are JSON elements, because ksqlDB also writes numbers and Booleans.
/// </param>
/// <param name="ServerProperties">The settings of the server that accepted the statement.</param>
/// <param name="Plan">ksqlDB's own plan. It is neither read nor written here.</param>
internal sealed record Command(
    [property: JsonPropertyName("statement"), JsonRequired] string Statement,
    [property: JsonPropertyName("streamsProperties")] IReadOnlyDictionary<string, JsonElement>? Properties,
    [property: JsonPropertyName("originalProperties")] IReadOnlyDictionary<string, JsonElement>? ServerProperties,
    [property: JsonPropertyName("plan")] JsonElement? Plan,
    [property: JsonPropertyName("version")] int? Version)
{
    /// <summary>The newest command version that ksqlDB can read.</summary>
    private const int CurrentVersion = 18;

    public static Command Of(
        string statement,
        IReadOnlyDictionary<string, string> properties,
        IReadOnlyDictionary<string, string> serverProperties)
    {
        var terminated = statement.EndsWith(';') ? statement : statement + ";";
        return new Command(terminated, ToJson(properties), ToJson(serverProperties), Plan: null, CurrentVersion);
    }

    /// <summary>
    /// Returns the placeholder that is stored instead of a statement that creates a view. The real statement is stored
    /// in the <see cref="SavedPlan"/>.
    /// </summary>
    /// <remarks>
    /// A node skips a statement that it cannot parse, but waits at a plan that it does not know. Every node can parse
    /// the placeholder, and so goes on to read the plan.
    /// </remarks>
    public static string PlaceholderFor(Source view) => PlaceholderFor(view.Name);

    /// <inheritdoc cref="PlaceholderFor(Source)"/>
    public static string PlaceholderFor(string name) =>
        $"DESCRIBE `{name.Replace("`", "``", StringComparison.Ordinal)}`;";

    /// <summary>The settings for executing the statement: the server's, followed by the client's overrides.</summary>
    public IEnumerable<KeyValuePair<string, string>> Settings =>
        (ServerProperties ?? Empty)
            .Concat(Properties ?? Empty)
            .Where(pair => pair.Value.ValueKind != JsonValueKind.Null)
            .Select(pair => KeyValuePair.Create(pair.Key, pair.Value.ToString()));

    /// <summary>
    /// Whether a setting got this value from the server that accepted the statement, and not from the client.
    /// </summary>
    public bool IsSetByServer(string name, string? value) =>
        value is not null && ToSqlSettings(Properties)[name] is null && ToSqlSettings(ServerProperties)[name] == value;

    private static Dictionary<string, JsonElement> Empty => [];

    private static SqlSettings ToSqlSettings(IReadOnlyDictionary<string, JsonElement>? settings) =>
        new((settings ?? Empty).Select(pair => KeyValuePair.Create(pair.Key, pair.Value.ToString())));

    private static Dictionary<string, JsonElement> ToJson(IReadOnlyDictionary<string, string> settings) =>
        settings.ToDictionary(
            setting => setting.Key,
            setting => JsonSerializer.SerializeToElement(setting.Value, CommandJson.Default.String));
}

[JsonSerializable(typeof(Command))]
[JsonSerializable(typeof(string))]
internal sealed partial class CommandJson : JsonSerializerContext;
