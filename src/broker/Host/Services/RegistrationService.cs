using Akka.Cluster;
using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Protocol;
using Milena.Security.Authentication;

namespace Milena.Host.Services;

/// <summary>This node as a broker of its cluster: registers it, and has other brokers lead its partitions before the node stops.</summary>
internal sealed class RegistrationService(
    NodeBootstrap node, KafkaPortsService ports, MetadataStore metadata, BrokerLifecycle lifecycle, NodeTerminator terminator) : INodeService
{
    public const string ServiceName = "registration";

    public string Name => ServiceName;

    /// <summary>The registration names the ports, and goes to the controller.</summary>
    public IReadOnlyList<string> After => [KafkaPortsService.ServiceName, QuorumService.ServiceName, ReplicationService.ServiceName];

    public string? Problem => metadata.Current.Brokers.GetValueOrDefault(node.Configuration.NodeId) switch
    {
        null => "It is not registered in its cluster",
        { Fenced: true } => "The controller has shut it out",
        { InControlledShutdown: true } => "It is drained",
        _ => null,
    };

    public async Task StartAsync(CancellationToken stopping)
    {
        await lifecycle.RegisterAsync(Request(), stopping);
        node.Directories.Registered(lifecycle.Epoch);
    }

    /// <summary>A node that ended by itself has handed over already, or cannot reach the controller.</summary>
    public async Task DrainAsync()
    {
        if (!terminator.HasEnded)
        {
            await lifecycle.LeaveToOthersAsync(lifecycle.HandOverTimeout);
        }
    }

    public async Task StopAsync() => await lifecycle.DisposeAsync();

    private BrokerRegistrationRequest Request()
    {
        var configuration = node.Configuration;
        var listeners = ports.Listeners!.Bound.Select(entry => new BrokerRegistrationRequest.Listener
        {
            Name = entry.Listener.Name,
            Host = entry.Listener.Advertised.Host,
            Port = (ushort)entry.Listener.AdvertisedWith(entry.Port).Port,
            SecurityProtocol = entry.Listener.SecurityProtocol,
        });
        var self = Cluster.Get(node.System).SelfAddress;
        BrokerRegistrationRequest.Feature[] tokens = configuration.Kafka.Find(DelegationTokens.KeySetting) is { Length: > 0 }
            ? [new() { Name = TokenDecisions.Feature, MinSupportedVersion = 0, MaxSupportedVersion = 1 }]
            : [];
        var own = new[] { MirrorsImage.Feature, AlterConfigsDecision.ListenerLimitsFeature, ScheduleTopics.Feature, KeyIndexFeature.Name }
            .Select(name => new BrokerRegistrationRequest.Feature { Name = name, MinSupportedVersion = 0, MaxSupportedVersion = 1 });
        return new BrokerRegistrationRequest
        {
            BrokerId = configuration.NodeId,
            ClusterId = node.Identity.ClusterId,
            IncarnationId = Guid.NewGuid(),
            PreviousBrokerEpoch = node.Directories.PreviousBrokerEpoch,
            Rack = configuration.Kafka.Find("broker.rack"),
            LogDirs = [.. node.Directories.Logs.OnlineIds],
            Listeners = [.. listeners, new()
            {
                Name = BrokerEndPoint.ClusterListener,
                Host = self.Host!,
                Port = (ushort)self.Port!,
                SecurityProtocol = (short)(configuration.ClusterTls ? 1 : 0)
            }],
            Features = [.. Features.Supported.Select(feature => new BrokerRegistrationRequest.Feature
            {
                Name = feature.Name,
                MinSupportedVersion = feature.Min,
                MaxSupportedVersion = feature.Max,
            }), .. tokens, .. own],
        };
    }
}
