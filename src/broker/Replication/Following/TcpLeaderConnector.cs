using System.Buffers;
using System.Buffers.Binary;
using System.Net.Sockets;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Replication;

/// <summary>Connections over TCP, in Kafka's protocol.</summary>
/// <param name="security">
/// How this broker authenticates to other brokers; null on a listener without TLS and SASL.
/// </param>
/// <param name="timeouts">Null for the default timeouts.</param>
public sealed class TcpLeaderConnector(int brokerId, ClientSecurity? security = null, FailureTimeouts? timeouts = null)
    : ILeaderConnector
{
    public async Task<ILeaderConnection> ConnectAsync(
        int leader, BrokerEndPoint endPoint, TimeSpan timeout, CancellationToken cancellation)
    {
        var connection = new TcpLeaderConnection($"broker-{brokerId}-fetcher", security);
        try
        {
            await connection.OpenAsync(endPoint, timeout, timeouts ?? FailureTimeouts.Default, cancellation)
                .ConfigureAwait(false);
            return connection;
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private sealed class TcpLeaderConnection : ILeaderConnection
    {
        /// <summary>The version that both sides support before they have exchanged their supported versions.</summary>
        private const short ApiVersionsVersion = 3;

        private readonly string _clientId;
        private readonly ClientSecurity? _security;
        private readonly Socket _socket = SocketOptions.CreateWithoutDelay();

        // To callers, a TimeoutException means that the broker is running. So it is thrown only after the connection
        // was accepted: a machine that never accepts it may be off.
        private bool _hasConnected;

        // Null without TLS and SASL; bytes then go straight to the socket.
        private Stream? _secureStream;
        private long? _reauthenticateAt;
        private BrokerVersions? _versions;
        private readonly Timer _timeoutTimer;

        // The response frame with its length prefix, as on the wire.
        private byte[] _responseBuffer = new byte[64 * 1024];

        // The part of that buffer that belongs to later responses.
        private Memory<byte> _readAhead;
        private readonly Lock _gate = new();
        private int _correlationId;
        private volatile bool _hasTimedOut;
        private Task _lastSend = Task.CompletedTask;
        private bool _canInterruptFetch;

        public TcpLeaderConnection(string clientId, ClientSecurity? security)
        {
            _clientId = clientId;
            _security = security;
            _timeoutTimer = new Timer(
                static connection => ((TcpLeaderConnection)connection!).CloseOnTimeout(),
                this,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan);
        }

        public bool IsClosed => BrokerSockets.IsClosed(_socket);

        public async Task OpenAsync(
            BrokerEndPoint endPoint, TimeSpan timeout, FailureTimeouts timeouts, CancellationToken cancellation)
        {
            await RunWithTimeoutAsync(timeout, cancellation, async () =>
            {
                await BrokerSockets.ConnectAsync(_socket, endPoint.Host, endPoint.Port, timeouts, cancellation)
                    .ConfigureAwait(false);
                _hasConnected = true;
                if (_security is not null)
                {
                    var stream = new NetworkStream(_socket);
                    _secureStream = await _security.SecureAsync(stream, endPoint.Host, cancellation)
                        .ConfigureAwait(false);
                }
            }).ConfigureAwait(false);
            var request = new ApiVersionsRequest
            {
                ClientSoftwareName = "milena",
                ClientSoftwareVersion = typeof(TcpLeaderConnector).Assembly.GetName().Version!.ToString(3)
            };
            var response = await RequestAsync<ApiVersionsResponse>(ApiKey.ApiVersions, request, timeout, cancellation)
                .ConfigureAwait(false);
            if (response.ErrorCode != ErrorCode.None)
            {
                throw new InvalidDataException($"The leader returned {response.ErrorCode} for ApiVersions.");
            }

            _versions = new BrokerVersions(response.ApiKeys);
            await AuthenticateAsync(timeout, cancellation).ConfigureAwait(false);
        }

        public short VersionOf(ApiKey key)
        {
            if (_versions is null)
            {
                return ApiVersionsVersion;
            }

            if (!_versions.TryFind(key, out var version))
            {
                throw new InvalidDataException($"The leader and this broker have no version of {key} in common.");
            }

            return version;
        }

        public async Task<TResponse> RequestAsync<TResponse>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where TResponse : IResponseMessage
        {
            await ReauthenticateIfDueAsync(timeout, cancellation).ConfigureAwait(false);
            var version = VersionOf(key);
            var correlationId = ++_correlationId;
            var length = 0;
            await RunWithTimeoutAsync(timeout, cancellation, async () =>
            {
                await EnqueueSendAsync(key, version, correlationId, request, mayWake: key == ApiKey.Fetch)
                    .ConfigureAwait(false);
                length = await ReceiveFrameAsync(isLast: true).ConfigureAwait(false);
            }).ConfigureAwait(false);
            return Frames.Decode<TResponse>(key, version, correlationId, _responseBuffer.AsMemory(sizeof(int), length));
        }

        public async Task<List<TResponse>> RequestAllAsync<TResponse>(
            ApiKey key, IReadOnlyList<IRequestMessage> requests, TimeSpan timeout, CancellationToken cancellation)
            where TResponse : IResponseMessage
        {
            await ReauthenticateIfDueAsync(timeout, cancellation).ConfigureAwait(false);
            var version = VersionOf(key);
            var firstId = _correlationId + 1;
            var frames = new ArrayBufferWriter<byte>();
            foreach (var request in requests)
            {
                _correlationId++;
                using var frame = Frames.Encode(key, version, _correlationId, _clientId, request);
                frames.Write(frame.Written.Span);
            }

            lock (_gate)
            {
                _canInterruptFetch = false;
            }

            var responses = new List<TResponse>(requests.Count);
            await RunWithTimeoutAsync(timeout, cancellation, async () =>
            {
                await _lastSend.ConfigureAwait(false);
                await WriteBytesAsync(frames.WrittenMemory).ConfigureAwait(false);
                for (var index = 0; index < requests.Count; index++)
                {
                    var length = await ReceiveFrameAsync(isLast: index == requests.Count - 1).ConfigureAwait(false);
                    responses.Add(
                        Frames.Decode<TResponse>(
                            key, version, firstId + index, _responseBuffer.AsSpan(sizeof(int), length).ToArray()));
                }
            }).ConfigureAwait(false);
            return responses;
        }

        /// <remarks>
        /// Any later request on this connection ends the fetch that waits at the leader. An empty produce request with
        /// acks=0 is used, because it is the only request without a response. Leaders of earlier builds accept it and
        /// keep waiting. If the connection is lost, the running fetch reports the error.
        /// </remarks>
        public void WakeUp()
        {
            lock (_gate)
            {
                if (_canInterruptFetch && _versions is not null && _versions.TryFind(ApiKey.Produce, out var version))
                {
                    _ = EnqueueSendAsync(
                        ApiKey.Produce, version, correlationId: 0, new ProduceRequest { Acks = 0 }, mayWake: false);
                }
            }
        }

        public ValueTask DisposeAsync()
        {
            _timeoutTimer.Dispose();
            _secureStream?.Dispose();
            _socket.Dispose();
            return ValueTask.CompletedTask;
        }

        private Task ReauthenticateIfDueAsync(TimeSpan timeout, CancellationToken cancellation)
        {
            if (_reauthenticateAt is { } dueAt && Environment.TickCount64 >= dueAt)
            {
                return AuthenticateAsync(timeout, cancellation);
            }

            return Task.CompletedTask;
        }

        private async Task AuthenticateAsync(TimeSpan timeout, CancellationToken cancellation)
        {
            _reauthenticateAt = null;
            if (_security is not { LogsIn: true })
            {
                return;
            }

            var sessionLifetime = await _security
                .LogInAsync(
                    (key, request) => RequestAsync<IResponseMessage>(key, request, timeout, cancellation), cancellation)
                .ConfigureAwait(false);
            if (sessionLifetime is { } lifetime)
            {
                _reauthenticateAt = Environment.TickCount64 + (long)lifetime.TotalMilliseconds;
            }
        }

        /// <summary>
        /// Ends a step that times out or is cancelled by closing the socket, which cannot be used afterwards anyway.
        /// Setting and stopping one timer costs far less than a cancellation token for each read and write.
        /// </summary>
        private async ValueTask RunWithTimeoutAsync(TimeSpan timeout, CancellationToken cancellation, Func<Task> step)
        {
            cancellation.ThrowIfCancellationRequested();
            using var registration = cancellation.UnsafeRegister(
                static connection => ((TcpLeaderConnection)connection!)._socket.Dispose(), this);
            _timeoutTimer.Change(timeout, Timeout.InfiniteTimeSpan);
            try
            {
                await step().ConfigureAwait(false);
            }
            catch (Exception e) when (IsSocketFailure(e, cancellation))
            {
                cancellation.ThrowIfCancellationRequested();
                if (_hasTimedOut && _hasConnected)
                {
                    throw new TimeoutException("The leader did not respond in time.");
                }

                throw new IOException(e.Message, e);
            }
            finally
            {
                _timeoutTimer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }
        }

        private bool IsSocketFailure(Exception error, CancellationToken cancellation) => error switch
        {
            SocketException or ObjectDisposedException => true,
            IOException => _hasTimedOut || cancellation.IsCancellationRequested,
            _ => false,
        };

        private void CloseOnTimeout()
        {
            _hasTimedOut = true;
            _socket.Dispose();
        }

        private Task EnqueueSendAsync(
            ApiKey key, short version, int correlationId, IRequestMessage request, bool mayWake)
        {
            lock (_gate)
            {
                _canInterruptFetch = mayWake;
                _lastSend = SendAfterPreviousAsync(_lastSend, key, version, correlationId, request);
                return _lastSend;
            }
        }

        private async Task SendAfterPreviousAsync(
            Task previousSend, ApiKey key, short version, int correlationId, IRequestMessage request)
        {
            await previousSend.ConfigureAwait(false);
            using var frame = Frames.Encode(key, version, correlationId, _clientId, request);
            await WriteBytesAsync(frame.Written).ConfigureAwait(false);
        }

        private async ValueTask WriteBytesAsync(ReadOnlyMemory<byte> bytes)
        {
            if (_secureStream is not null)
            {
                await _secureStream.WriteAsync(bytes).ConfigureAwait(false);
                return;
            }

            var sent = 0;
            while (sent < bytes.Length)
            {
                sent += await _socket.SendAsync(bytes[sent..], SocketFlags.None).ConfigureAwait(false);
            }
        }

        /// <returns>The length of the response, which follows the length prefix in the buffer.</returns>
        private async Task<int> ReceiveFrameAsync(bool isLast)
        {
            var bytesRead = _readAhead.Length;
            _readAhead.CopyTo(_responseBuffer);
            var frameSize = GetKnownFrameSize(bytesRead);
            while (bytesRead < frameSize)
            {
                // Grow the buffer with the bytes received, not with the announced length, because the peer at that
                // address cannot be trusted.
                if (bytesRead == _responseBuffer.Length)
                {
                    Array.Resize(ref _responseBuffer, (int)Math.Min(frameSize, 2L * _responseBuffer.Length));
                }

                var received = await ReadBytesAsync(_responseBuffer.AsMemory(bytesRead)).ConfigureAwait(false);
                if (received == 0)
                {
                    throw new IOException("The leader closed the connection.");
                }

                bytesRead += received;
                frameSize = GetKnownFrameSize(bytesRead);
            }

            if (isLast && bytesRead > frameSize)
            {
                throw new InvalidDataException("The leader sent more bytes than its response has.");
            }

            _readAhead = _responseBuffer.AsMemory(frameSize..bytesRead);
            return frameSize - sizeof(int);
        }

        private ValueTask<int> ReadBytesAsync(Memory<byte> destination)
        {
            if (_secureStream is not null)
            {
                return _secureStream.ReadAsync(destination);
            }

            return _socket.ReceiveAsync(destination, SocketFlags.None);
        }

        /// <summary>
        /// The frame's size including its length prefix; only the prefix's size until the prefix is read.
        /// </summary>
        private int GetKnownFrameSize(int bytesRead)
        {
            if (bytesRead < sizeof(int))
            {
                return sizeof(int);
            }

            var length = BinaryPrimitives.ReadInt32BigEndian(_responseBuffer);
            if (length is < 0 or > Frames.MaxBytes)
            {
                throw new InvalidDataException($"The leader announces a response of {length} bytes.");
            }

            return sizeof(int) + length;
        }
    }
}
