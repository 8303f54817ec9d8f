using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Milena.Metadata.Controller;
using Milena.Metadata.Quorum;
using Milena.Protocol;

namespace Milena.Host.Membership;

/// <summary>
/// Requests another node's identity. A node sends it before joining a cluster, and while looking for the quorum's
/// leader.
/// </summary>
/// <param name="Asker">The Akka address of the sender.</param>
public sealed record HandshakeRequest(string Asker);

/// <summary>The response to <see cref="HandshakeRequest"/>.</summary>
/// <param name="NodeId"><see cref="NodeIdDecision.NoId"/> while the node waits for its cluster to give it one.</param>
/// <param name="ClusterId">Empty while the node belongs to no cluster.</param>
/// <param name="Quorum">The node's endpoint for the metadata quorum.</param>
/// <param name="IsMember">Whether the node is in an Akka cluster.</param>
/// <param name="KnowsAsker">Whether the sender of the request is a member of that Akka cluster.</param>
/// <param name="LeaderId">The quorum's leader as far as the node knows; -1 if unknown.</param>
/// <param name="FirstVoters">
/// The initial voters of the cluster; empty if the node does not know them or was not one of them.
/// </param>
/// <param name="Join">
/// The node's <c>--join</c> list, and the feature levels that it has chosen; empty if it belongs to a cluster.
/// </param>
/// <param name="WouldVote">Whether the quorum's leader may make the node a voter automatically.</param>
/// <param name="Time">The node's <see cref="ExpiryClock.SteadyTime"/>; null from a node of 0.5.0.</param>
public sealed record HandshakeResponse(
    int NodeId,
    Guid DirectoryId,
    string ClusterId,
    QuorumEndpoint Quorum,
    bool IsMember,
    bool KnowsAsker,
    int LeaderId,
    VoterSet FirstVoters,
    string Join = "",
    bool WouldVote = false,
    DateTimeOffset? Time = null);

/// <summary>Asks a node of a cluster to get a node id from its controller.</summary>
/// <param name="DirectoryId">The id of the sender's metadata directory.</param>
public sealed record NodeIdRequest(Guid DirectoryId);

/// <summary>The response to <see cref="NodeIdRequest"/>.</summary>
/// <param name="NodeId"><see cref="NodeIdDecision.NoId"/> if no controller has given one.</param>
public sealed record NodeIdResponse(int NodeId);

/// <summary>
/// Serializes these messages as a sequence of Kafka's primitive types. Fields that a later version appends are ignored.
/// </summary>
public sealed class NodeMessageSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private const string HandshakeRequestManifest = "nq";
    private const string HandshakeResponseManifest = "na";
    private const string NodeIdRequestManifest = "iq";
    private const string NodeIdResponseManifest = "ia";

    [Flags]
    private enum HandshakeFlags : sbyte
    {
        None = 0,
        IsMember = 1,
        KnowsAsker = 2,
        WouldVote = 4,

        /// <summary>Every supported release sets it.</summary>
        GivesIds = 8,
        HasTime = 16,
    }

    public override int Identifier => 53_002;

    public override string Manifest(object o) => o switch
    {
        HandshakeRequest => HandshakeRequestManifest,
        HandshakeResponse => HandshakeResponseManifest,
        NodeIdRequest => NodeIdRequestManifest,
        NodeIdResponse => NodeIdResponseManifest,
        _ => throw new ArgumentException($"{o.GetType()} is no message between nodes."),
    };

    public override byte[] ToBinary(object obj)
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        switch (obj)
        {
            case HandshakeRequest request:
                writer.WriteString(compact: false, nullable: false, request.Asker);
                break;
            case HandshakeResponse response:
                WriteHandshakeResponse(ref writer, response);
                break;
            case NodeIdRequest request:
                writer.WriteUuid(request.DirectoryId);
                break;
            case NodeIdResponse response:
                writer.WriteInt32(response.NodeId);
                break;
            default:
                throw new ArgumentException($"{obj.GetType()} is no message between nodes.");
        }

        return buffer.Written.ToArray();
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        var reader = new ProtocolReader(bytes);
        object? message = manifest switch
        {
            HandshakeRequestManifest => new HandshakeRequest(reader.ReadString(compact: false)),
            HandshakeResponseManifest => ReadHandshakeResponse(ref reader),
            NodeIdRequestManifest => new NodeIdRequest(reader.ReadUuid()),
            NodeIdResponseManifest => new NodeIdResponse(reader.ReadInt32()),
            _ => throw new SerializationException($"Unknown manifest '{manifest}'."),
        };
        if (reader.Failed || message is null)
        {
            throw new SerializationException($"A message '{manifest}' of {bytes.Length} bytes cannot be read.");
        }

        return message;
    }

    private static void WriteHandshakeResponse(ref ProtocolWriter writer, HandshakeResponse response)
    {
        writer.WriteInt32(response.NodeId);
        // For a node without an id, the format has the directory id after the seed list.
        writer.WriteUuid(response.NodeId == NodeIdDecision.NoId ? Guid.Empty : response.DirectoryId);
        writer.WriteString(compact: false, nullable: false, response.ClusterId);
        writer.WriteString(compact: false, nullable: false, response.Quorum.Host);
        writer.WriteInt32(response.Quorum.Port);
        writer.WriteInt8((sbyte)EncodeFlags(response));
        writer.WriteInt32(response.LeaderId);
        writer.WriteBytes(compact: false, nullable: false, VoterList.Encode(response.FirstVoters));
        writer.WriteString(compact: false, nullable: false, response.Join);
        if (response.NodeId == NodeIdDecision.NoId)
        {
            writer.WriteUuid(response.DirectoryId);
        }

        if (response.Time is { } time)
        {
            writer.WriteInt64(time.ToUnixTimeMilliseconds());
        }
    }

    private static HandshakeFlags EncodeFlags(HandshakeResponse response)
    {
        var flags = HandshakeFlags.GivesIds;
        if (response.IsMember)
        {
            flags |= HandshakeFlags.IsMember;
        }

        if (response.KnowsAsker)
        {
            flags |= HandshakeFlags.KnowsAsker;
        }

        if (response.WouldVote)
        {
            flags |= HandshakeFlags.WouldVote;
        }

        if (response.Time is not null)
        {
            flags |= HandshakeFlags.HasTime;
        }

        return flags;
    }

    private static HandshakeResponse? ReadHandshakeResponse(ref ProtocolReader reader)
    {
        var nodeId = reader.ReadInt32();
        var directoryId = reader.ReadUuid();
        var clusterId = reader.ReadString(compact: false);
        var quorum =
            new QuorumEndpoint(VoterList.EndpointName, reader.ReadString(compact: false), (ushort)reader.ReadInt32());
        var flags = (HandshakeFlags)reader.ReadInt8();
        if (!reader.Failed && !flags.HasFlag(HandshakeFlags.GivesIds))
        {
            throw new SerializationException(UnsupportedPeers.Explain($"Node {nodeId}"));
        }

        var leaderId = reader.ReadInt32();
        var voters = VoterList.TryDecode(reader.ReadBytes(compact: false));
        var join = reader.ReadString(compact: false);
        if (nodeId == NodeIdDecision.NoId)
        {
            directoryId = reader.ReadUuid();
        }

        DateTimeOffset? time = null;
        if (flags.HasFlag(HandshakeFlags.HasTime))
        {
            time = DateTimeOffset.FromUnixTimeMilliseconds(reader.ReadInt64());
        }

        if (voters is null)
        {
            return null;
        }

        return new HandshakeResponse(
            nodeId,
            directoryId,
            clusterId,
            quorum,
            flags.HasFlag(HandshakeFlags.IsMember),
            flags.HasFlag(HandshakeFlags.KnowsAsker),
            leaderId,
            voters,
            join,
            flags.HasFlag(HandshakeFlags.WouldVote),
            time);
    }
}

/// <summary>A set of voters as bytes: a VotersRecord, as the metadata log holds it.</summary>
internal static class VoterList
{
    /// <summary>The name of the quorum's endpoints. Only tools read it.</summary>
    public const string EndpointName = "CONTROLLER";

    public static byte[] Encode(VoterSet voters)
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        voters.ToRecord().Write(ref writer, VotersRecord.HighestVersion);
        return buffer.Written.ToArray();
    }

    public static VoterSet? TryDecode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ProtocolReader(bytes);
        return VotersRecord.TryRead(ref reader, VotersRecord.HighestVersion, out var record)
            ? VoterSet.FromRecord(record)
            : null;
    }
}
