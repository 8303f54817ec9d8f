using System.Security.Cryptography;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>Verifies a clear-text password, as PLAIN and HTTP Basic send it.</summary>
public interface IPasswords
{
    /// <summary>False for a wrong password and for an unknown user. Both take the same time.</summary>
    bool IsRight(string user, string password);
}

/// <summary>
/// Accepts a password that either of two sources accepts. Both are always asked, so that timing does not reveal which of them knows the user.
/// </summary>
public sealed class EitherPasswords(IPasswords first, IPasswords second) : IPasswords
{
    public bool IsRight(string user, string password) => first.IsRight(user, password) | second.IsRight(user, password);
}

/// <summary>Users and passwords from the node's own configuration.</summary>
public sealed class ConfiguredPasswords : IPasswords
{
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly Dictionary<string, byte[]> _digests;
    private readonly byte[] _nobody = RandomNumberGenerator.GetBytes(32);

    public ConfiguredPasswords(IEnumerable<KeyValuePair<string, string>> passwords) =>
        _digests = passwords.ToDictionary(user => user.Key, user => Digest(user.Value), StringComparer.Ordinal);

    public bool IsRight(string user, string password)
    {
        // Compare digests of equal length, so that timing reveals neither the password's length nor whether the user exists.
        var known = _digests.TryGetValue(user, out var expected);
        return CryptographicOperations.FixedTimeEquals(Digest(password), expected ?? _nobody) && known;
    }

    private byte[] Digest(string password) => HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(password));
}
