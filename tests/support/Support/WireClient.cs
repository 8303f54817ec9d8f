using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Support;

/// <summary>A synchronous Kafka protocol client with one connection, for any API version.</summary>
public sealed class WireClient : IDisposable
{
    private const string DefaultClientId = "wire-client";

    private readonly TcpClient _client;
    private Stream _stream;
    private int _correlation;

    /// <param name="timeout">
    /// How long to wait for a connection or a response before an <see cref="IOException"/>;
    /// <see cref="Wait.Timeout"/> by default.
    /// </param>
    public WireClient(string host, int port, TimeSpan? timeout = null)
    {
        _client = Connect(host, port, timeout ?? Wait.Timeout);
        _stream = _client.GetStream();
        _stream.ReadTimeout = (int)(timeout ?? Wait.Timeout).TotalMilliseconds;
    }

    public string ClientId { get; init; } = DefaultClientId;

    /// <summary>Encrypts the connection. Call it before the first request.</summary>
    public void StartTls(SslClientAuthenticationOptions options)
    {
        var encrypted = new SslStream(_stream);
        _stream = encrypted;
        encrypted.AuthenticateAsClient(options);
    }

    /// <returns>Null when the broker closed the connection instead of responding.</returns>
    public IResponseMessage? Ask(ApiKey key, short version, IRequestMessage request)
    {
        _stream.Write(Frame(key, version, ++_correlation, request, ClientId));
        return Read(key, version, _correlation);
    }

    /// <summary>Sends all requests in one piece, and only then reads the responses.</summary>
    public IReadOnlyList<IResponseMessage?> RequestPipelined(
        params (ApiKey Key, short Version, IRequestMessage Request)[] requests)
    {
        var first = _correlation + 1;
        _stream.Write(
        [
            .. requests.SelectMany(
                request => Frame(request.Key, request.Version, ++_correlation, request.Request, ClientId)),
        ]);
        return [.. requests.Select((request, index) => Read(request.Key, request.Version, first + index))];
    }

    public void Dispose()
    {
        _stream.Dispose();
        _client.Dispose();
    }

    /// <summary>A whole request, with its size in front.</summary>
    public static byte[] Frame(ApiKey key, short version, int correlation, IRequestMessage request) =>
        Frame(key, version, correlation, request, DefaultClientId);

    private static byte[] Frame(ApiKey key, short version, int correlation, IRequestMessage request, string clientId)
    {
        using var frame = Frames.Encode(key, version, correlation, clientId, request);
        return frame.ToArray();
    }

    private static TcpClient Connect(string host, int port, TimeSpan timeout)
    {
        var client = new TcpClient { NoDelay = true };
        try
        {
            using var limit = new CancellationTokenSource(timeout);
            client.ConnectAsync(host, port, limit.Token).AsTask().GetAwaiter().GetResult();
            return client;
        }
        catch (OperationCanceledException e)
        {
            client.Dispose();
            throw new IOException($"{host}:{port} does not respond within {timeout}.", e);
        }
        catch (SocketException)
        {
            client.Dispose();
            throw;
        }
    }

    private IResponseMessage? Read(ApiKey key, short version, int correlation)
    {
        if (ReadFrame() is not { } frame)
        {
            return null;
        }

        if (!Frames.TryDecode(key, version, correlation, frame, out var response))
        {
            throw new InvalidDataException($"{key} {version}: the response cannot be decoded");
        }

        return response;
    }

    private byte[]? ReadFrame()
    {
        var size = new byte[sizeof(int)];
        if (!TryFill(size))
        {
            return null;
        }

        var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
        return TryFill(frame) ? frame : null;
    }

    private bool TryFill(byte[] bytes)
    {
        try
        {
            return _stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) == bytes.Length;
        }
        catch (IOException e)
            when (e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionReset })
        {
            return false;
        }
    }
}
