using System.Collections.Concurrent;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Milena.Platform;

namespace Milena.Remoting;

/// <summary>Opens, accepts and closes the connections of Akka remoting on .NET's sockets.</summary>
/// <remarks>Its subclasses replace Akka's own transport, whose frames and settings they keep.</remarks>
internal abstract class StreamTransport : Transport
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(20);

    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<Task, bool> _loops = new();
    private readonly TimeSpan _connectTimeout;
    private readonly int _maxFrameBytes;
    private readonly ILoggingAdapter _log;

    /// <param name="config">The section <c>akka.remote.dot-netty.tcp</c>.</param>
    protected StreamTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        _connectTimeout = config.GetTimeSpan("connection-timeout");
        _maxFrameBytes = (int)config.GetByteSize("maximum-frame-size")!.Value;
        _log = Logging.GetLogger(system, GetType());
    }

    public sealed override long MaximumPayloadBytes => _maxFrameBytes;

    protected abstract Address LocalAddress { get; }

    /// <summary>What error messages call a connection.</summary>
    protected abstract string ConnectionKind { get; }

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
            await ConnectSocketAsync(socket, host, remoteAddress.Port!.Value, deadline.Token).ConfigureAwait(false);
            socket.TryEnableKeepAlive();
            var plain = new NetworkStream(socket, ownsSocket: true);
            var stream = await PrepareOutgoingAsync(plain, host, deadline.Token).ConfigureAwait(false);
            return StartAssociation(stream, remoteAddress);
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            socket.Dispose();
            var reason = e is OperationCanceledException
                ? $"no {ConnectionKind} connection was set up within {_connectTimeout.TotalSeconds} s"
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

    protected virtual ValueTask ConnectSocketAsync(
        Socket socket, string host, int port, CancellationToken cancellation) =>
        socket.ConnectAsync(host, port, cancellation);

    /// <returns>The stream that carries the frames.</returns>
    /// <exception cref="IOException">A handshake has failed. The message says why.</exception>
    protected abstract Task<Stream> PrepareOutgoingAsync(Stream plain, string host, CancellationToken cancellation);

    protected AssociationHandle StartAssociation(Stream stream, Address remote)
    {
        var frames = new FrameStream(stream, _maxFrameBytes);
        var association = new StreamAssociation(LocalAddress, remote, frames);
        StartLoop(() => association.RunAsync(Stopping));
        return association;
    }

    /// <summary>Accepts connections until the shutdown, and then closes the sockets.</summary>
    /// <param name="serve">Owns an accepted socket. It must end with <see cref="Stopping"/>.</param>
    /// <returns>Where Akka names its listener. No connection is accepted before that.</returns>
    protected TaskCompletionSource<IAssociationEventListener> StartAccepting(
        ListeningSockets sockets, Func<Socket, IAssociationEventListener, Task> serve)
    {
        var akka = new TaskCompletionSource<IAssociationEventListener>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        StartLoop(() => AcceptConnectionsAsync(sockets, akka.Task, serve));
        return akka;
    }

    private async Task AcceptConnectionsAsync(
        ListeningSockets sockets,
        Task<IAssociationEventListener> listener,
        Func<Socket, IAssociationEventListener, Task> serve)
    {
        using (sockets)
        {
            var akka = await listener.WaitAsync(Stopping).ConfigureAwait(false);
            while (true)
            {
                try
                {
                    await DescriptorReserve.RestoreAsync(DescriptorReserve.Minimum, Stopping).ConfigureAwait(false);
                    var socket = await sockets.AcceptAsync(Stopping).ConfigureAwait(false);
                    StartLoop(() => serve(socket, akka));
                }
                catch (SocketException)
                {
                    // The peer gave up before it was accepted, or file descriptors ran out. Both pass.
                    await Task.Delay(PauseAfterFailure, Stopping).ConfigureAwait(false);
                }
            }
        }
    }

    /// <summary>Runs work on one socket. It must end with <see cref="Stopping"/>, because the shutdown waits.</summary>
    private void StartLoop(Func<Task> work)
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
