using System.Security.Cryptography;
using System.Text;
using Milena.Network;
using Milena.Security;
using Milena.Security.Authentication;
using Milena.Wire;

namespace Milena.Host.Child;

/// <summary>The secret with which a broker's process and its child log in to each other. Thread-safe.</summary>
/// <remarks>
/// It travels only through the child's pipe, and ends with the child. So a program that takes over the port of a dead
/// child gets no token that a later child accepts.
/// </remarks>
internal sealed class ChildSecret : IPasswords
{
    /// <summary>The HTTP authentication scheme of the broker's requests to its child.</summary>
    public const string Scheme = "Milena-Broker";

    private const string User = "child";
    private const int SecretBytes = 32;

    private volatile string _value;

    public ChildSecret()
        : this(CreateValue())
    {
    }

    public ChildSecret(string value) => _value = value;

    /// <summary>The secret of the current child.</summary>
    public string Value => _value;

    public void Renew() => _value = CreateValue();

    /// <summary>The login of the broker's private port. The child may act for any user or service.</summary>
    public LoginSettings CreateListenerLogin()
    {
        var mechanism = new PlainMechanism(this, new ServiceLogins((_, _) => true, (_, _) => true));
        return new LoginSettings([new OfferedMechanism(mechanism, MaxSession: TimeSpan.Zero)]);
    }

    /// <summary>The child's login at that port.</summary>
    public SecurityOptions CreateClientLogin(Requester requester) =>
        new() { Sasl = new() { Mechanism = "PLAIN", User = User, Password = _value, ActAs = requester.ToString() } };

    public ValueTask<SessionCredential?> VerifyAsync(
        string user, string password, CancellationToken cancellation = default) =>
        new(AreEqual(password, _value) && user == User ? SessionCredential.Permanent : null);

    /// <returns>The value of an <c>Authorization</c> header for a request of the parent.</returns>
    public string IssueToken(Requester requester)
    {
        var subject = Uri.EscapeDataString(requester.ToString());
        return $"{Scheme} {subject}:{Sign(subject)}";
    }

    /// <param name="token">The header's value after the scheme.</param>
    /// <returns>Null unless the token was issued with this secret.</returns>
    public Requester? FindRequester(string token)
    {
        if (token.Split(':') is not [var subject, var signature] || !AreEqual(signature, Sign(subject)))
        {
            return null;
        }

        return Requester.FromText(Uri.UnescapeDataString(subject));
    }

    private static string CreateValue() => Convert.ToHexString(RandomNumberGenerator.GetBytes(SecretBytes));

    private static bool AreEqual(string given, string expected) =>
        CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(given), Encoding.UTF8.GetBytes(expected));

    private string Sign(string subject) =>
        Convert.ToHexString(HMACSHA256.HashData(Encoding.UTF8.GetBytes(_value), Encoding.UTF8.GetBytes(subject)));
}
