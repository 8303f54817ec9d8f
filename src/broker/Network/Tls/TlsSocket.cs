using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Win32.SafeHandles;

namespace Milena.Network;

/// <summary>A client socket that uses TLS. Call <see cref="OpenAsync"/> before sending or receiving.</summary>
internal sealed class TlsSocket : IClientSocket
{
    /// <summary>A read of up to this size is waiting for the start of a request, which may take long.</summary>
    private const int MaxIdleReadBytes = RequestReader.ReadAheadBytes;

    private readonly ClientSocket _socket;
    private readonly EncryptedStream _encrypted;
    private readonly SslStream _tls;

    public TlsSocket(ClientSocket socket)
    {
        _socket = socket;
        _encrypted = new EncryptedStream(socket);
        _tls = new SslStream(_encrypted);
    }

    public string RemoteAddress => _socket.RemoteAddress;

    public int RemotePort => _socket.RemotePort;

    public TimeSpan Blocked => _socket.Blocked;

    /// <summary>False, because file contents must pass through this process to be encrypted.</summary>
    public bool CanSendFiles => false;

    /// <summary>
    /// Performs the TLS handshake, and validates the client's certificate if the listener asks for one.
    /// </summary>
    /// <returns>The certificate; null where the client has shown none.</returns>
    /// <exception cref="InvalidCredentialException">
    /// The client's certificate is refused or missing. The message says why, as the end of a sentence about the client.
    /// </exception>
    /// <exception cref="AuthenticationException">
    /// The handshake failed for another reason. The message has the same form.
    /// </exception>
    /// <exception cref="IOException">The client has gone.</exception>
    public async Task<X509Certificate2?> OpenAsync(ServerTls settings, CancellationToken cancellation)
    {
        string? certificateError = null;
        X509Certificate2? clientCertificate = null;
        var options = settings.OptionsFor((certificate, reason) =>
        {
            clientCertificate = certificate;
            certificateError = reason;
        });
        try
        {
            await _tls.AuthenticateAsServerAsync(options, cancellation);
            return clientCertificate;
        }
        catch (Exception e) when (certificateError is not null)
        {
            throw new InvalidCredentialException(certificateError, e);
        }
        catch (Exception e) when (_encrypted.IsClientPlaintext)
        {
            throw new AuthenticationException(
                "it speaks without TLS, and this listener has TLS (security.protocol=SSL or SASL_SSL in the client)",
                e);
        }
        catch (AuthenticationException e)
        {
            throw new AuthenticationException($"TLS cannot be set up: {GetInnermostMessage(e).TrimEnd('.')}", e);
        }
    }

    // The continuations run where the socket's event arrives, which is on the event loop.
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<int> ReceiveAsync(Memory<byte> destination)
    {
        if (destination.Length <= MaxIdleReadBytes)
        {
            // The zero-byte read waits without holding a buffer, which matters when many connected clients are idle.
            _ = await _tls.ReadAsync(Memory<byte>.Empty).ConfigureAwait(false);
        }

        return await _tls.ReadAsync(destination).ConfigureAwait(false);
    }

    public async ValueTask SendAsync(ReadOnlyMemory<byte> bytes, bool more)
    {
        if (!bytes.IsEmpty)
        {
            _encrypted.StartBufferingWrites(bytes.Length);
            await _tls.WriteAsync(bytes);
        }

        await _encrypted.SendBufferedWritesAsync(more);
    }

    public (SendFileResult Sending, int Taken) SendFile(SafeFileHandle file, long position, int length) =>
        (SendFileResult.Refused, 0);

    public void Shutdown() => _socket.Shutdown();

    public void Dispose()
    {
        _tls.Dispose();
        _encrypted.Dispose();
        _socket.Dispose();
    }

    private static string GetInnermostMessage(Exception e) =>
        e.InnerException is { } inner ? GetInnermostMessage(inner) : e.Message;
}
