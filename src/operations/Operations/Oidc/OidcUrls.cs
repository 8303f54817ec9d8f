namespace Milena.Operations.Oidc;

/// <summary>The addresses that an identity provider may have.</summary>
public static class OidcUrls
{
    /// <summary>Whether secrets may go to a URL: it has TLS, or is on this machine.</summary>
    public static bool IsSecure(string url) =>
        Uri.TryCreate(url, UriKind.Absolute, out var parsed)
        && parsed is { Scheme: "https" } or { Scheme: "http", IsLoopback: true };
}
