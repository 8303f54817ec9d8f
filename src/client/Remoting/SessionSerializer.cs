using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Milena.Protocol;

namespace Milena.Remoting;

/// <summary>Serializes session messages as a sequence of Kafka's primitive types.</summary>
/// <remarks>
/// Clients and nodes may have different versions. Extra fields of a later version are skipped. An unknown message
/// becomes an <see cref="UnknownMessage"/>, because an exception here would be logged for each one.
/// </remarks>
public sealed class SessionSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>What an actor system needs in its configuration to talk to a gateway, or to be one.</summary>
    public const string Settings = """
        akka.actor {
          serializers.milena-session = "Milena.Remoting.SessionSerializer, Milena.Remoting"
          serialization-bindings {
            "Milena.Remoting.ISessionMessage, Milena.Remoting" = milena-session
          }
          serialization-identifiers {
            "Milena.Remoting.SessionSerializer, Milena.Remoting" = 53003
          }
        }
        """;

    private const string OpenSessionManifest = "o";
    private const string SessionOpenedManifest = "w";
    private const string SessionEndedManifest = "e";
    private const string BytesTakenManifest = "t";
    private const string PieceManifest = "p";

    /// <inheritdoc/>
    public override int Identifier => 53_003;

    /// <inheritdoc/>
    public override string Manifest(object o) => o switch
    {
        Piece => PieceManifest,
        BytesTaken => BytesTakenManifest,
        OpenSession => OpenSessionManifest,
        SessionOpened => SessionOpenedManifest,
        SessionEnded => SessionEndedManifest,
        _ => throw new ArgumentException($"{o.GetType()} does not travel between a client and a gateway."),
    };

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj)
    {
        if (obj is Piece piece)
        {
            return piece.ToBytes();
        }

        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        switch (obj)
        {
            case OpenSession open:
                writer.WriteInt16(open.MinVersion);
                writer.WriteInt16(open.MaxVersion);
                writer.WriteInt32(open.Window);
                break;
            case SessionOpened opened:
                writer.WriteInt16(opened.Version);
                writer.WriteInt32(opened.Window);
                break;
            case SessionEnded ended:
                writer.WriteString(compact: false, nullable: false, ended.Reason);
                break;
            case BytesTaken taken:
                writer.WriteInt64(taken.Bytes);
                break;
            default:
                throw new ArgumentException($"{obj.GetType()} does not travel between a client and a gateway.");
        }

        return buffer.Written.ToArray();
    }

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest)
    {
        var reader = new ProtocolReader(bytes);
        ISessionMessage? message = manifest switch
        {
            PieceManifest => Piece.TryRead(bytes),
            BytesTakenManifest => new BytesTaken(reader.ReadInt64()),
            OpenSessionManifest => new OpenSession(reader.ReadInt16(), reader.ReadInt16(), reader.ReadInt32()),
            SessionOpenedManifest => new SessionOpened(reader.ReadInt16(), reader.ReadInt32()),
            SessionEndedManifest => new SessionEnded(reader.ReadString(compact: false)),
            _ => new UnknownMessage(manifest),
        };
        if (reader.Failed || message is null)
        {
            throw new SerializationException($"A message '{manifest}' of {bytes.Length} bytes cannot be read.");
        }

        return message;
    }
}
