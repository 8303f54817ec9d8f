using System.Runtime.Serialization;
using Akka.Actor;
using Milena.Remoting;
using Milena.Support.Nodes;

namespace Milena.Client.Tests.Gateways;

/// <summary>Pins the wire format, which clients and nodes of different versions must agree on.</summary>
public sealed class GatewaySerializationTests : IDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create(
        "bytes", QuietSystem.With("akka.actor.provider = local").WithFallback(SessionSerializer.Settings));
    private readonly SessionSerializer _serializer;

    public GatewaySerializationTests() => _serializer = new SessionSerializer((ExtendedActorSystem)_system);

    public static TheoryData<object, string, string> Messages() => new()
    {
        { new OpenSession(1, 2, 0x20000), "o", "0001000200020000" },
        { new SessionOpened(2, 0x20000), "w", "000200020000" },
        { new SessionEnded("ab"), "e", "00026162" },
        { new BytesTaken(258), "t", "0000000000000102" },
        { Piece.Of(258, [0, 0, 0, 0, 0, 0, 0, 0, 0, 0xAA, 0xBB]), "p", "090000000000000102AABB" },
    };

    [Theory]
    [MemberData(nameof(Messages))]
    public void Each_message_has_its_manifest_and_its_bytes(object message, string manifest, string bytes)
    {
        Assert.Equal(
            (manifest, bytes), (_serializer.Manifest(message), Convert.ToHexString(_serializer.ToBinary(message))));
        Assert.Equal(
            bytes,
            Convert.ToHexString(_serializer.ToBinary(_serializer.FromBinary(Convert.FromHexString(bytes), manifest))));
    }

    [Theory]
    [MemberData(nameof(Messages))]
    public void Trailing_bytes_from_a_later_version_are_ignored(object message, string manifest, string bytes)
    {
        if (message is not Piece)
        {
            Assert.Equal(message, _serializer.FromBinary(Convert.FromHexString(bytes + "0102030405"), manifest));
        }
    }

    [Fact]
    public void Unknown_header_bytes_of_a_piece_are_skipped()
    {
        // Header length 11, position 258, two unknown header bytes, then the body.
        var piece = Assert.IsType<Piece>(
            _serializer.FromBinary(Convert.FromHexString("0B0000000000000102" + "7777" + "AABB"), "p"));
        Assert.Equal((258, "AABB"), (piece.Position, Convert.ToHexString(piece.Body.Span)));
    }

    [Fact]
    public void An_unknown_manifest_is_deserialized_as_UnknownMessage() =>
        Assert.Equal(new UnknownMessage("zz"), _serializer.FromBinary([1, 2, 3], "zz"));

    [Theory]
    [InlineData("o", "00")]
    [InlineData("e", "00FF61")]
    [InlineData("p", "")]
    [InlineData("p", "08000000000000010200")]
    [InlineData("p", "FF0000000000000102AABB")]
    public void Malformed_bytes_throw_SerializationException(string manifest, string bytes) =>
        Assert.Throws<SerializationException>(() => _serializer.FromBinary(Convert.FromHexString(bytes), manifest));

    [Fact]
    public void The_serializer_is_registered_for_session_messages_under_a_fixed_id()
    {
        Assert.IsType<SessionSerializer>(_system.Serialization.FindSerializerFor(new BytesTaken(1)));
        Assert.Equal(new BytesTaken(1), _system.Serialization.Deserialize([0, 0, 0, 0, 0, 0, 0, 1], 53_003, "t"));
    }

    public void Dispose() => _system.Dispose();
}
