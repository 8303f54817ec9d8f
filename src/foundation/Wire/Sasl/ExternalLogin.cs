using System.Text;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Wire;

/// <summary>
/// SASL EXTERNAL (RFC 4422), by which a broker that has shown its certificate acts as a service or user.
/// </summary>
/// <param name="Principal">As in <see cref="SaslOptions.ActAs"/>.</param>
/// <param name="IsRequired">If false, a connection whose broker does not agree keeps the certificate's user.</param>
internal sealed record ExternalLogin(string Principal, bool IsRequired)
{
    public const string Mechanism = "EXTERNAL";

    /// <exception cref="IOException">The login is required, and the broker does not agree.</exception>
    public async Task LogInAsync(SoleRequest ask)
    {
        var rejection = await TryLogInAsync(ask).ConfigureAwait(false);
        if (rejection is not null && IsRequired)
        {
            throw new IOException($"This node cannot act for its users at another broker: {rejection}");
        }
    }

    /// <returns>Null if the broker agrees; otherwise a sentence that says why it does not.</returns>
    private async Task<string?> TryLogInAsync(SoleRequest ask)
    {
        var handshake = (SaslHandshakeResponse)await ask(
            ApiKey.SaslHandshake, new SaslHandshakeRequest { Mechanism = Mechanism }).ConfigureAwait(false);
        if (handshake.ErrorCode != ErrorCode.None)
        {
            return "It is older than 0.5.0, or does not ask for this node's certificate.";
        }

        var request = new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes(Principal) };
        var response = (SaslAuthenticateResponse)await ask(ApiKey.SaslAuthenticate, request).ConfigureAwait(false);
        if (response.ErrorCode != ErrorCode.None)
        {
            return "The user of this node's certificate is not in its super.users.";
        }

        return null;
    }
}
