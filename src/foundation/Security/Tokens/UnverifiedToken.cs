using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Milena.Security.Tokens;

/// <summary>A JSON Web Token whose signature and claims are not checked yet.</summary>
/// <param name="Claims">The claims in their JSON types. The library converts them: a number becomes a name.</param>
internal sealed record UnverifiedToken(JsonWebToken Jwt, JsonElement Claims)
{
    /// <returns>False also for an encrypted token.</returns>
    public static bool TryParse(string text, [NotNullWhen(true)] out UnverifiedToken? token)
    {
        token = null;
        try
        {
            var jwt = new JsonWebToken(text);
            if (jwt.IsEncrypted)
            {
                return false;
            }

            var claims = Base64UrlEncoder.DecodeBytes(jwt.EncodedPayload);
            DecodeAllStrings(claims);
            token = new UnverifiedToken(jwt, JsonElement.Parse(claims));
            return token.Claims.ValueKind == JsonValueKind.Object;
        }
        catch (Exception e)
            when (e is ArgumentException or FormatException or JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <returns>Null if the claim is missing or is not a string.</returns>
    public string? GetString(string claim) =>
        Claims.TryGetProperty(claim, out var value) && value.ValueKind == JsonValueKind.String
            ? value.GetString()
            : null;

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

    /// <summary>Throws for invalid Unicode now. A JsonElement would throw only when the claim is read.</summary>
    private static void DecodeAllStrings(byte[] json)
    {
        var reader = new Utf8JsonReader(json);
        while (reader.Read())
        {
            if (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName)
            {
                _ = reader.GetString();
            }
        }
    }
}
