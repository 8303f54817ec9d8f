using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace Milena.Remoting;

/// <summary>One connection of a <see cref="StreamTransport"/>, as Akka sees it.</summary>
/// <param name="isOutgoing">Whether this side has opened the connection, and so begins Akka's handshake.</param>
internal sealed class StreamAssociation(Address local, Address remote, FrameStream frames, bool isOutgoing)
    : AssociationHandle(local, remote)
{
    /// <summary>Akka never takes up a connection that was opened just after its own timeout.</summary>
    private static readonly TimeSpan ListenerTimeout = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RepeatInterval = TimeSpan.FromMilliseconds(200);

    private volatile ByteString? _handshake;

    public override bool Write(ByteString payload)
    {
        _handshake ??= payload;
        return frames.TryWrite(payload.Memory);
    }

    [Obsolete("Akka calls it through the overload that takes a reason.")]
    public override void Disassociate() => _ = frames.CloseAsync();

    /// <summary>Passes incoming frames to Akka until the connection ends, and then closes it.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        IHandleEventListener? listener = null;
        try
        {
            // Yield, because Akka names its listener from within an actor.
            listener = await ReadHandlerSource.Task.WaitAsync(ListenerTimeout, stopping)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            var frame = await ReadFirstFrameAsync(stopping).ConfigureAwait(false);
            while (true)
            {
                listener.Notify(new InboundPayload(UnsafeByteOperations.UnsafeWrap(frame)));
                frame = await frames.ReadAsync(stopping).ConfigureAwait(false);
            }
        }
        finally
        {
            listener?.Notify(new Disassociated(DisassociateInfo.Unknown));
            await frames.CloseAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Repeats Akka's handshake until the peer responds. A peer ignores the repetitions.</summary>
    /// <remarks>
    /// Akka's own transport, which nodes of 0.4.0 and earlier have, can miss a frame that closely follows the TLS
    /// handshake.
    /// </remarks>
    private async Task<byte[]> ReadFirstFrameAsync(CancellationToken stopping)
    {
        var reading = frames.ReadAsync(stopping);
        while (isOutgoing && !reading.IsCompleted)
        {
            await Task.WhenAny(reading, Task.Delay(RepeatInterval, CancellationToken.None)).ConfigureAwait(false);
            if (!reading.IsCompleted && _handshake is { } handshake)
            {
                frames.TryWrite(handshake.Memory);
            }
        }

        return await reading.ConfigureAwait(false);
    }
}
