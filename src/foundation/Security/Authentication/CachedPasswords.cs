using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>
/// Caches correct passwords for a minute. An HTTP client sends its password with each request, and each check takes
/// thousands of hash iterations.
/// </summary>
/// <remarks>Wrong passwords are never cached, so that timing reveals nothing about users.</remarks>
public sealed class CachedPasswords(IPasswords passwords, TimeProvider time) : IPasswords
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    /// <summary>The cache is cleared when it reaches this size.</summary>
    private const int MaxUsers = 10_000;

    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly ConcurrentDictionary<string, VerifiedPassword> _cache = new(StringComparer.Ordinal);

    /// <param name="Digest">An HMAC of the password, with a key that only this object has.</param>
    private sealed record VerifiedPassword(byte[] Digest, SessionCredential Credential, long VerifiedAt);

    public async ValueTask<SessionCredential?> VerifyAsync(
        string user, string password, CancellationToken cancellation = default)
    {
        var digest = HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(password));
        if (_cache.TryGetValue(user, out var cached)
            && IsCurrent(cached)
            && CryptographicOperations.FixedTimeEquals(cached.Digest, digest))
        {
            return cached.Credential;
        }

        if (await passwords.VerifyAsync(user, password, cancellation).ConfigureAwait(false) is not { } credential)
        {
            return null;
        }

        if (_cache.Count >= MaxUsers)
        {
            _cache.Clear();
        }

        _cache[user] = new VerifiedPassword(digest, credential, time.GetTimestamp());
        return credential;
    }

    private bool IsCurrent(VerifiedPassword cached) =>
        time.GetElapsedTime(cached.VerifiedAt) < MaxAge && cached.Credential.IsValid;
}
