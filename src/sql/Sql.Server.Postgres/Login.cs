using System.Security.Cryptography.X509Certificates;
using System.Text;
using Milena.Http;
using Milena.Security.Authentication;

namespace Milena.Sql.Server.Postgres;

/// <summary>The authentication exchange of a connection.</summary>
internal static class Login
{
    // Request codes of the Authentication message ('R').
    private const int ClearPassword = 3;
    private const int Sasl = 10;
    private const int SaslContinue = 11;
    private const int SaslFinal = 12;

    /// <summary>Runs the authentication exchange with the client. The caller then sends AuthenticationOk.</summary>
    /// <param name="user">
    /// The user name in the startup message. A certificate or token may identify a different user.
    /// </param>
    /// <exception cref="FatalException">The login is refused.</exception>
    public static async Task<HttpCaller> AuthenticateAsync(
        PostgresLogins logins,
        string user,
        X509Certificate2? certificate,
        string host,
        Stream input,
        Output output,
        CancellationToken cancellation)
    {
        var acceptsSecrets = logins.AcceptsPasswords || logins.AcceptsTokens;
        var certificateLogin = await TryLogInAsync(authorization: null);
        if (certificateLogin is not null)
        {
            // The certificate suffices, unless it identifies another user and a password or token can be requested
            // instead.
            if (!acceptsSecrets || certificateLogin.Principal.Name == user)
            {
                return certificateLogin;
            }
        }

        if (!acceptsSecrets)
        {
            throw new FatalException(
                States.InvalidAuthorization,
                "this port admits only clients with a trusted certificate; set sslcert and sslkey");
        }

        var isToken = logins.AcceptsTokens && (!logins.AcceptsPasswords || user == PostgresLogins.TokenUser);
        if (!isToken && user.Contains(':', StringComparison.Ordinal))
        {
            throw new FatalException(States.InvalidAuthorization, "the name of a user cannot have a colon");
        }

        if (!isToken && logins.Scram is { } users)
        {
            return await RunScramExchangeAsync(users);
        }

        output.Begin('R').Int32(ClearPassword).End();
        var secret = (await ReadPasswordMessageAsync()).ReadString();
        return await TryLogInAsync(FormatAuthorizationHeader()) ?? throw CreatePasswordError(hint: null);

        string FormatAuthorizationHeader()
        {
            if (isToken)
            {
                return $"Bearer {secret}";
            }

            return $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{secret}"))}";
        }

        ValueTask<HttpCaller?> TryLogInAsync(string? authorization) =>
            logins.Judge.LogInAsync(authorization, certificate, host, cancellation);

        async Task<HttpCaller> RunScramExchangeAsync(ScramUsers users)
        {
            var mechanism = new ScramMechanism(users);
            output.Begin('R').Int32(Sasl).Text(mechanism.Name).Byte(0).End();
            var initialResponse = await ReadPasswordMessageAsync();
            if (initialResponse.ReadString() != mechanism.Name)
            {
                throw new FatalException(
                    States.ProtocolViolation, "the client chose a SASL mechanism that the server did not offer");
            }

            var exchange = mechanism.BeginFor(user);
            var step = await exchange.NextAsync(initialResponse.ReadValue() ?? default, cancellation);
            if (step is ExchangeStep.Challenge challenge)
            {
                output.Begin('R').Int32(SaslContinue).Bytes(challenge.Bytes.Span).End();
                step = await exchange.NextAsync((await ReadPasswordMessageAsync()).ReadRemainingBytes(), cancellation);
            }

            if (step is not ExchangeStep.Accepted accepted)
            {
                await logins.RejectAsync(host, mechanism.Name, ((ExchangeStep.Rejected)step).Reason, cancellation);
                throw CreatePasswordError(
                    $"The user needs a password for {mechanism.Name}, as 'milena user set' gives it.");
            }

            output.Begin('R').Int32(SaslFinal).Bytes(accepted.Bytes.Span).End();
            var ofCertificate = certificateLogin?.Credential ?? SessionCredential.Permanent;
            return new HttpCaller(accepted.Principal, host, logins.Authorizer)
            {
                Credential = ofCertificate.And(accepted.Credential),
            };
        }

        async Task<Message> ReadPasswordMessageAsync()
        {
            await output.FlushAsync();
            var response = await Message.ReadAsync(input, LoginLimits.MessageBytes, cancellation);
            if (response.Type != 'p')
            {
                throw new FatalException(States.ProtocolViolation, "expected a password message");
            }

            return response;
        }

        FatalException CreatePasswordError(string? hint) =>
            new(States.InvalidPassword, $"password authentication failed for user \"{user}\"", hint);
    }
}
