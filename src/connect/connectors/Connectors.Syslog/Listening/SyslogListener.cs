using System.Buffers;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Security.Authentication;
using Microsoft.Extensions.Logging;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connectors.Syslog;

/// <summary>Receives messages on one port.</summary>
internal sealed partial class SyslogListener : IAsyncDisposable
{
    private const int MaxConnections = 1000;
    private const int MaxDatagramLength = 65_535;

    /// <summary>A large receive buffer, because devices all send at once during an incident.</summary>
    private const int UdpReceiveBufferBytes = 8 << 20;

    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<Task, Socket> _connections = [];
    private readonly ReceivedMessages _messages;
    private readonly SslServerAuthenticationOptions? _tls;
    private readonly IPluginContext _context;
    private readonly Socket _socket;
    private readonly Task _listening;
    private volatile Exception? _failure;
    private uint _droppedDatagrams;
    private bool _countsDrops = true;

    /// <param name="isStream">TCP rather than UDP.</param>
    /// <param name="tls">Null for plain text.</param>
    /// <exception cref="ConnectException">The port cannot be bound.</exception>
    public SyslogListener(
        IPEndPoint address,
        bool isStream,
        SslServerAuthenticationOptions? tls,
        ReceivedMessages messages,
        IPluginContext context)
    {
        _messages = messages;
        _tls = tls;
        _context = context;
        var socketType = isStream ? SocketType.Stream : SocketType.Dgram;
        var protocol = isStream ? ProtocolType.Tcp : ProtocolType.Udp;
        _socket = new Socket(address.AddressFamily, socketType, protocol);
        try
        {
            _socket.Bind(address);
            if (isStream)
            {
                _socket.Listen();
            }
            else
            {
                _socket.TrySetOption(SocketOptionLevel.Socket, SocketOptionName.ReceiveBuffer, UdpReceiveBufferBytes);
            }
        }
        catch (SocketException e)
        {
            _socket.Dispose();
            var protocolName = isStream ? "TCP" : "UDP";
            throw new ConnectException($"The connector cannot listen on {address} ({protocolName}): {e.Message}", e);
        }

        Func<Task> listen = isStream ? AcceptConnectionsAsync : ReceiveDatagramsAsync;
        _listening = SupervisedLoop.Ends(error => _failure = error).Start(listen, _stopping.Token);
    }

    /// <exception cref="SocketException">The listener has ended.</exception>
    public Task ThrowIfFailedAsync() => _failure is { } failure ? Task.FromException(failure) : Task.CompletedTask;

    /// <summary>
    /// Reports the datagrams that the system has dropped since the last call. Only Linux counts them for a socket.
    /// </summary>
    public void ReportDroppedDatagrams()
    {
        // SO_MEMINFO returns nine counters. The last one counts dropped packets.
        const int SocketLevel = 1, MemoryInfo = 55, Counters = 9;
        if (!OperatingSystem.IsLinux() || _socket.SocketType != SocketType.Dgram || !_countsDrops)
        {
            return;
        }

        Span<uint> counters = stackalloc uint[Counters];
        try
        {
            _socket.GetRawSocketOption(SocketLevel, MemoryInfo, MemoryMarshal.AsBytes(counters));
        }
        catch (SocketException e)
        {
            _countsDrops = false;
            NoDropCount(_context.Logger, e.Message);
            return;
        }

        if (counters[^1] != _droppedDatagrams)
        {
            _context.ReportDropped(
                $"UDP {_socket.LocalEndPoint}",
                "Messages came faster than the topic took them, and the receive buffer was full. TCP makes senders wait.",
                counters[^1] - _droppedDatagrams);
            _droppedDatagrams = counters[^1];
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        _socket.Dispose();
        await _listening;
        await Task.WhenAll(_connections.Keys).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
    }

    private async Task ReceiveDatagramsAsync()
    {
        var buffer = new byte[MaxDatagramLength];
        var anyAddress = _socket.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any;
        var anySender = new IPEndPoint(anyAddress, port: 0);
        while (true)
        {
            var datagram = await _socket.ReceiveFromAsync(buffer, SocketFlags.None, anySender, _stopping.Token);
            await _messages.AddAsync(
                new Received(
                    buffer[..datagram.ReceivedBytes], FormatAddress(datagram.RemoteEndPoint), DateTimeOffset.UtcNow),
                _stopping.Token);
        }
    }

    private async Task AcceptConnectionsAsync()
    {
        while (true)
        {
            var connection = await _socket.AcceptAsync(_stopping.Token);
            if (_connections.Count >= MaxConnections)
            {
                TooMany(_context.Logger, FormatAddress(connection.RemoteEndPoint), MaxConnections);
                _context.ReportDropped(
                    $"TCP from {FormatAddress(connection.RemoteEndPoint)}",
                    $"The connection is closed unread, because {MaxConnections} are open.");
                connection.Dispose();
                continue;
            }

            var reading = ReadConnectionAsync(connection);
            _connections[reading] = connection;
            _ = reading.ContinueWith(done => _connections.TryRemove(done, out _), TaskScheduler.Default);
        }
    }

    private async Task ReadConnectionAsync(Socket connection)
    {
        await Task.Yield();
        var sender = FormatAddress(connection.RemoteEndPoint);
        var pendingBytes = 0L;
        try
        {
            await using var network = new NetworkStream(connection, ownsSocket: true);
            await using var stream = _tls is null ? (Stream)network : await StartTlsAsync(network, _tls);
            var reader = PipeReader.Create(stream);
            var isFirstMessage = true;
            while (true)
            {
                var read = await reader.ReadAsync(_stopping.Token);
                var buffer = read.Buffer;
                while (Framing.TryRead(ref buffer, read.IsCompleted, out var message))
                {
                    // Any web page can make a browser post to this port, and the lines of the body would become
                    // records.
                    if (isFirstMessage && Framing.IsHttpRequestLine(message))
                    {
                        _context.ReportDropped(
                            $"TCP from {sender}", "The connection is closed, because it begins with an HTTP request.");
                        return;
                    }

                    isFirstMessage = false;
                    if (!message.IsEmpty)
                    {
                        await _messages.AddAsync(
                            new Received(message.ToArray(), sender, DateTimeOffset.UtcNow), _stopping.Token);
                    }
                }

                pendingBytes = buffer.Length;
                reader.AdvanceTo(buffer.Start, buffer.End);
                if (read.IsCompleted)
                {
                    return;
                }
            }
        }
        catch (Exception e) when (IsConnectionFailure(e) && !_stopping.IsCancellationRequested)
        {
            Lost(_context.Logger, sender, e.GetBaseException().Message);
            if (pendingBytes > 0)
            {
                _context.ReportDropped(
                    $"TCP from {sender}", $"The connection broke after {pendingBytes} bytes of a message.");
            }
        }
    }

    private async Task<SslStream> StartTlsAsync(Stream network, SslServerAuthenticationOptions options)
    {
        var stream = new SslStream(network);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        timeout.CancelAfter(HandshakeTimeout);
        await stream.AuthenticateAsServerAsync(options, timeout.Token);
        return stream;
    }

    private static bool IsConnectionFailure(Exception error) =>
        error is IOException or SocketException or AuthenticationException or OperationCanceledException;

    private static string FormatAddress(EndPoint? sender)
    {
        if (sender is not IPEndPoint endpoint)
        {
            return "";
        }

        var address = endpoint.Address.IsIPv4MappedToIPv6 ? endpoint.Address.MapToIPv4() : endpoint.Address;
        return address.ToString();
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The connection of {Sender} is refused: there are {Most} already")]
    private static partial void TooMany(ILogger log, string sender, int most);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The connection of {Sender} has ended: {Reason}")]
    private static partial void Lost(ILogger log, string sender, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Dropped datagrams are not counted on this system: {Reason}")]
    private static partial void NoDropCount(ILogger log, string reason);
}
