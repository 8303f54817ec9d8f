using System.Security.Cryptography;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>A store of the SCRAM credentials for one hash algorithm.</summary>
public interface IScramCredentials
{
    ScramCredential? Find(string user);

    /// <summary>An arbitrary credential, always the same one while it exists; null if there are none.</summary>
    ScramCredential? First { get; }
}

/// <summary>
/// Returns a credential for any user name. An unknown user gets a decoy credential, which is the same at each login and
/// matches no password.
/// </summary>
/// <remarks>
/// Otherwise SCRAM's first response, which contains the user's salt, would reveal whether a user exists. Invented salts
/// are derived from a secret that all nodes share: the server key of a real credential. The iteration count is taken
/// from that credential too.
/// </remarks>
public sealed class ScramUsers(ScramHash hash, IScramCredentials credentials)
{
    private readonly byte[] _fallbackDecoyKey = RandomNumberGenerator.GetBytes(32);

    public ScramHash Hash => hash;

    internal bool IsEmpty => credentials.First is null;

    /// <returns>The credential, and whether the user exists.</returns>
    public (ScramCredential Credential, bool Exists) Find(string user)
    {
        // The decoy is also computed for an existing user, so that both cases take the same time.
        var decoy = CreateDecoyCredential(user);
        return credentials.Find(user) is { } known ? (known, true) : (decoy, false);
    }

    /// <summary>Whether the user still has this credential. Setting the same password again replaces it.</summary>
    internal bool IsCurrent(string user, ScramCredential credential) => credentials.Find(user) == credential;

    private ScramCredential CreateDecoyCredential(string user)
    {
        var template = credentials.First;
        var key = template is null ? _fallbackDecoyKey : template.ServerKey.Span;
        var seed = hash.Hmac(key, Encoding.UTF8.GetBytes("salt of " + user));
        var salt = seed.AsMemory(0, Math.Clamp(template?.Salt.Length ?? 16, 1, seed.Length));
        return new ScramCredential(
            salt, hash.Digest(seed), seed, template?.Iterations ?? ScramCredential.MinIterations);
    }
}

/// <summary>
/// Verifies clear-text passwords against SCRAM credentials, so that all mechanisms share one set of users.
/// </summary>
/// <remarks>Each check takes thousands of hash iterations, for unknown users too.</remarks>
public sealed class ScramPasswords(IEnumerable<ScramUsers> users) : IPasswords
{
    private readonly ScramUsers[] _users = [.. users];

    public ValueTask<SessionCredential?> VerifyAsync(
        string user, string password, CancellationToken cancellation = default)
    {
        // A user may have one credential per hash, with different passwords. All are tried, so that timing does not
        // reveal which exist.
        var matches = new List<(ScramUsers Users, ScramCredential Credential)>();
        foreach (var scramUsers in _users)
        {
            var (credential, exists) = scramUsers.Find(user);
            if (credential.IsOf(scramUsers.Hash, password) && exists)
            {
                matches.Add((scramUsers, credential));
            }
        }

        return new(matches.Count > 0 ? new SessionCredential(IsAnyCurrent) : null);

        bool IsAnyCurrent() => matches.Exists(match => match.Users.IsCurrent(user, match.Credential));
    }
}
