using Milena.Model;
using Milena.Protocol;
using Milena.Security.Auditing;
using Milena.Security.Authentication;
using Milena.Wire;

namespace Milena.Network;

/// <summary>Lets a broker that has logged in by certificate act as one of its services or users.</summary>
/// <remarks>A connection has one attempt. If that fails, it keeps the user of its certificate.</remarks>
public sealed class CertificateLogin
{
    private readonly ClientConnection _client;
    private readonly ExternalMechanism _mechanism;
    private readonly AuditTrail? _audit;
    private bool _hasBegun;
    private bool _hasEnded;

    internal CertificateLogin(ClientConnection client, ExternalMechanism mechanism, AuditTrail? audit)
    {
        _client = client;
        _mechanism = mechanism;
        _audit = audit;
    }

    /// <returns>Null for any other mechanism, to which the listener responds as one without SASL.</returns>
    public SaslHandshakeResponse? TryBegin(SaslHandshakeRequest request)
    {
        if (request.Mechanism != ExternalLogin.Mechanism || _hasBegun)
        {
            return null;
        }

        _hasBegun = true;
        return new SaslHandshakeResponse { Mechanisms = [ExternalLogin.Mechanism] };
    }

    /// <returns>Null unless <see cref="TryBegin"/> has just succeeded.</returns>
    public SaslAuthenticateResponse? TryComplete(SaslAuthenticateRequest request)
    {
        if (!_hasBegun || _hasEnded)
        {
            return null;
        }

        _hasEnded = true;
        var origin = new ClientOrigin(_client.ListenerName, _client.RemoteAddress);
        var result = _mechanism.Authorize(_client.Principal, request.AuthBytes.Span, origin);
        if (result is ExchangeStep.Accepted accepted)
        {
            _client.SetPrincipal(accepted.Principal, accepted.Host);
            return new SaslAuthenticateResponse();
        }

        var rejected = (ExchangeStep.Rejected)result;
        _audit?.Add(
            new AuditEvent.FailedLogin(
                _audit.Now, AuditTrail.KafkaLogin, _client.RemoteAddress, ExternalLogin.Mechanism, rejected.Reason));
        return new SaslAuthenticateResponse
        {
            ErrorCode = ErrorCode.SaslAuthenticationFailed,
            ErrorMessage = rejected.Response,
        };
    }
}
