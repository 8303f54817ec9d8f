using System.Net;

namespace Milena.ObjectStorage;

/// <summary>
/// A store has refused a request, or has not responded to it. The message names the bucket and what to do.
/// </summary>
public sealed class StoreException(string message, bool isTemporary, Exception? inner) : IOException(message, inner)
{
    /// <summary>Whether the same request may succeed later.</summary>
    public bool IsTemporary => isTemporary;

    /// <summary>The status of the store's response; zero without a response.</summary>
    internal HttpStatusCode Status { get; init; }

    internal bool IsBucketMissing { get; init; }

    internal static StoreException Unreachable(string where, Exception error) =>
        new($"{where} cannot be reached: {error.GetBaseException().Message}", isTemporary: true, error);
}
