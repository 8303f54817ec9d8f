using Akka.Actor;
using Google.Protobuf;

namespace Milena.Remoting.Server;

/// <summary>What a frame from a secured client asks for.</summary>
internal closed record ClientFrame
{
    public sealed record Associate : ClientFrame;

    public sealed record Heartbeat : ClientFrame;

    public sealed record Disassociate : ClientFrame;

    /// <summary>A message of another serializer than the sessions'. Its bytes are never deserialized.</summary>
    public sealed record Foreign : ClientFrame;

    /// <param name="Sender">The path of the client's actor.</param>
    /// <param name="Recipient">For a selection, the root path under which the client knows this node.</param>
    public sealed record Session(string Sender, string Recipient, ISessionMessage Message) : ClientFrame;
}

/// <summary>Reads and writes the part of Akka's remoting protocol that a client's sessions need.</summary>
/// <remarks>
/// The messages are Protobuf, with these field numbers. Akka's own types for them are internal.
/// <code>
/// frame      1 container, 2 control
/// control    1 command, 2 handshake
/// handshake  1 address, 2 uid (fixed64)
/// address    1 system, 2 host, 3 port, 4 protocol
/// container  2 envelope
/// envelope   1 recipient, 2 payload, 4 sender, 5 sequence number (fixed64)
/// recipient, sender: 1 path
/// payload    1 bytes, 2 serializer, 3 manifest
/// selection  1 payload
/// </code>
/// </remarks>
internal sealed class AkkaFrames(SessionSerializer serializer)
{
    private const int AssociateCommand = 1;
    private const int HeartbeatCommand = 3;

    /// <summary>The serializer that wraps a message to an actor selection.</summary>
    private const int SelectionSerializer = 6;

    /// <summary>Only system messages, which need an acknowledgement, have a sequence number.</summary>
    private const ulong NoSequenceNumber = ulong.MaxValue;

    public static ReadOnlyMemory<byte> Heartbeat { get; } =
        new ProtobufWriter().Add(2, new ProtobufWriter().Add(1, HeartbeatCommand)).ToBytes();

    public static ReadOnlyMemory<byte> EncodeAssociate(Address node, int uid)
    {
        var address = new ProtobufWriter()
            .Add(1, node.System)
            .Add(2, node.Host!)
            .Add(3, node.Port!.Value)
            .Add(4, node.Protocol);
        var handshake = new ProtobufWriter().Add(1, address).AddFixed(2, (ulong)uid);
        var control = new ProtobufWriter().Add(1, AssociateCommand).Add(2, handshake);
        return new ProtobufWriter().Add(2, control).ToBytes();
    }

    public ReadOnlyMemory<byte> EncodeMessage(string sender, string recipient, ISessionMessage message)
    {
        var payload = new ProtobufWriter()
            .Add(1, serializer.ToBinary(message))
            .Add(2, serializer.Identifier)
            .Add(3, serializer.Manifest(message));
        var envelope = new ProtobufWriter()
            .Add(1, new ProtobufWriter().Add(1, recipient))
            .Add(2, payload)
            .Add(4, new ProtobufWriter().Add(1, sender))
            .AddFixed(5, NoSequenceNumber);
        var container = new ProtobufWriter().Add(2, envelope);
        return new ProtobufWriter().Add(1, container).ToBytes();
    }

    /// <exception cref="InvalidProtocolBufferException">The frame is malformed.</exception>
    /// <exception cref="System.Runtime.Serialization.SerializationException">Its message is malformed.</exception>
    public ClientFrame Decode(byte[] bytes)
    {
        var frame = new ProtobufFields(UnsafeByteOperations.UnsafeWrap(bytes));
        if (frame.GetBytes(1).IsEmpty)
        {
            return DecodeControl(frame.GetMessage(2));
        }

        var envelope = frame.GetMessage(1).GetMessage(2);
        var payload = envelope.GetMessage(2);
        if (payload.GetNumber(2) == SelectionSerializer)
        {
            var selection = payload.GetMessage(1);
            payload = selection.GetMessage(1);
        }

        if (payload.GetNumber(2) != serializer.Identifier)
        {
            return new ClientFrame.Foreign();
        }

        var message = (ISessionMessage)serializer.FromBinary(payload.GetBytes(1).ToByteArray(), payload.GetText(3));
        return new ClientFrame.Session(envelope.GetMessage(4).GetText(1), envelope.GetMessage(1).GetText(1), message);
    }

    private static ClientFrame DecodeControl(ProtobufFields control) => control.GetNumber(1) switch
    {
        AssociateCommand => new ClientFrame.Associate(),
        HeartbeatCommand => new ClientFrame.Heartbeat(),
        _ => new ClientFrame.Disassociate(),
    };
}
