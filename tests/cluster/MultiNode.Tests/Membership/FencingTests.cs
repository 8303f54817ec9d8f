using Akka.Actor;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Node;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

public sealed class FencingTests
{
    [Fact]
    public async Task Fencing_an_absent_broker_is_retried_after_an_exception()
    {
        await using var cluster = new InProcessCluster(1);
        var node = await cluster.StartAsync(1);
        var askedAgain = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var metadata = new MetadataStore();
        metadata.Apply(
            [new RegisterBrokerRecord { BrokerId = 2, Fenced = false }], lastOffset: 0, epoch: 1, isSnapshot: false);
        var leading = new QuorumStatus(
            QuorumRole.Leader, 1, LeaderId: 1, null, HasLeaderContact: true, true, true, VoterSet.Empty, 0, 0, 0, 0,
            []);
        node.System.ActorOf(MembershipActor.Props(new MembershipActor.Dependencies(
            NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, ["start"]), []),
            node.ClusterId,
            () => leading with { AtMs = Environment.TickCount64 },
            metadata,
            new ControllerClient
            {
                Controller = node.System.ActorOf(Props.Create(() => new ThrowingController(askedAgain))),
            },
            ActorRefs.Nobody,
            node.Replicas.Contact,
            TimeProvider.System,
            Rejoin: reason => askedAgain.TrySetException(new InvalidOperationException(reason)),
            Fail: reason => askedAgain.TrySetException(new InvalidOperationException(reason)))));
        await askedAgain.Task.InTime();
    }

    private sealed class ThrowingController : ReceiveActor
    {
        private int _requestCount;

        public ThrowingController(TaskCompletionSource askedAgain) => Receive<ControllerActor.Decide>(decide =>
        {
            decide.Reply.SetException(new KeyNotFoundException("a bug"));
            _requestCount++;
            if (_requestCount > 1)
            {
                askedAgain.TrySetResult();
            }
        });
    }
}
