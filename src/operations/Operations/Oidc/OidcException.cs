namespace Milena.Operations.Oidc;

/// <summary>
/// The identity provider cannot be reached, or rejects a request. The message says what to check, and has no secret.
/// </summary>
public sealed class OidcException(string message, string? error = null) : Exception(message)
{
    /// <summary>
    /// OAuth's code for a rejection, such as <c>invalid_grant</c>; null if the provider has not decided, so a retry may
    /// succeed.
    /// </summary>
    public string? Error => error;
}
