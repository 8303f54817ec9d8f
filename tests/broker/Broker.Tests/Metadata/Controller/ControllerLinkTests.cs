using Akka.Actor;
using Akka.TestKit.Xunit2;
using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Remote;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Metadata.Controller;

/// <summary>
/// Tests requests to a controller on another node: the sending link, the receiving gateway, and their wire format.
/// </summary>
public sealed class ControllerLinkTests : TestKit
{
    private static readonly AllocateProducerIdsRequest Request = new() { BrokerId = 1, BrokerEpoch = 7 };

    private readonly MetadataStore _remoteStore = new();
    private readonly MetadataStore _localStore = new();
    private readonly ControllerClient _remoteClient = new();
    private readonly ControllerClient _localClient = new();
    private readonly IActorRef _link;

    public ControllerLinkTests() : base("akka { loglevel = off, test { startup-timeout = 3m, default-timeout = 3m } }")
    {
        // The gateway of the other node lives in the same actor system here; an address without a host leads to it.
        Sys.ActorOf(ControllerGateway.Props(_remoteClient, _remoteStore), ControllerGateway.Name);
        _localClient.Link = _link = Sys.ActorOf(ControllerLink.Props(_localStore, TimeProvider.System));
    }

    private Address RemoteAddress => new("akka", Sys.Name);

    [Fact]
    public async Task A_response_is_delivered_only_after_the_local_node_has_applied_its_records()
    {
        _remoteClient.Controller = TestActor;
        _link.Tell(new ControllerLink.ControllerAt(RemoteAddress));
        var response = _localClient.RequestAsync<AllocateProducerIdsResponse>(Request, Wait.Timeout);
        var decide = await ExpectMsgAsync<ControllerActor.Decide>(Wait.Timeout);
        Assert.Equal(
            (1, 7L),
            (((AllocateProducerIdsRequest)decide.Request).BrokerId,
                ((AllocateProducerIdsRequest)decide.Request).BrokerEpoch));
        _remoteStore.Apply(
            [new ProducerIdsRecord { NextProducerId = 1000 }], lastOffset: 5, epoch: 1, isSnapshot: false);
        decide.Reply.SetResult(new AllocateProducerIdsResponse { ProducerIdStart = 0, ProducerIdLen = 1000 });
        // A round trip through the link's mailbox lets it process the messages that it has already received.
        await _link.Ask<ActorIdentity>(new Identify(1), Wait.Timeout);
        Assert.False(response.IsCompleted);
        _localStore.Apply(
            [new ProducerIdsRecord { NextProducerId = 1000 }], lastOffset: 5, epoch: 1, isSnapshot: false);
        Assert.Equal(1000, (await response).ProducerIdLen);
    }

    [Fact]
    public async Task A_request_fails_immediately_without_a_controller()
    {
        await Assert.ThrowsAsync<NotControllerException>(
            () => _localClient.RequestAsync<AllocateProducerIdsResponse>(Request, Wait.Timeout));
        _link.Tell(new ControllerLink.ControllerAt(RemoteAddress));
        await Assert.ThrowsAsync<NotControllerException>(
            () => _localClient.RequestAsync<AllocateProducerIdsResponse>(Request, Wait.Timeout));
    }

    [Fact]
    public async Task Pending_requests_fail_when_the_controller_changes()
    {
        _remoteClient.Controller = TestActor;
        _link.Tell(new ControllerLink.ControllerAt(RemoteAddress));
        var response = _localClient.RequestAsync<AllocateProducerIdsResponse>(Request, Wait.Timeout);
        await ExpectMsgAsync<ControllerActor.Decide>(Wait.Timeout);
        _link.Tell(new ControllerLink.ControllerAt(null));
        await Assert.ThrowsAsync<NotControllerException>(() => response);
    }

    [Fact]
    public async Task An_exception_in_a_decision_is_reported_as_a_non_retriable_failure()
    {
        _remoteClient.Controller = TestActor;
        _link.Tell(new ControllerLink.ControllerAt(RemoteAddress));
        var response = _localClient.RequestAsync<AllocateProducerIdsResponse>(Request, Wait.Timeout);
        (await ExpectMsgAsync<ControllerActor.Decide>(Wait.Timeout)).Reply.SetException(new ArgumentException("a bug"));
        Assert.Contains("a bug", (await Assert.ThrowsAsync<InvalidOperationException>(() => response)).Message);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_request_fails_with_NotController_if_the_controller_stops_before_handling_it()
    {
        var ending = Sys.ActorOf(Akka.TestKit.TestActors.BlackHoleActor.Props);
        _remoteClient.Controller = ending;
        _link.Tell(new ControllerLink.ControllerAt(RemoteAddress));
        ending.Tell(PoisonPill.Instance);
        await Assert.ThrowsAsync<NotControllerException>(
            () => _localClient.RequestAsync<AllocateProducerIdsResponse>(Request, Wait.Timeout));
    }

    [Fact]
    public async Task An_unserializable_request_fails_without_affecting_other_requests()
    {
        _remoteClient.Controller = TestActor;
        _link.Tell(new ControllerLink.ControllerAt(RemoteAddress));
        var other = _localClient.RequestAsync<AllocateProducerIdsResponse>(Request, Wait.Timeout);
        var broken = new CreateTopicsRequest { Topics = [null!] };
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => _localClient.RequestAsync<CreateTopicsResponse>(broken, Wait.Timeout));
        _localStore.Apply([], lastOffset: 0, epoch: 1, isSnapshot: false);
        (await ExpectMsgAsync<ControllerActor.Decide>(Wait.Timeout)).Reply.SetResult(
            new AllocateProducerIdsResponse { ProducerIdLen = 1000 });
        Assert.Equal(1000, (await other).ProducerIdLen);
    }

    [Theory]
    [InlineData(67, 99)]
    [InlineData(999, 0)]
    public async Task An_unknown_API_or_version_is_rejected_with_a_reason(short apiKey, short version)
    {
        _remoteClient.Controller = TestActor;
        var gateway = Sys.ActorSelection(new RootActorPath(RemoteAddress) / "user" / ControllerGateway.Name);
        var response = await gateway.Ask<ControllerResponse>(
            new ControllerRequest(3, apiKey, version, new byte[] { 1 }), Wait.Timeout);
        Assert.Equal((3, ControllerOutcome.Failed), (response.Id, response.Outcome));
        Assert.Contains("cannot read", response.Reason);
    }

    [Fact]
    public void The_wire_format_is_stable()
    {
        var serializer = new ControllerMessageSerializer((ExtendedActorSystem)Sys);
        AssertBytes(
            "cq",
            "0000000000000002004300000000000401020304",
            new ControllerRequest(2, 67, 0, new byte[] { 1, 2, 3, 4 }));
        AssertBytes(
            "ca",
            "000000000000000201000000000000002A000000010900026E6F",
            new ControllerResponse(2, ControllerOutcome.NotController, 42, new byte[] { 9 }, "no"));

        void AssertBytes(string manifest, string hex, object message)
        {
            var bytes = serializer.ToBinary(message);
            Assert.Equal((manifest, hex), (serializer.Manifest(message), Convert.ToHexString(bytes)));
            // Trailing bytes, which a later version may add, are ignored.
            Assert.Equal(
                hex, Convert.ToHexString(serializer.ToBinary(serializer.FromBinary([.. bytes, 1, 2], manifest))));
            Assert.Throws<System.Runtime.Serialization.SerializationException>(
                () => serializer.FromBinary(bytes[..^3], manifest));
        }
    }
}
