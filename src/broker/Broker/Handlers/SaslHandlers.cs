using Milena.Model;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Handlers;

/// <summary>
/// Starts a login: the client names a mechanism and gets the list of supported ones. The connection keeps the login
/// state (<see cref="ClientLogin"/>).
/// </summary>
public sealed class SaslHandshakeHandler() : ApiHandler<SaslHandshakeRequest>(ApiKey.SaslHandshake, new(0, 1), [])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, SaslHandshakeRequest request)
    {
        if (context.Connection.CertificateLogin?.TryBegin(request) is { } external)
        {
            return ResponseTo(external);
        }

        if (context.Connection.Login is not { } login)
        {
            return ResponseTo(new SaslHandshakeResponse { ErrorCode = ErrorCode.IllegalSaslState });
        }

        return ResponseTo(login.Begin(context, request));
    }
}

/// <summary>Carries the messages of a login.</summary>
public sealed class SaslAuthenticateHandler()
    : ApiHandler<SaslAuthenticateRequest>(ApiKey.SaslAuthenticate, new(0, 2), [])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, SaslAuthenticateRequest request)
    {
        if (context.Connection.CertificateLogin?.TryComplete(request) is { } external)
        {
            return external;
        }

        if (context.Connection.Login is not { } login)
        {
            return new SaslAuthenticateResponse
            {
                ErrorCode = ErrorCode.IllegalSaslState,
                ErrorMessage = "This listener has no SASL.",
            };
        }

        return await login.ContinueAsync(context, request.AuthBytes);
    }
}
