using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Milena.Http;

/// <summary>Serves HTTP/2 without TLS at the port of HTTP/1.1, for clients that begin with it.</summary>
/// <remarks>
/// Kestrel chooses the protocol by TLS negotiation (ALPN), and uses HTTP/1.1 without it. Here the first bytes of the
/// connection decide, and Kestrel is given the features that TLS negotiation would have set.
/// </remarks>
internal static class ClearTextHttp2
{
    /// <summary>The start of the HTTP/2 connection preface. No HTTP/1.1 method starts like this.</summary>
    private static readonly byte[] Preface = "PRI "u8.ToArray();

    public static void UseClearTextHttp2(this ListenOptions listen) => listen.Use(next => async connection =>
    {
        if (await connection.BeginsWithAsync(Preface))
        {
            var negotiation = new AgreedHttp2();
            connection.Features.Set<ITlsConnectionFeature>(negotiation);
            connection.Features.Set<ITlsApplicationProtocolFeature>(negotiation);
        }

        await next(connection);
    });

    private sealed class AgreedHttp2 : ITlsConnectionFeature, ITlsApplicationProtocolFeature
    {
        private static readonly byte[] Name = "h2"u8.ToArray();

        public X509Certificate2? ClientCertificate { get; set; }

        public ReadOnlyMemory<byte> ApplicationProtocol => Name;

        public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) =>
            Task.FromResult<X509Certificate2?>(null);
    }
}
