using System.Security.Cryptography;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>Verifies a clear-text password, as PLAIN and HTTP Basic send it.</summary>
public interface IPasswords
{
    /// <summary>
    /// Null for a wrong password and for an unknown user. Both take the same time, unless a directory is asked.
    /// </summary>
    /// <param name="cancellation">Fires when the client is gone. The response is then null.</param>
    ValueTask<SessionCredential?> VerifyAsync(string user, string password, CancellationToken cancellation = default);
}

/// <summary>
/// Accepts a password that either of two sources accepts. Both are always asked, so that timing does not reveal which
/// of them knows the user.
/// </summary>
public sealed class CombinedPasswords(IPasswords first, IPasswords second) : IPasswords
{
    public async ValueTask<SessionCredential?> VerifyAsync(
        string user, string password, CancellationToken cancellation = default)
    {
        var ofFirst = await first.VerifyAsync(user, password, cancellation).ConfigureAwait(false);
        var ofSecond = await second.VerifyAsync(user, password, cancellation).ConfigureAwait(false);
        return ofFirst ?? ofSecond;
    }
}

/// <summary>
/// Verifies the cluster's own users locally, and all other users against an external directory. A directory account
/// therefore cannot impersonate a broker or an administrator. The passwords of the cluster's own users never reach the
/// directory, and these users can log in while it is down.
/// </summary>
public sealed class OwnOrDirectoryPasswords(Func<string, bool> isOwn, IPasswords own, IPasswords directory) : IPasswords
{
    public async ValueTask<SessionCredential?> VerifyAsync(
        string user, string password, CancellationToken cancellation = default)
    {
        if (isOwn(user))
        {
            return await own.VerifyAsync(user, password, cancellation).ConfigureAwait(false);
        }

        // The directory's account loses its sessions when the cluster takes the name for a user of its own.
        var credential = await directory.VerifyAsync(user, password, cancellation).ConfigureAwait(false);
        return credential?.And(new SessionCredential(() => !isOwn(user)));
    }
}

/// <summary>Users and passwords from the node's own configuration.</summary>
public sealed class ConfiguredPasswords : IPasswords
{
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly Dictionary<string, byte[]> _digests;
    private readonly byte[] _unknownUserDigest = RandomNumberGenerator.GetBytes(32);

    public ConfiguredPasswords(IEnumerable<KeyValuePair<string, string>> passwords) =>
        _digests = passwords.ToDictionary(user => user.Key, user => ComputeDigest(user.Value), StringComparer.Ordinal);

    public ValueTask<SessionCredential?> VerifyAsync(
        string user, string password, CancellationToken cancellation = default)
    {
        // Compare digests of equal length, so that timing reveals neither the password's length nor whether the user
        // exists.
        var userExists = _digests.TryGetValue(user, out var expected);
        var matches = CryptographicOperations.FixedTimeEquals(ComputeDigest(password), expected ?? _unknownUserDigest);
        return new(matches && userExists ? SessionCredential.Permanent : null);
    }

    private byte[] ComputeDigest(string password) => HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(password));
}
