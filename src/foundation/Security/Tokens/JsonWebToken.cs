using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;

namespace Milena.Security.Tokens;

/// <summary>
/// A token in the compact form of JSON Web Signature (RFC 7515): header, claims and signature. Nothing in it is checked
/// yet.
/// </summary>
/// <param name="Signed">The signing input: the encoded header and claims, joined by a dot.</param>
internal sealed record JsonWebToken(JsonElement Header, JsonElement Claims, string Signed, byte[] Signature)
{
    private const int MaxDepth = 16;

    public string? Algorithm => ReadString(Header, "alg");

    public string? KeyId => ReadString(Header, "kid");

    public static bool TryParse(string text, [NotNullWhen(true)] out JsonWebToken? token)
    {
        token = null;
        if (text.Split('.', 4) is not [var header, var claims, var signature])
        {
            return false;
        }

        if (!TryDecodeObject(header, out var headerObject)
            || !TryDecodeObject(claims, out var claimsObject)
            || !TryDecode(signature, out var signatureBytes))
        {
            return false;
        }

        token = new JsonWebToken(headerObject, claimsObject, text[..^(signature.Length + 1)], signatureBytes);
        return true;
    }

    /// <returns>Null if the claim is missing or is not a string.</returns>
    public string? GetString(string claim) => ReadString(Claims, claim);

    /// <summary>Accepts the text <c>true</c> too, because some providers write every claim as a text.</summary>
    public bool IsTrue(string claim) =>
        GetString(claim) == "true"
        || (Claims.TryGetProperty(claim, out var value) && value.ValueKind == JsonValueKind.True);

    /// <summary>
    /// The members of a claim that is a string, a list, or a space-separated string such as <c>scope</c>.
    /// </summary>
    public IReadOnlyList<string> GetList(string claim, bool splits)
    {
        if (!Claims.TryGetProperty(claim, out var value))
        {
            return [];
        }

        switch (value.ValueKind)
        {
            case JsonValueKind.String when splits:
                return value.GetString()!.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            case JsonValueKind.String:
                return [value.GetString()!];
            case JsonValueKind.Array:
                var strings = value.EnumerateArray().Where(member => member.ValueKind == JsonValueKind.String);
                return [.. strings.Select(member => member.GetString()!)];
            default:
                return [];
        }
    }

    /// <summary>
    /// Reads a claim that is a string or an array of strings. If no claim has exactly this name, the name is treated as
    /// a dot-separated path into nested objects.
    /// </summary>
    /// <returns>
    /// Empty if the claim is missing. Null if it has another form, or the token only says where to fetch it
    /// (<c>_claim_names</c>).
    /// </returns>
    public IReadOnlyList<string>? GetNames(string claim)
    {
        if (!Claims.TryGetProperty(claim, out var value))
        {
            value = claim.Split('.').Aggregate(Claims, GetMember);
        }

        if (value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null)
        {
            var externalSource = GetMember(GetMember(Claims, "_claim_names"), claim);
            return externalSource.ValueKind == JsonValueKind.Undefined ? [] : null;
        }

        return value.ValueKind switch
        {
            JsonValueKind.String => [value.GetString()!],
            JsonValueKind.Array when value.EnumerateArray().All(member => member.ValueKind == JsonValueKind.String) =>
                [.. value.EnumerateArray().Select(member => member.GetString()!)],
            _ => null,
        };

        static JsonElement GetMember(JsonElement json, string name) =>
            json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var member) ? member : default;
    }

    /// <summary>Reads a time claim: seconds since 1970, with or without a fraction.</summary>
    /// <returns>False if the claim is present but is not a valid time.</returns>
    public bool TryGetTime(string claim, out DateTimeOffset? time)
    {
        time = null;
        if (!Claims.TryGetProperty(claim, out var value))
        {
            return true;
        }

        const double lastSecondOfYear9999 = 253402300799;
        if (value.ValueKind != JsonValueKind.Number
            || !value.TryGetDouble(out var seconds)
            || seconds is not (>= 0 and <= lastSecondOfYear9999))
        {
            return false;
        }

        time = DateTimeOffset.UnixEpoch.AddSeconds(seconds);
        return true;
    }

    private static string? ReadString(JsonElement json, string name) =>
        json.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    private static bool TryDecodeObject(string part, out JsonElement json)
    {
        json = default;
        if (!TryDecode(part, out var bytes))
        {
            return false;
        }

        try
        {
            // Decode every string now: JsonDocument decodes lazily, and invalid Unicode would throw later.
            var reader = new Utf8JsonReader(bytes, new JsonReaderOptions { MaxDepth = MaxDepth });
            while (reader.Read())
            {
                if (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName)
                {
                    _ = reader.GetString();
                }
            }

            using var document = JsonDocument.Parse(bytes, new JsonDocumentOptions { MaxDepth = MaxDepth });
            json = document.RootElement.Clone();
            return json.ValueKind == JsonValueKind.Object;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    internal static bool TryDecode(string part, out byte[] bytes)
    {
        bytes = [];
        if (!Base64Url.IsValid(part))
        {
            return false;
        }

        bytes = Base64Url.DecodeFromChars(part);
        return true;
    }

    /// <summary>Creates an unsigned token, for use in development.</summary>
    internal static string CreateUnsigned(string claims) =>
        $"{Base64Url.EncodeToString("""{"alg":"none"}"""u8)}.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims))}.";
}
