namespace Milena.Security.Authentication;

/// <summary>Limits on what a client may send before it has logged in.</summary>
public static class LoginLimits
{
    /// <summary>
    /// The longest message that any mechanism parses. Tokens are the longest messages: about 10 KB from large issuers.
    /// </summary>
    public const int MessageBytes = 64 * 1024;
}
