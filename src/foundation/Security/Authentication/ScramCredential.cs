using System.Security.Cryptography;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>
/// The stored form of a password (RFC 5802). It suffices to verify a client's proof, but not to forge one.
/// </summary>
public sealed record ScramCredential(
    ReadOnlyMemory<byte> Salt, ReadOnlyMemory<byte> StoredKey, ReadOnlyMemory<byte> ServerKey, int Iterations)
{
    /// <summary>
    /// Kafka's minimum. With fewer iterations, a stolen credential would be too easy to brute-force.
    /// </summary>
    public const int MinIterations = 4096;

    /// <summary>Kafka's maximum. With more iterations, logins would be too slow.</summary>
    public const int MaxIterations = 16384;

    private const int SaltBytes = 16;

    /// <summary>Creates a credential with a new random salt.</summary>
    public static ScramCredential Of(ScramHash hash, string password, int iterations = MinIterations)
    {
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        return Of(hash, salt, SaltedPassword(hash, password, salt, iterations), iterations);
    }

    /// <summary>
    /// Makes a credential from a password that the client has already salted and hashed, as admin tools do to avoid
    /// sending it.
    /// </summary>
    public static ScramCredential Of(
        ScramHash hash, ReadOnlyMemory<byte> salt, ReadOnlySpan<byte> saltedPassword, int iterations) => new(
        salt,
        hash.Digest(hash.Hmac(saltedPassword, "Client Key"u8)),
        hash.Hmac(saltedPassword, "Server Key"u8),
        iterations);

    /// <summary>The slow step: PBKDF2 with the given number of iterations.</summary>
    public static byte[] SaltedPassword(ScramHash hash, string password, ReadOnlySpan<byte> salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(Encoding.UTF8.GetBytes(password), salt, iterations, hash.Algorithm(), hash.Length());

    /// <summary>Whether the password matches this credential.</summary>
    public bool IsOf(ScramHash hash, string password)
    {
        var saltedPassword = SaltedPassword(hash, password, Salt.Span, Iterations);
        var clientKey = hash.Hmac(saltedPassword, "Client Key"u8);
        return CryptographicOperations.FixedTimeEquals(hash.Digest(clientKey), StoredKey.Span);
    }

    public bool Equals(ScramCredential? other) =>
        other is not null && Iterations == other.Iterations
            && Salt.Span.SequenceEqual(other.Salt.Span)
            && StoredKey.Span.SequenceEqual(other.StoredKey.Span)
            && ServerKey.Span.SequenceEqual(other.ServerKey.Span);

    public override int GetHashCode()
    {
        var hash = new HashCode();
        hash.AddBytes(Salt.Span);
        return hash.ToHashCode();
    }

    /// <summary>Leaves out the keys, so that they never appear in a log.</summary>
    public override string ToString() => $"credential with {Iterations} iterations";
}
