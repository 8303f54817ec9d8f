namespace Milena.Security.Authentication;

/// <summary>Bounds of what a client may send before it is known.</summary>
public static class LoginLimits
{
    /// <summary>Longest message of any mechanism that is looked into. Tokens are the longest ones; those of large issuers have some 10 KB.</summary>
    public const int MessageBytes = 64 * 1024;
}
