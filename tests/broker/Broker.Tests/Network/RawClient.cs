using System.Buffers.Binary;
using System.Net.Sockets;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Network;

/// <summary>Writes whatever bytes a test likes, and reads frames.</summary>
/// <param name="secured">The TLS stream over the connection; null for plaintext.</param>
internal sealed class RawClient(TcpClient client, Stream? secured = null) : IDisposable
{
    private readonly Stream _stream = secured ?? client.GetStream();

    public void Send(params byte[] bytes) => _stream.Write(bytes);

    public void Send(ApiKey key, short version, int correlationId, IRequestMessage request) =>
        Send(Frame(key, version, correlationId, request));

    /// <summary>A whole request, with its size in front.</summary>
    public static byte[] Frame(ApiKey key, short version, int correlationId, IRequestMessage request) =>
        WireClient.Frame(key, version, correlationId, request);

    public static byte[] Size(int size)
    {
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, size);
        return bytes;
    }

    public async Task<byte[]> ReadAsync(int count)
    {
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        var bytes = new byte[count];
        await _stream.ReadExactlyAsync(bytes, timeout.Token);
        return bytes;
    }

    /// <param name="start">The bytes of the frame that were already read. Must include the size prefix.</param>
    /// <returns>The frame's bytes after its size.</returns>
    public async Task<byte[]> ReadFrameAsync(byte[]? start = null)
    {
        start ??= await ReadAsync(sizeof(int));
        var size = BinaryPrimitives.ReadInt32BigEndian(start);
        return [.. start[sizeof(int)..], .. await ReadAsync(sizeof(int) + size - start.Length)];
    }

    /// <returns>Bytes that came before the server closed.</returns>
    public async Task<long> ReadToEndAsync()
    {
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        var buffer = new byte[64 * 1024];
        var count = 0L;
        while (true)
        {
            var read = await _stream.ReadAsync(buffer, timeout.Token);
            if (read <= 0)
            {
                return count;
            }

            count += read;
        }
    }

    public static int CorrelationIdOf(byte[] frame) => BinaryPrimitives.ReadInt32BigEndian(frame);

    /// <summary>Closes with a TCP reset, while the server's bytes are still in flight.</summary>
    public void Reset()
    {
        client.LingerState = new LingerOption(enable: true, 0);
        client.Close();
    }

    public async Task<int> ReadCorrelationIdAsync() => CorrelationIdOf(await ReadFrameAsync());

    /// <summary>
    /// Waits until the server closes or resets the connection. Fails if the server sends data instead.
    /// </summary>
    public async Task AssertClosedAsync(string why)
    {
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        try
        {
            Assert.True(await _stream.ReadAsync(new byte[1], timeout.Token) == 0, $"{why}: there was a response");
        }
        catch (IOException e) when (e.InnerException is SocketException)
        {
            return;
        }
        catch (OperationCanceledException)
        {
            Assert.Fail($"{why}: the connection is still open after {Wait.Timeout}");
        }
    }

    public void Dispose() => client.Dispose();
}
