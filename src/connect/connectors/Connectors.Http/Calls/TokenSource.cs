using System.Net.Http.Headers;
using Duende.IdentityModel.Client;

namespace Milena.Connectors.Http;

/// <summary>How a token is requested.</summary>
/// <param name="TokenProperty">The property of the JSON response that holds the token.</param>
internal sealed record TokenSource(Func<ProtocolRequest> CreateRequest, string TokenProperty)
{
    /// <summary>The request to try if that of <see cref="CreateRequest"/> fails; null for none.</summary>
    public Func<ProtocolRequest>? CreateOtherRequest { get; init; }

    /// <summary>Posts JSON to a service that does not speak OAuth.</summary>
    public static TokenSource Json(Uri address, string body, string tokenProperty) => new(
        () => new ProtocolRequest
        {
            Method = HttpMethod.Post,
            RequestUri = address,
            Content = new StringContent(body, new MediaTypeHeaderValue("application/json")),
        },
        tokenProperty);

    /// <summary>Creates an OAuth 2.0 client credentials request. The form's field names can be overridden.</summary>
    /// <param name="isInHeader">
    /// Whether id and secret are sent in the header <c>Authorization</c>, and not in the form.
    /// </param>
    public static TokenSource ClientCredentials(
        Uri address,
        string id,
        string secret,
        string? scope,
        bool isInHeader,
        string tokenProperty,
        string idName,
        string secretName,
        string grantName,
        string grant)
    {
        // RFC 6749, 2.3.1 requires the ID and the secret to be form-encoded in the header too. Some services do not
        // decode them, so the unencoded header is kept as a fallback.
        var needsFallback = isInHeader && Uri.EscapeDataString(id + secret) != id + secret;
        return new TokenSource(() => Create(BasicAuthenticationHeaderStyle.Rfc6749), tokenProperty)
        {
            CreateOtherRequest = needsFallback ? () => Create(BasicAuthenticationHeaderStyle.Rfc2617) : null,
        };

        ProtocolRequest Create(BasicAuthenticationHeaderStyle style)
        {
            var request = new ProtocolRequest
            {
                Method = HttpMethod.Post,
                RequestUri = address,
                ClientSecret = secret,
                AuthorizationHeaderStyle = style,
                Parameters = { KeyValuePair.Create(grantName, grant) },
            };
            request.Parameters.AddOptional("scope", scope, allowDuplicates: true);
            if (isInHeader)
            {
                request.ClientId = id;
            }
            else
            {
                // The library sends no credentials without a ClientId, and knows only the standard names for the form.
                request.Parameters.AddRange([new(idName, id), new(secretName, secret)]);
            }

            return request;
        }
    }
}
