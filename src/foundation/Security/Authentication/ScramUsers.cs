using System.Security.Cryptography;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>Where the credentials of one hash are found.</summary>
public interface IScramCredentials
{
    ScramCredential? Find(string user);

    /// <summary>Any one, and the same as long as it is there; null where there are none.</summary>
    ScramCredential? First { get; }
}

/// <summary>Credentials by name, with one for every name: a user that does not exist has a credential that no password fits, and that is the same at each login.</summary>
/// <remarks>
/// Without it, the first answer of SCRAM would tell whether a user exists: it bears the user's salt. The salts of unknown users come from a key that only the nodes know and
/// that all of them have: the server key of a credential. Their iterations are those of that credential.
/// </remarks>
public sealed class ScramUsers(ScramHash hash, IScramCredentials credentials)
{
    private readonly byte[] _keyWithoutUsers = RandomNumberGenerator.GetBytes(32);

    public ScramHash Hash => hash;

    /// <returns>The credential, and whether the user exists.</returns>
    public (ScramCredential Credential, bool Exists) Find(string user)
    {
        var invented = Invent(user);
        return credentials.Find(user) is { } known ? (known, true) : (invented, false);
    }

    private ScramCredential Invent(string user)
    {
        var pattern = credentials.First;
        var seed = hash.Hmac(pattern is null ? _keyWithoutUsers : pattern.ServerKey.Span, Encoding.UTF8.GetBytes("salt of " + user));
        var salt = seed.AsMemory(0, Math.Clamp(pattern?.Salt.Length ?? 16, 1, seed.Length));
        return new ScramCredential(salt, hash.Digest(seed), seed, pattern?.Iterations ?? ScramCredential.MinIterations);
    }
}

/// <summary>Judges clear passwords by SCRAM credentials: one set of users for every mechanism.</summary>
/// <remarks>Each judgement hashes the password some thousand times, for unknown users too.</remarks>
public sealed class ScramPasswords(IEnumerable<ScramUsers> users) : IPasswords
{
    private readonly ScramUsers[] _users = [.. users];

    public bool IsRight(string user, string password)
    {
        // A user may have a credential of each hash, made of different passwords. All are tried, so that the time does not tell which there are.
        var right = false;
        foreach (var one in _users)
        {
            var (credential, exists) = one.Find(user);
            right |= credential.IsOf(one.Hash, password) && exists;
        }

        return right;
    }
}
