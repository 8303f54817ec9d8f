using System.Globalization;
using System.Text.Json;
using Duende.IdentityModel.Client;
using Milena.Platform;

namespace Milena.OAuth;

/// <summary>A provider's response, with any status: tokens, a document or an error.</summary>
/// <param name="secrets">Knows the secrets of the request.</param>
internal sealed class OAuthResponse(ProtocolResponse response, Redactor secrets)
{
    /// <summary>The status and headers.</summary>
    public HttpResponseMessage Http => response.HttpResponse!;

    /// <summary>The body as it was sent. A message may quote it only after <see cref="Hide"/>.</summary>
    public string Body => response.Raw ?? "";

    public bool IsJsonObject => response.Json is { ValueKind: JsonValueKind.Object };

    /// <summary>A member of the JSON object; null if it is missing, empty or no string.</summary>
    public string? this[string name] =>
        FindMember(name) is { ValueKind: JsonValueKind.String } value && value.GetString() is { Length: > 0 } text
            ? text
            : null;

    /// <summary>Reads a duration in seconds, given as a JSON number or string.</summary>
    public TimeSpan? GetSeconds(string name)
    {
        var isNumber = double.TryParse(
            FindMember(name).ToString(), NumberStyles.Float, CultureInfo.InvariantCulture, out var seconds);
        return isNumber && seconds is >= 0 and < int.MaxValue ? TimeSpan.FromSeconds(seconds) : null;
    }

    /// <summary>Whether the array <paramref name="name"/> contains <paramref name="item"/>.</summary>
    public bool Lists(string name, string item) =>
        FindMember(name) is { ValueKind: JsonValueKind.Array } list
        && list.EnumerateArray().Any(element => element.ToString() == item);

    /// <summary>Removes the request's secrets, and whatever looks like a secret, from a text for users.</summary>
    public string Hide(string text) => secrets.Hide(text);

    private JsonElement FindMember(string name) =>
        IsJsonObject && response.Json!.Value.TryGetProperty(name, out var value) ? value : default;
}
