using System.Text.Encodings.Web;
using System.Text.Json;
using Rfc6901Pointer = Json.Pointer.JsonPointer;

namespace Milena.Connectors.Http;

/// <summary>
/// A JSON pointer (RFC 6901), such as <c>/items/0/id</c>. A single slash or an empty string means the whole document.
/// </summary>
internal sealed class JsonPointer
{
    private const int MaxListedMembers = 20;

    private static readonly JsonSerializerOptions Compact = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly Rfc6901Pointer _pointer;

    private JsonPointer(string text, Rfc6901Pointer pointer)
    {
        Text = text;
        _pointer = pointer;
    }

    public static JsonPointer Root { get; } = new("/", Rfc6901Pointer.Empty);

    public string Text { get; }

    /// <exception cref="ConfigException">The string is not a pointer.</exception>
    public static JsonPointer Parse(string text)
    {
        text = text.Trim();
        return text switch
        {
            "" or "/" => Root,
            ['/', ..] when Rfc6901Pointer.TryParse(text, out var pointer) => new JsonPointer(text, pointer),
            ['/', ..] => throw new ConfigException($"'{text}' is no JSON pointer: write ~ as ~0, and / as ~1."),
            _ => throw new ConfigException(
                $"'{text}' is no JSON pointer: it begins with a slash, as in /{text.Replace('.', '/')}."),
        };
    }

    /// <returns>The element at this pointer, or null if it does not exist.</returns>
    public JsonElement? Find(JsonElement json) => _pointer.Evaluate(json);

    /// <exception cref="ConnectException">
    /// Nothing is at the pointer. The message describes what the JSON has.
    /// </exception>
    public JsonElement Get(JsonElement json, string subject) =>
        Find(json)
        ?? throw new ConnectException($"There is nothing at {Text} in {subject}, which {DescribeContent(json)}.");

    /// <summary>Strings without their quotes; everything else as compact JSON. Null for JSON null.</summary>
    public static string? ToText(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Null or JsonValueKind.Undefined => null,
        JsonValueKind.String => json.GetString(),
        _ => JsonSerializer.Serialize(json, Compact),
    };

    private static string DescribeContent(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object =>
            $"has {string.Join(", ", json.EnumerateObject().Take(MaxListedMembers).Select(member => member.Name))}",
        JsonValueKind.Array => $"is a list of {json.GetArrayLength()}",
        _ => $"is {json.ValueKind.ToString().ToLowerInvariant()}",
    };
}
