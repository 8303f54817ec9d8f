namespace Milena.OAuth;

/// <summary>A provider has given no complete response. The message names its host, and has no secret.</summary>
internal sealed class OAuthException(string message, bool isTemporary, Exception inner) : Exception(message, inner)
{
    /// <summary>Whether the same request may succeed later.</summary>
    public bool IsTemporary => isTemporary;
}
