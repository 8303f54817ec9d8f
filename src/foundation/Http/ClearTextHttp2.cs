using System.Buffers;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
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
    /// <summary>
    /// Longer than any client needs to send its first request, and as long as Kestrel keeps idle connections.
    /// </summary>
    private static readonly TimeSpan FirstBytesTimeout = TimeSpan.FromSeconds(130);

    /// <summary>The start of the HTTP/2 connection preface. No HTTP/1.1 method starts like this.</summary>
    private static ReadOnlySpan<byte> Preface => "PRI "u8;

    public static void UseClearTextHttp2(this ListenOptions listen) => listen.Use(next => async connection =>
    {
        if (await BeginsWithPrefaceAsync(connection))
        {
            var negotiation = new AgreedHttp2();
            connection.Features.Set<ITlsConnectionFeature>(negotiation);
            connection.Features.Set<ITlsApplicationProtocolFeature>(negotiation);
        }

        await next(connection);
    });

    private static async Task<bool> BeginsWithPrefaceAsync(ConnectionContext connection)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed);
        timeout.CancelAfter(FirstBytesTimeout);
        var input = connection.Transport.Input;
        try
        {
            while (true)
            {
                var read = await input.ReadAsync(timeout.Token);
                var firstBytes = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, Preface.Length)).ToArray();
                var matchesSoFar = Preface.StartsWith(firstBytes);
                var hasEnoughBytes = firstBytes.Length == Preface.Length;
                if (!matchesSoFar || hasEnoughBytes || read.IsCompleted)
                {
                    // Nothing is consumed, so that Kestrel reads the same bytes.
                    input.AdvanceTo(consumed: read.Buffer.Start, examined: read.Buffer.Start);
                    return matchesSoFar && hasEnoughBytes;
                }

                input.AdvanceTo(consumed: read.Buffer.Start, examined: read.Buffer.End);
            }
        }
        catch (OperationCanceledException)
        {
            connection.Abort(new ConnectionAbortedException("The client has sent nothing."));
            return false;
        }
    }

    private sealed class AgreedHttp2 : ITlsConnectionFeature, ITlsApplicationProtocolFeature
    {
        private static readonly byte[] Name = "h2"u8.ToArray();

        public X509Certificate2? ClientCertificate { get; set; }

        public ReadOnlyMemory<byte> ApplicationProtocol => Name;

        public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) =>
            Task.FromResult<X509Certificate2?>(null);
    }
}
