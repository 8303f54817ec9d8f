using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace Milena.Remoting;

/// <summary>One connection of a <see cref="StreamTransport"/>, as Akka sees it.</summary>
internal sealed class StreamAssociation(Address local, Address remote, FrameStream frames)
    : AssociationHandle(local, remote)
{
    /// <summary>Akka never takes up a connection that was opened just after its own timeout.</summary>
    private static readonly TimeSpan ListenerTimeout = TimeSpan.FromMinutes(1);

    public override bool Write(ByteString payload) => frames.TryWrite(payload.Memory);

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
            while (true)
            {
                var frame = await frames.ReadAsync(stopping).ConfigureAwait(false);
                listener.Notify(new InboundPayload(UnsafeByteOperations.UnsafeWrap(frame)));
            }
        }
        finally
        {
            listener?.Notify(new Disassociated(DisassociateInfo.Unknown));
            await frames.CloseAsync().ConfigureAwait(false);
        }
    }
}
