using System.Globalization;
using System.Text.Json;

namespace Milena.Operations.Oidc;

/// <summary>A JSON object from an identity provider: its discovery document, tokens, claims or an error.</summary>
public sealed class OidcResponse
{
    private readonly JsonElement _json;

    private OidcResponse(JsonElement json) => _json = json;

    /// <summary>A member as text; null if it is missing or empty.</summary>
    public string? this[string name] =>
        _json.TryGetProperty(name, out var value) && value.ToString() is { Length: > 0 } text ? text : null;

    /// <returns>Null if the bytes are not a JSON object.</returns>
    public static OidcResponse? Parse(byte[] json)
    {
        try
        {
            return JsonElement.Parse(json) is { ValueKind: JsonValueKind.Object } root ? new OidcResponse(root) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <exception cref="OidcException">The member is missing.</exception>
    public string Required(string name) =>
        this[name] ?? throw new OidcException($"The identity provider's response has no {name}.");

    /// <summary>Reads a duration in seconds, given as a JSON number or string.</summary>
    public TimeSpan? Seconds(string name) =>
        uint.TryParse(this[name], CultureInfo.InvariantCulture, out var seconds) ? TimeSpan.FromSeconds(seconds) : null;

    /// <summary>Whether the array property <paramref name="name"/> contains <paramref name="member"/>.</summary>
    public bool Lists(string name, string member) =>
        _json.TryGetProperty(name, out var list) && list.ValueKind == JsonValueKind.Array
            && list.EnumerateArray().Any(item => item.ToString() == member);

    public override string ToString() => _json.GetRawText();
}
