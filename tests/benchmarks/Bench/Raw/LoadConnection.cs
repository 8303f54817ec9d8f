using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Milena.Bench.Raw;

/// <summary>One connection of a <see cref="RawLoad"/>. Once it is connected, it never blocks.</summary>
internal sealed class LoadConnection : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
    {
        NoDelay = true,
    };
    private readonly Queue<long> _dueTimestamps = new();
    private readonly Poller _poller;
    private readonly IChannel _channel;
    private readonly FrameReader _responses;
    private int _unsentRequests;
    private int _framePosition;

    public LoadConnection(RepeatedRequest request, Poller poller)
    {
        Request = request;
        Descriptor = (int)_socket.Handle;
        _poller = poller;
        _channel = request.Target.TlsPort is null ? new PlainChannel(Descriptor) : new TlsChannel(_socket);
        _responses = new FrameReader(_channel, initialBytes: 4096);
    }

    public RepeatedRequest Request { get; }

    public int Descriptor { get; }

    public int InFlight => _dueTimestamps.Count;

    /// <summary>Whether requests wait for space in the socket's buffer.</summary>
    public bool IsBlocked { get; private set; }

    public void Connect()
    {
        _socket.Connect(IPAddress.Loopback, Request.Target.TlsPort ?? Request.Target.Port);
        (_channel as TlsChannel)?.CompleteHandshake();
        _poller.WatchReads(Descriptor);
    }

    /// <param name="dueTimestamp">The scheduled send time, from which the latency is measured.</param>
    public void SendRequest(long dueTimestamp)
    {
        _dueTimestamps.Enqueue(dueTimestamp);
        _unsentRequests++;
        FlushRequests();
    }

    public void FlushRequests()
    {
        var frame = Request.Frame;
        while (_unsentRequests > 0)
        {
            var sent = _channel.Send(frame.AsSpan(_framePosition));
            if (sent == 0)
            {
                break;
            }

            _framePosition += sent;
            if (_framePosition == frame.Length)
            {
                _framePosition = 0;
                _unsentRequests--;
            }
        }

        var isBlocked = _unsentRequests > 0;
        if (isBlocked != IsBlocked)
        {
            IsBlocked = isBlocked;
            _poller.WatchWrites(Descriptor, isBlocked);
        }
    }

    /// <returns>The bytes that count as throughput.</returns>
    public long ReadResponses(LatencyHistogram latencies)
    {
        long bytes = 0;
        do
        {
            bytes += ReceiveResponses(latencies);
        }
        while (_channel.HasBufferedBytes);

        return bytes;
    }

    public void Dispose()
    {
        (_channel as IDisposable)?.Dispose();
        _socket.Dispose();
    }

    private long ReceiveResponses(LatencyHistogram latencies)
    {
        if (!_responses.TryReceive())
        {
            throw new IOException("The broker closed a connection.");
        }

        long bytes = 0;
        while (_responses.TryTakeFrame(out var response))
        {
            bytes += Request.ReadResponse(response.Span);
            latencies.Record(_dueTimestamps.Dequeue(), Stopwatch.GetTimestamp());
        }

        return bytes;
    }
}
