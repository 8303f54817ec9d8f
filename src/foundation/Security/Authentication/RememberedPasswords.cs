using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>Remembers for a minute which passwords were right: a client over HTTP shows its password with each request, and a judgement hashes it some thousand times.</summary>
/// <remarks>A wrong password is judged each time, so that the time of an answer tells nothing about users.</remarks>
/// <param name="credentialOf">What a user's password is judged by: the same object as long as it has not changed. Null for users that have none, or whose password never changes.</param>
public sealed class RememberedPasswords(IPasswords passwords, Func<string, object?> credentialOf, TimeProvider time) : IPasswords
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    /// <summary>Beyond it, all are judged anew.</summary>
    private const int MaxUsers = 10_000;

    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly ConcurrentDictionary<string, Right> _right = new(StringComparer.Ordinal);

    /// <param name="Digest">Of the password, with a key that nothing but this object has.</param>
    private sealed record Right(byte[] Digest, object? Credential, long At);

    public bool IsRight(string user, string password)
    {
        // Looked up first: a credential that changes while the password is judged is another one at the next call.
        var credential = credentialOf(user);
        var digest = HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(password));
        if (_right.TryGetValue(user, out var known) && ReferenceEquals(known.Credential, credential) && time.GetElapsedTime(known.At) < MaxAge
            && CryptographicOperations.FixedTimeEquals(known.Digest, digest))
        {
            return true;
        }

        if (!passwords.IsRight(user, password))
        {
            return false;
        }

        if (_right.Count >= MaxUsers)
        {
            _right.Clear();
        }

        _right[user] = new Right(digest, credential, time.GetTimestamp());
        return true;
    }
}
