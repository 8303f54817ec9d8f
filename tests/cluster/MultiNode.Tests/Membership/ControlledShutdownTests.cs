using Akka.Actor;
using Akka.TestKit.Xunit2;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Host;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>
/// Tests a broker's controlled shutdown while other brokers also stop. The tests advance the clock manually.
/// </summary>
public sealed class ControlledShutdownTests() : TestKit(QuietSystem.LongTimeouts), IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly PausingClock _time = new();
    private readonly MetadataStore _metadata = new();
    private readonly ControllerClient _controller = new() { Timeouts = PausingClock.LongRequests };
    private BrokerLifecycle _lifecycle = null!;

    public async Task InitializeAsync()
    {
        _controller.Controller = Sys.ActorOf(Props.Create(() => new Registry(this)));
        _lifecycle = new BrokerLifecycle(
            1, _controller, _metadata, () => [], _ => [], Timeout, _time, NullLogger.Instance, _ => { });
        await _lifecycle.RegisterAsync(new BrokerRegistrationRequest { BrokerId = 1 }, default);
    }

    public async Task DisposeAsync() => await _lifecycle.DisposeAsync();

    [Fact]
    public async Task The_only_broker_skips_the_leadership_handover() =>
        Assert.False(await _lifecycle.LeaveToOthersAsync(Timeout).InTime());

    [Fact]
    public async Task Shutdown_waits_for_an_unavailable_controller_until_no_other_broker_could_lead()
    {
        Register(2);
        Register(3);
        var leaving = _lifecycle.LeaveToOthersAsync(TimeSpan.FromDays(1));
        Apply(new BrokerRegistrationChangeRecord { BrokerId = 2, BrokerEpoch = EpochOf(2), InControlledShutdown = 1 });
        _time.Advance(await _time.NextPauseAsync());
        await _time.NextPauseAsync();
        Assert.False(leaving.IsCompleted);
        Apply(new BrokerRegistrationChangeRecord { BrokerId = 3, BrokerEpoch = EpochOf(3), Fenced = 1 });
        Assert.False(await leaving.InTime());
    }

    [Fact]
    public async Task Shutdown_times_out_when_other_brokers_are_alive_but_the_controller_is_unavailable()
    {
        Register(2);
        var leaving = _lifecycle.LeaveToOthersAsync(Timeout);
        var pause = await _time.NextPauseAsync();
        _time.Advance(Timeout - pause);
        await _time.NextPauseAsync();
        Assert.False(leaving.IsCompleted);

        _time.Advance(pause);

        Assert.False(await leaving.InTime());
    }

    private void Register(int id) =>
        Apply(new RegisterBrokerRecord { BrokerId = id, BrokerEpoch = id, Fenced = false });

    private long EpochOf(int id) => _metadata.Current.Brokers[id].Epoch;

    private void Apply(IMessage record) =>
        _metadata.Apply([record], _metadata.Current.Offset + 1, epoch: 1, isSnapshot: false);

    /// <summary>Registers brokers, and fails all other requests as if there were no quorum.</summary>
    private sealed class Registry : ReceiveActor
    {
        public Registry(ControlledShutdownTests test) => Receive<ControllerActor.Decide>(message =>
        {
            if (message.Request is BrokerRegistrationRequest request)
            {
                test.Register(request.BrokerId);
                message.Reply.SetResult(new BrokerRegistrationResponse { BrokerEpoch = request.BrokerId });
                return;
            }

            message.Reply.SetException(new NotControllerException("There is no quorum any more."));
        });
    }
}
