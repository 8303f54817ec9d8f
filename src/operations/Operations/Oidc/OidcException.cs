namespace Milena.Operations.Oidc;

/// <summary>
/// The identity provider cannot be reached, or rejects a request. The message says what to check, and has no secret.
/// </summary>
public sealed class OidcException(string message, string? error = null) : Exception(message)
{
    /// <summary>
    /// The OAuth error code, such as <c>invalid_grant</c>. Null if the request was not definitively rejected, so that a
    /// retry may succeed.
    /// </summary>
    public string? Error => error;
}
