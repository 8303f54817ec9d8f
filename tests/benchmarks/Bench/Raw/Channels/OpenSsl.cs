using System.Runtime.InteropServices;

namespace Milena.Bench.Raw;

/// <summary>OpenSSL's client functions. .NET's <c>SslStream</c> either blocks, or runs on the thread pool.</summary>
internal static class OpenSsl
{
    // The results of GetError.
    public const int WantsRead = 2;
    public const int WantsWrite = 3;

    // The commands of ControlContext, and the bits of SetMode.
    public const int SetMode = 33;
    public const int SetReadAhead = 41;
    public const int SetMinVersion = 123;
    public const int PartialWrites = 1;
    public const int MovingWriteBuffer = 2;

    public const int Tls13 = 0x304;

    private const string Library = "libssl.so.3";

    [DllImport(Library, EntryPoint = "TLS_client_method")]
    public static extern nint GetClientMethod();

    [DllImport(Library, EntryPoint = "SSL_CTX_new")]
    public static extern nint CreateContext(nint method);

    [DllImport(Library, EntryPoint = "SSL_CTX_ctrl")]
    public static extern nint ControlContext(nint context, int command, nint value, nint pointer);

    [DllImport(Library, EntryPoint = "SSL_CTX_set_ciphersuites")]
    public static extern int SetCipherSuites(nint context, [MarshalAs(UnmanagedType.LPUTF8Str)] string names);

    [DllImport(Library, EntryPoint = "SSL_CTX_set_default_read_buffer_len")]
    public static extern void SetReadBufferBytes(nint context, nint bytes);

    [DllImport(Library, EntryPoint = "SSL_new")]
    public static extern nint CreateSession(nint context);

    [DllImport(Library, EntryPoint = "SSL_set_fd")]
    public static extern int SetSocket(nint session, int socket);

    [DllImport(Library, EntryPoint = "SSL_connect")]
    public static extern int Connect(nint session);

    [DllImport(Library, EntryPoint = "SSL_read")]
    public static extern int Read(nint session, ref byte bytes, int length);

    [DllImport(Library, EntryPoint = "SSL_write")]
    public static extern int Write(nint session, in byte bytes, int length);

    [DllImport(Library, EntryPoint = "SSL_get_error")]
    public static extern int GetError(nint session, int result);

    [DllImport(Library, EntryPoint = "SSL_free")]
    public static extern void FreeSession(nint session);

    [DllImport("libcrypto.so.3", EntryPoint = "ERR_clear_error")]
    public static extern void ClearErrors();
}
