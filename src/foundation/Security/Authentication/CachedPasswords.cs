using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>
/// Caches correct passwords for a minute. An HTTP client sends its password with each request, and each check takes
/// thousands of hash iterations.
/// </summary>
/// <remarks>Wrong passwords are never cached, so that timing reveals nothing about users.</remarks>
/// <param name="credentialOf">
/// Returns a user's stored credential, which is compared by reference to detect a password change. It returns null if
/// the user has no stored credential, or if the password cannot change.
/// </param>
public sealed class CachedPasswords(IPasswords passwords, Func<string, object?> credentialOf, TimeProvider time)
    : IPasswords
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    /// <summary>The cache is cleared when it reaches this size.</summary>
    private const int MaxUsers = 10_000;

    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly ConcurrentDictionary<string, VerifiedPassword> _cache = new(StringComparer.Ordinal);

    /// <param name="Digest">An HMAC of the password, with a key that only this object has.</param>
    private sealed record VerifiedPassword(byte[] Digest, object? Credential, long VerifiedAt);

    public async ValueTask<bool> VerifyAsync(string user, string password, CancellationToken cancellation = default)
    {
        // Read the credential first: if it changes during the check, the cached entry does not match at the next call.
        var credential = credentialOf(user);
        var digest = HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(password));
        if (_cache.TryGetValue(user, out var cached)
            && IsCurrent(cached, credential)
            && CryptographicOperations.FixedTimeEquals(cached.Digest, digest))
        {
            return true;
        }

        if (!await passwords.VerifyAsync(user, password, cancellation).ConfigureAwait(false))
        {
            return false;
        }

        if (_cache.Count >= MaxUsers)
        {
            _cache.Clear();
        }

        _cache[user] = new VerifiedPassword(digest, credential, time.GetTimestamp());
        return true;
    }

    private bool IsCurrent(VerifiedPassword cached, object? credential) =>
        ReferenceEquals(cached.Credential, credential) && time.GetElapsedTime(cached.VerifiedAt) < MaxAge;
}
