using System.Buffers.Binary;
using System.Net.Sockets;
using Milena.Protocol;

namespace Milena.Bench.Raw;

/// <summary>
/// A connection to the <see cref="FloorServer"/>. The client repeats one <see cref="RepeatedRequest"/>, so only the
/// first request is parsed.
/// </summary>
internal sealed class FloorConnection : IDisposable
{
    // The size of the fields before a request's topics.
    // Produce: null transactional id, acks, timeout.
    // Fetch: replica id, max wait, min bytes, max bytes, isolation level.
    private const int ProduceOptionBytes = (2 * sizeof(short)) + sizeof(int);
    private const int FetchOptionBytes = (4 * sizeof(int)) + sizeof(byte);

    // The base offset, append time, log start offset and throttle time, which stay 0.
    private const int ProduceResultBytes = (3 * sizeof(long)) + sizeof(int);

    private readonly Socket _socket;
    private readonly Func<string, int, FloorLog> _openLog;
    private readonly FrameReader _requests;
    private FloorLog? _log;
    private byte[] _response = [];
    private bool _isFetch;
    private int _batchAt;
    private int _unacknowledged;

    public FloorConnection(Socket socket, Func<string, int, FloorLog> openLog)
    {
        socket.NoDelay = true;
        Descriptor = (int)socket.Handle;
        _socket = socket;
        _openLog = openLog;
        _requests = new FrameReader(new PlainChannel(Descriptor), initialBytes: 64 << 10);
    }

    public int Descriptor { get; }

    /// <returns>False if the client has closed the connection.</returns>
    public bool TryServeRequests()
    {
        if (!_requests.TryReceive())
        {
            return false;
        }

        while (_requests.TryTakeFrame(out var request))
        {
            _log ??= ParseFirstRequest(request);
            if (_isFetch)
            {
                ServeFetch(_log, request.Span);
            }
            else
            {
                _log.AppendBatch(request.Span[_batchAt..]);
                _unacknowledged++;
            }
        }

        return true;
    }

    public void AcknowledgeAppends()
    {
        for (; _unacknowledged > 0; _unacknowledged--)
        {
            SendResponse(moreFollows: _unacknowledged > 1);
        }
    }

    public void Dispose() => _socket.Dispose();

    private FloorLog ParseFirstRequest(ReadOnlyMemory<byte> request)
    {
        var reader = new ProtocolReader(request);
        var key = (ApiKey)reader.ReadInt16();
        _isFetch = key == ApiKey.Fetch;
        reader.ReadInt16(); // version
        var correlationId = reader.ReadInt32();
        reader.ReadString(compact: false); // client id

        var addressAt = reader.Position + (_isFetch ? FetchOptionBytes : ProduceOptionBytes);
        reader.SkipTo(addressAt);
        reader.ReadInt32(); // number of topics
        var topic = reader.ReadString(compact: false);
        reader.ReadInt32(); // number of partitions
        var partition = reader.ReadInt32();

        _batchAt = reader.Position + sizeof(int);
        _response = BuildResponse(key, correlationId, request.Span[addressAt..reader.Position]);
        return _openLog(topic, partition);
    }

    /// <param name="address">The topic and partition, which a response encodes as the request does.</param>
    private static byte[] BuildResponse(ApiKey key, int correlationId, ReadOnlySpan<byte> address)
    {
        var header = new byte[sizeof(int) + RepeatedRequest.CountResponseHeaderBytes(key)];
        var noError = new byte[sizeof(short)];
        var result = new byte[key == ApiKey.Fetch ? RepeatedFetch.RecordsAt : ProduceResultBytes];
        byte[] response = [.. header, .. address, .. noError, .. result];
        BinaryPrimitives.WriteInt32BigEndian(response, response.Length - sizeof(int));
        BinaryPrimitives.WriteInt32BigEndian(response.AsSpan(sizeof(int)), correlationId);
        return response;
    }

    private void ServeFetch(FloorLog log, ReadOnlySpan<byte> request)
    {
        var offset = BinaryPrimitives.ReadInt64BigEndian(request[^RepeatedFetch.OffsetFromEnd..]);
        var maxBytes = BinaryPrimitives.ReadInt32BigEndian(request[^sizeof(int)..]);
        var position = log.FindPosition(offset);
        var length = (int)Math.Min(log.Bytes - position, maxBytes);

        BinaryPrimitives.WriteInt32BigEndian(_response, _response.Length - sizeof(int) + length);
        BinaryPrimitives.WriteInt64BigEndian(_response.AsSpan(^RepeatedFetch.RecordsAt), log.EndOffset);
        BinaryPrimitives.WriteInt32BigEndian(_response.AsSpan(^sizeof(int)), length);
        SendResponse(moreFollows: length > 0);
        log.SendBytes(Descriptor, position, length);
    }

    private void SendResponse(bool moreFollows)
    {
        var flags = moreFollows ? Libc.MoreFollows : 0;
        var sent = 0;
        while (sent < _response.Length)
        {
            sent += Libc.CheckResult(Libc.Send(Descriptor, in _response[sent], _response.Length - sent, flags), "send");
        }
    }
}
