using Akka.Cluster;
using Milena.Host.Membership;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Protocol;
using Milena.Security.Authentication;
using Milena.Settings;

namespace Milena.Host.Services;

/// <summary>
/// Registers this node as a broker, and hands its partition leaderships to other brokers before the node stops.
/// </summary>
internal sealed class RegistrationService(
    NodeBootstrap node,
    KafkaPortsService ports,
    MetadataStore metadata,
    BrokerLifecycle lifecycle,
    NodeTerminator terminator) : INodeService
{
    public const string ServiceName = "registration";

    public string Name => ServiceName;

    /// <summary>Registration needs the bound port numbers, and a connection to the controller.</summary>
    public IReadOnlyList<string> After =>
        [KafkaPortsService.ServiceName, QuorumService.ServiceName, ReplicationService.ServiceName];

    public string? Problem => metadata.Current.Brokers.GetValueOrDefault(node.Configuration.NodeId) switch
    {
        null => "It is not registered in its cluster",
        { Fenced: true } => "The controller has shut it out",
        { InControlledShutdown: true } => "It is drained",
        _ => null,
    };

    public async Task StartAsync(CancellationToken stopping)
    {
        await lifecycle.RegisterAsync(CreateRegistrationRequest(), stopping);
        node.Directories.Registered(lifecycle.Epoch);
    }

    /// <summary>
    /// Hands over the leaderships. A node that terminated itself skips this, because it has either handed them over
    /// already or cannot reach the controller.
    /// </summary>
    public async Task DrainAsync()
    {
        if (!terminator.HasEnded)
        {
            await lifecycle.LeaveToOthersAsync(lifecycle.HandOverTimeout);
        }
    }

    public async Task StopAsync() => await lifecycle.DisposeAsync();

    private BrokerRegistrationRequest CreateRegistrationRequest()
    {
        var configuration = node.Configuration;
        var listeners = ports.Listeners!.Bound.Select(entry => new BrokerRegistrationRequest.Listener
        {
            Name = entry.Listener.Name,
            Host = entry.Listener.Advertised.Host,
            Port = (ushort)entry.Listener.AdvertisedWith(entry.Port).Port,
            SecurityProtocol = entry.Listener.SecurityProtocol,
        });
        var selfAddress = Cluster.Get(node.System).SelfAddress;
        var clusterListener = new BrokerRegistrationRequest.Listener
        {
            Name = BrokerEndPoint.ClusterListener,
            Host = selfAddress.Host!,
            Port = (ushort)selfAddress.Port!,
            SecurityProtocol = NodeAddress.ProtocolOf(configuration),
        };
        return new BrokerRegistrationRequest
        {
            BrokerId = configuration.NodeId,
            ClusterId = node.Identity.ClusterId,
            IncarnationId = Guid.NewGuid(),
            PreviousBrokerEpoch = node.Directories.PreviousBrokerEpoch,
            Rack = configuration.Kafka.Find("broker.rack"),
            LogDirs = [.. node.Directories.Logs.OnlineIds],
            Listeners = [.. listeners, clusterListener],
            Features = [.. GetSupportedFeatures(configuration.Kafka)],
        };
    }

    public static IEnumerable<BrokerRegistrationRequest.Feature> GetSupportedFeatures(StaticSettings settings)
    {
        foreach (var feature in Features.Supported.Concat(ReleaseFeatures.Registered))
        {
            yield return new()
            {
                Name = feature.Name,
                MinSupportedVersion = feature.Min,
                MaxSupportedVersion = feature.Max,
            };
        }

        if (settings.Find(DelegationTokens.KeySetting) is { Length: > 0 })
        {
            yield return new() { Name = TokenDecisions.Feature, MinSupportedVersion = 0, MaxSupportedVersion = 1 };
        }
    }
}
