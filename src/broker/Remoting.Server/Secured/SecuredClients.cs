using System.Net.Security;
using System.Runtime.Serialization;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Milena.Network;
using Milena.Security.Auditing;

namespace Milena.Remoting.Server;

/// <summary>Serves clients at a secured node's Akka port, with the certificates and logins of a listener.</summary>
/// <param name="findListener">The listener's current settings; null while the node does not have it.</param>
/// <param name="quota">The connection limits, which these clients share with those of the listeners.</param>
public sealed class SecuredClients(
    ActorSystem system,
    IActorRef gateway,
    GatewayServices services,
    Func<NetworkSettings?> findListener,
    ConnectionQuota quota)
{
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(30);

    private int _connectionCount;

    /// <summary>Serves a client that has sent its greeting, until the connection ends.</summary>
    /// <param name="plain">The caller closes it.</param>
    /// <param name="host">The address of the client's socket.</param>
    /// <exception cref="IOException">The connection is lost.</exception>
    public async Task ServeAsync(Stream plain, string host, CancellationToken stopping)
    {
        if (quota.TryEnter(host, isBroker: false) is { } rejection)
        {
            GatewayLog.Refused(services.Log, host, rejection);
            return;
        }

        var count = Interlocked.Increment(ref _connectionCount);
        try
        {
            if (count > services.MaxSessions)
            {
                GatewayLog.Refused(services.Log, host, $"the node has {services.MaxSessions} connections of clients");
            }
            else if (findListener() is { Tls: not null } listener)
            {
                await ServeOverTlsAsync(plain, host, listener, stopping);
            }
        }
        catch (Exception e) when (e is AuthenticationException or SerializationException)
        {
            GatewayLog.Refused(services.Log, host, e.GetBaseException().Message);
        }
        finally
        {
            Interlocked.Decrement(ref _connectionCount);
            quota.Leave(host);
        }
    }

    private async Task ServeOverTlsAsync(
        Stream plain, string host, NetworkSettings listener, CancellationToken stopping)
    {
        await plain.WriteAsync(ClientGreeting.Bytes, stopping);
        await using var tls = new SslStream(plain);
        var certificate = await AuthenticateAsync(tls, host, listener, stopping);
        var origin = new SessionOrigin(host, host)
        {
            Certificate = CertificateCredential.Of(certificate),
            Login = listener.Login,
        };
        if (certificate is not null && listener.Login is null)
        {
            var principal = listener.Tls!.PrincipalOf(certificate) ?? throw RejectCertificate(
                host, $"no rule in ssl.principal.mapping.rules fits its certificate ({certificate.Subject})");
            origin = origin with { Principal = principal };
        }

        await new SecuredConnection((ExtendedActorSystem)system, gateway, origin, tls).RunAsync(stopping);
    }

    /// <returns>The client's certificate; null if it has shown none.</returns>
    private async Task<X509Certificate2?> AuthenticateAsync(
        SslStream tls, string host, NetworkSettings listener, CancellationToken stopping)
    {
        X509Certificate2? certificate = null;
        string? certificateError = null;
        var options = listener.Tls!.OptionsFor((presented, error) =>
        {
            certificate = presented;
            certificateError = error;
        });
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        deadline.CancelAfter(HandshakeTimeout);
        try
        {
            await tls.AuthenticateAsServerAsync(options, deadline.Token);
            return certificate;
        }
        catch (Exception) when (certificateError is not null)
        {
            throw RejectCertificate(host, certificateError);
        }
    }

    private AuthenticationException RejectCertificate(string host, string reason)
    {
        var audit = services.Limits.Audit;
        audit?.Add(new AuditEvent.FailedLogin(audit.Now, AuditTrail.KafkaLogin, host, "SSL", reason));
        return new AuthenticationException(reason);
    }
}
