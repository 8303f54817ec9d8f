using Akka.Actor;
using Milena.Remoting;
using Milena.Remoting.Server;

namespace Milena.Host.Services;

/// <summary>Accepts .NET clients over Akka remoting, when Kafka clients are accepted too.</summary>
internal sealed class GatewayService(ActorSystem system, KafkaPortsService ports) : INodeService
{
    public const string ServiceName = "gateway";

    /// <summary>How long the last requests may take when the node stops, as on a Kafka listener.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private IActorRef _gateway = ActorRefs.Nobody;

    public string Name => ServiceName;

    public IReadOnlyList<string> After => [KafkaListenersService.ServiceName];

    public Task StartAsync(CancellationToken stopping)
    {
        _gateway = system.ActorOf(GatewayActor.Props(ports.Listeners!.Gateway), SessionSettings.GatewayName);
        if (ports.Listeners.HasRemotingListener)
        {
            var transport = system.Settings.Setup.Get<NodeTransportSetup>().Value;
            var listeners = ports.Listeners;
            transport.Clients = new SecuredClients(
                system, _gateway, listeners.Gateway, listeners.FindRemotingSettings, listeners.ConnectionQuota);
        }

        return Task.CompletedTask;
    }

    /// <summary>
    /// Stops the gateway. It serves clients until this call, also while other brokers take over this broker's
    /// partitions.
    /// </summary>
    public async Task StopAsync()
    {
        if (!_gateway.IsNobody() && !system.WhenTerminated.IsCompleted)
        {
            try
            {
                await _gateway.Ask<GatewayActor.Drained>(GatewayActor.Drain.Instance, StopTimeout);
            }
            catch (AskTimeoutException)
            {
                // A pending request must not block the stop. Its client is notified when the actor system ends.
            }
        }
    }
}
