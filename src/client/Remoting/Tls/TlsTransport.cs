using System.Collections.Concurrent;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Milena.Platform;

namespace Milena.Remoting;

/// <summary>What the TLS transports of nodes and clients share: opening and closing connections.</summary>
/// <remarks>
/// They replace Akka's own transport, whose frames and settings they keep. That one reads its certificate only once,
/// and ends the actor system when an outgoing handshake fails.
/// </remarks>
internal abstract class TlsTransport : Transport
{
    /// <summary>The protocol in the addresses of actors.</summary>
    public const string Protocol = "akka." + Scheme;

    protected const string Scheme = "ssl.tcp";

    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<Task, bool> _loops = new();
    private readonly TimeSpan _connectTimeout;
    private readonly int _maxFrameBytes;
    private readonly ILoggingAdapter _log;

    /// <param name="config">The section <c>akka.remote.dot-netty.tcp</c>.</param>
    protected TlsTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        _connectTimeout = config.GetTimeSpan("connection-timeout");
        _maxFrameBytes = (int)config.GetByteSize("maximum-frame-size")!.Value;
        _log = Logging.GetLogger(system, GetType());
    }

    public sealed override string SchemeIdentifier => Scheme;

    public sealed override long MaximumPayloadBytes => _maxFrameBytes;

    protected abstract Address LocalAddress { get; }

    protected CancellationToken Stopping => _stopping.Token;

    public sealed override bool IsResponsibleFor(Address remote) => true;

    public sealed override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        var host = remoteAddress.Host!.Trim('[', ']');
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(Stopping);
        deadline.CancelAfter(_connectTimeout);
        var socket = SocketOptions.CreateWithoutDelay();
        try
        {
            await socket.ConnectAsync(host, remoteAddress.Port!.Value, deadline.Token).ConfigureAwait(false);
            socket.TryEnableKeepAlive();
            var plain = new NetworkStream(socket, ownsSocket: true);
            var secured = await SecureOutgoingAsync(plain, host, deadline.Token).ConfigureAwait(false);
            return StartAssociation(secured, remoteAddress, isOutgoing: true);
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            socket.Dispose();
            var reason = e is OperationCanceledException
                ? $"no TLS connection was set up within {_connectTimeout.TotalSeconds} s"
                : e.Message;
            throw new InvalidAssociationException(reason);
        }
    }

    public sealed override async Task<bool> Shutdown()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_loops.Keys).ConfigureAwait(false);
        return true;
    }

    /// <exception cref="IOException">The handshake has failed. The message says why.</exception>
    protected abstract Task<Stream> SecureOutgoingAsync(Stream plain, string host, CancellationToken cancellation);

    protected AssociationHandle StartAssociation(Stream secured, Address remote, bool isOutgoing)
    {
        var frames = new FrameStream(secured, _maxFrameBytes);
        var association = new StreamAssociation(LocalAddress, remote, frames, isOutgoing);
        StartLoop(() => association.RunAsync(Stopping));
        return association;
    }

    /// <summary>Runs work on one socket. It must end with <see cref="Stopping"/>, because the shutdown waits.</summary>
    protected void StartLoop(Func<Task> work)
    {
        var loop = SupervisedLoop.Ends(LogLoopEnd).Start(work, Stopping);
        _loops[loop] = true;
        _ = loop.ContinueWith(ended => _loops.TryRemove(ended, out _), TaskScheduler.Default);
    }

    private void LogLoopEnd(Exception error)
    {
        var isConnectionLost = error is IOException or SocketException or ObjectDisposedException
            or OperationCanceledException or TimeoutException;
        if (isConnectionLost)
        {
            _log.Debug("A connection has ended: {0}", error.Message);
        }
        else
        {
            _log.Error(error, "A connection has failed");
        }
    }
}
