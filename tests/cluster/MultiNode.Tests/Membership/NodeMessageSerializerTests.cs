using System.Runtime.Serialization;
using Akka.Actor;
using Akka.TestKit.Xunit2;
using Milena.Host.Membership;
using Milena.Metadata.Quorum;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

public sealed class NodeMessageSerializerTests() : TestKit(QuietSystem.LongTimeouts)
{
    private static readonly Guid Directory = new("01020304-0506-0708-090a-0b0c0d0e0f10");

    private static readonly QuorumEndpoint Quorum = new("CONTROLLER", "h", 4054);

    [Fact]
    public void The_wire_format_is_stable()
    {
        AssertBytes("nq", "000161", new HandshakeRequest("a"));
        var alone = VoterSet.Of(new Voter(new ReplicaKey(7, Directory), [Quorum]));
        AssertBytes(
            "na",
            "000000070102030405060708090A0B0C0D0E0F1000016300016800000FD60BFFFFFFFF0000002F0000020000000701"
                + "02030405060708090A0B0C0D0E0F10020B434F4E54524F4C4C455202680FD60000000001000000" + "00016A",
            new HandshakeResponse(
                7, Directory, "c", Quorum, IsMember: true, KnowsAsker: true, LeaderId: -1, alone, Join: "j"));
        AssertBytes(
            "na",
            "000000070102030405060708090A0B0C0D0E0F10000000016800000FD60CFFFFFFFF0000000400000100" + "0000",
            new HandshakeResponse(
                7, Directory, "", Quorum, IsMember: false, KnowsAsker: false, LeaderId: -1, VoterSet.Empty,
                WouldVote: true));
        // Without a node id, the directory id comes last.
        AssertBytes(
            "na",
            "FFFFFFFF00000000000000000000000000000000000000016800000FD608FFFFFFFF0000000400000100" + "0000"
                + "0102030405060708090A0B0C0D0E0F10",
            new HandshakeResponse(
                -1, Directory, "", Quorum, IsMember: false, KnowsAsker: false, LeaderId: -1, VoterSet.Empty));
        AssertBytes(
            "na",
            "000000070102030405060708090A0B0C0D0E0F10000000016800000FD618FFFFFFFF0000000400000100" + "0000"
                + "00000000000003E8",
            new HandshakeResponse(
                7, Directory, "", Quorum, IsMember: false, KnowsAsker: false, LeaderId: -1, VoterSet.Empty,
                Time: DateTimeOffset.FromUnixTimeSeconds(1)));
        AssertBytes("iq", "0102030405060708090A0B0C0D0E0F10", new NodeIdRequest(Directory));
        AssertBytes("ia", "000003E9", new NodeIdResponse(1001));
    }

    [Fact]
    public void A_handshake_of_the_first_release_is_refused_with_the_way_to_upgrade()
    {
        var bytes = Convert.FromHexString(
            "000000070102030405060708090A0B0C0D0E0F10000000016800000FD600FFFFFFFF0000000400000100");
        var serializer = new NodeMessageSerializer((ExtendedActorSystem)Sys);

        var error = Assert.Throws<SerializationException>(() => serializer.FromBinary(bytes, "na"));

        Assert.Contains("Upgrade the cluster to 0.5.0 first", error.Message, StringComparison.Ordinal);
    }

    private void AssertBytes(string manifest, string hex, object message)
    {
        var serializer = new NodeMessageSerializer((ExtendedActorSystem)Sys);
        var bytes = serializer.ToBinary(message);
        Assert.Equal(manifest, serializer.Manifest(message));
        Assert.True(hex == Convert.ToHexString(bytes), $"{manifest} is {Convert.ToHexString(bytes)} now");
        // Trailing bytes, which a later version may add, are ignored.
        Assert.Equal(hex, Convert.ToHexString(serializer.ToBinary(serializer.FromBinary([.. bytes, 1, 2], manifest))));
        Assert.Throws<SerializationException>(() => serializer.FromBinary(bytes[..^1], manifest));
    }
}
