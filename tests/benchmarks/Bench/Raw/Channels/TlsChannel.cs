using System.Net.Sockets;
using Milena.Support;

namespace Milena.Bench.Raw;

/// <summary>The client's end of a TLS 1.3 connection.</summary>
/// <remarks>It does not verify the certificate: the benchmark has issued it, and started the broker.</remarks>
internal sealed class TlsChannel(Socket socket) : IChannel, IDisposable
{
    // Only one suite is offered, so that all brokers do the same work.
    private const string CipherSuite = "TLS_AES_256_GCM_SHA384";
    private const int ReadBufferBytes = 256 << 10;

    private static readonly nint Context = CreateContext();

    private readonly nint _session = OpenSsl.CreateSession(Context);

    public bool HasBufferedBytes { get; private set; }

    /// <summary>Unlike the other methods, this one waits for the broker.</summary>
    /// <exception cref="IOException">The broker rejects the handshake, or does not respond.</exception>
    public void CompleteHandshake()
    {
        socket.Blocking = false;

        // .NET uses the same library, and an error that it has left on this thread would count as this session's.
        OpenSsl.ClearErrors();
        EnsureSuccess(OpenSsl.SetSocket(_session, (int)socket.Handle), "SSL_set_fd");
        for (var result = OpenSsl.Connect(_session); result <= 0; result = OpenSsl.Connect(_session))
        {
            if (!CanRetry(result) || !socket.Poll(Wait.Timeout, SelectMode.SelectRead))
            {
                throw new IOException($"The TLS handshake with {CipherSuite} failed.");
            }
        }
    }

    public int Send(ReadOnlySpan<byte> bytes)
    {
        var result = OpenSsl.Write(_session, in bytes[0], bytes.Length);
        if (result <= 0 && !CanRetry(result))
        {
            throw new IOException("The broker closed a TLS connection.");
        }

        return Math.Max(result, 0);
    }

    public bool TryReceive(Span<byte> buffer, out int received)
    {
        var result = OpenSsl.Read(_session, ref buffer[0], buffer.Length);
        received = Math.Max(result, 0);

        // A call returns at most one TLS record, but may have taken several from the socket.
        HasBufferedBytes = result > 0;
        return result > 0 || CanRetry(result);
    }

    public void Dispose() => OpenSsl.FreeSession(_session);

    private static nint CreateContext()
    {
        var context = OpenSsl.CreateContext(OpenSsl.GetClientMethod());
        OpenSsl.ControlContext(context, OpenSsl.SetMode, OpenSsl.PartialWrites | OpenSsl.MovingWriteBuffer, 0);
        OpenSsl.ControlContext(context, OpenSsl.SetMinVersion, OpenSsl.Tls13, 0);
        OpenSsl.ControlContext(context, OpenSsl.SetReadAhead, 1, 0);
        OpenSsl.SetReadBufferBytes(context, ReadBufferBytes);
        EnsureSuccess(OpenSsl.SetCipherSuites(context, CipherSuite), "SSL_CTX_set_ciphersuites");
        return context;
    }

    private static void EnsureSuccess(int result, string call)
    {
        if (result != 1)
        {
            throw new IOException($"{call} failed.");
        }
    }

    private bool CanRetry(int result) => OpenSsl.GetError(_session, result) is OpenSsl.WantsRead or OpenSsl.WantsWrite;
}
