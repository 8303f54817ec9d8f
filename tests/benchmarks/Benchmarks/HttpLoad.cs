using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Milena.Benchmarks;

/// <summary>
/// Keeps one request in flight on each connection. One thread serves the connections round-robin, so a request costs
/// little more than two system calls.
/// </summary>
internal sealed class HttpLoad(int port, int connections, Func<byte[]> request) : IDisposable
{
    private readonly List<Socket> _sockets = [.. Enumerable.Range(0, connections).Select(_ => Connect(port))];
    private readonly byte[] _response = new byte[4096];

    /// <returns>The number of responses, at least one for each connection.</returns>
    public int Run(TimeSpan time)
    {
        var began = Stopwatch.GetTimestamp();
        _sockets.ForEach(socket => socket.Send(request()));
        var rounds = 1;
        for (; Stopwatch.GetElapsedTime(began) < time; rounds++)
        {
            foreach (var socket in _sockets)
            {
                Receive(socket);
                socket.Send(request());
            }
        }

        _sockets.ForEach(Receive);
        return rounds * _sockets.Count;
    }

    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());

    private static Socket Connect(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Connect(IPAddress.Loopback, port);
        return socket;
    }

    private void Receive(Socket socket)
    {
        var length = 0;
        while (!IsCompleteResponse(_response.AsSpan(0, length)))
        {
            var read = socket.Receive(_response.AsSpan(length));
            if (read <= 0)
            {
                throw new EndOfStreamException();
            }

            length += read;
        }

        // The proxy reports a record's error in the body, as a message.
        var response = _response.AsSpan(0, length);
        if (!response.StartsWith("HTTP/1.1 200"u8)
            || response.IndexOf("\"message\":"u8) >= 0
            || response.IndexOf("\"error\":\""u8) >= 0)
        {
            throw new InvalidOperationException(Encoding.UTF8.GetString(response));
        }
    }

    private static bool IsCompleteResponse(ReadOnlySpan<byte> response)
    {
        var bodyStart = response.IndexOf("\r\n\r\n"u8) + 4;
        var header = response.IndexOf("Content-Length: "u8);
        if (bodyStart < 4 || header < 0)
        {
            // Without a Content-Length, the response is complete after the last chunk of the chunked encoding.
            return response.EndsWith("\r\n0\r\n\r\n"u8);
        }

        var digits = response[(header + "Content-Length: ".Length)..];
        return response.Length - bodyStart
            == int.Parse(digits[..digits.IndexOf((byte)'\r')], CultureInfo.InvariantCulture);
    }
}
