using System.Net.Security;

namespace Milena.Connectors.MySql;

/// <summary>
/// Reads and writes the packets of one connection. Each packet has a 3-byte length, a sequence number and a payload.
/// If a packet has the maximum length, its payload continues in the next packet.
/// </summary>
internal sealed class Packets(Stream stream) : IAsyncDisposable
{
    /// <summary>The largest <c>max_allowed_packet</c> of a server.</summary>
    public const int MaxBytes = 1 << 30;

    private const int FullPacketBytes = 0xFFFFFF;
    private const byte ErrorMarker = 0xFF;
    private const byte EofMarker = 0xFE;

    private readonly byte[] _header = new byte[4];
    private Stream _stream = stream;
    private Stream _input = stream;
    private byte _sequence;

    public bool IsEncrypted => _stream is SslStream;

    public async Task EncryptAsync(SslClientAuthenticationOptions options, CancellationToken cancellation)
    {
        var encrypted = new SslStream(_stream);
        _stream = encrypted;
        _input = encrypted;
        await encrypted.AuthenticateAsClientAsync(options, cancellation);
    }

    /// <summary>
    /// Turns on read buffering. Call it only after login, so that buffered plain bytes are never treated as encrypted.
    /// </summary>
    public void EnableReadBuffer() => _input = new BufferedStream(_stream, 1 << 16);

    /// <exception cref="ServerException">The packet is an error.</exception>
    public async ValueTask<byte[]> ReadAsync(CancellationToken cancellation)
    {
        byte[] payload = [];
        int length;
        do
        {
            await _input.ReadExactlyAsync(_header, cancellation);
            length = _header[0] | (_header[1] << 8) | (_header[2] << 16);
            _sequence = (byte)(_header[3] + 1);
            if (payload.Length + length > MaxBytes)
            {
                throw new InvalidDataException($"A packet has more than {MaxBytes} bytes.");
            }

            Array.Resize(ref payload, payload.Length + length);
            await _input.ReadExactlyAsync(payload.AsMemory(payload.Length - length), cancellation);
        }
        while (length == FullPacketBytes);
        if (payload is [ErrorMarker, ..])
        {
            throw ServerException.Read(payload);
        }

        return payload;
    }

    /// <summary>Whether a packet ends a list of columns, rows or events.</summary>
    public static bool IsEnd(byte[] packet) => packet is [EofMarker, ..] and { Length: < 9 };

    public Task SendCommandAsync(byte[] payload, CancellationToken cancellation)
    {
        _sequence = 0;
        return SendAsync(payload, cancellation);
    }

    public async Task SendAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellation)
    {
        int length;
        do
        {
            length = Math.Min(payload.Length, FullPacketBytes);
            byte[] packet =
                [(byte)length, (byte)(length >> 8), (byte)(length >> 16), _sequence++, .. payload.Span[..length]];
            await _stream.WriteAsync(packet, cancellation);
            payload = payload[length..];
        }
        while (length == FullPacketBytes);
    }

    public ValueTask DisposeAsync() => _stream.DisposeAsync();
}
