using System.Text;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Wire;

/// <summary>
/// SASL EXTERNAL (RFC 4422), by which a broker that has shown its certificate acts as a service or user.
/// </summary>
/// <param name="Principal">As in <see cref="SaslOptions.ActAs"/>.</param>
internal sealed record ExternalLogin(string Principal)
{
    public const string Mechanism = "EXTERNAL";

    /// <exception cref="IOException">The broker does not agree.</exception>
    public async Task LogInAsync(SoleRequest ask)
    {
        var handshake = (SaslHandshakeResponse)await ask(
            ApiKey.SaslHandshake, new SaslHandshakeRequest { Mechanism = Mechanism }).ConfigureAwait(false);
        if (handshake.ErrorCode != ErrorCode.None)
        {
            throw CreateRejection("It does not ask for this node's certificate.");
        }

        var request = new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes(Principal) };
        var response = (SaslAuthenticateResponse)await ask(ApiKey.SaslAuthenticate, request).ConfigureAwait(false);
        if (response.ErrorCode != ErrorCode.None)
        {
            throw CreateRejection("The user of this node's certificate is not in its super.users.");
        }
    }

    private static IOException CreateRejection(string reason) =>
        new($"This node cannot act for its services and users at another broker: {reason}");
}
