using Milena.Client;
using Milena.Http;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Host.Metrics;
using Milena.Operations.Diagnostics;
using Milena.Replication;
using Milena.Sql.Server.Running;
using Milena.Streams;

namespace Milena.Host.Services;

/// <summary>Collects the node's metrics. They are served on the health port, which outlives the node.</summary>
/// <param name="connect">Makes a client of this node, which finds out about topics and groups elsewhere.</param>
internal sealed class MetricsService : INodeService
{
    private readonly Func<MilenaClient> _connect;
    private readonly MeterMetrics _meters = new("Milena.Connect", HttpHost.Meter, StreamsMetrics.Name, SqlMetrics.Name);
    private MilenaClient? _client;

    public MetricsService(
        int brokerId,
        ReplicaHost replicas,
        MetadataStore metadata,
        ReplicatedMetadataLog metadataLog,
        KafkaPortsService ports,
        ClusterTls? tls,
        RegistryService registry,
        WorkReader work,
        AlertsService alerts,
        ClientMetrics pushed,
        Func<MilenaClient> connect,
        TimeProvider time)
    {
        _connect = connect;
        Func<QuorumStatus> quorum = () => metadataLog.Status;
        var changes = new PartitionChanges(brokerId, metadata);
        Page = new MetricsPage(
        [
            new TrafficMetrics(replicas.Traffic, metadata),
            new ReplicaMetrics(replicas, metadata, changes),
            new RequestMetrics(ports),
            new IdleMetrics(time),
            new CertificateMetrics(ports, tls, time),
            new ControllerMetrics(metadata, metadataLog, changes),
            new ClusterMetrics(metadata, quorum, () => _client, time),
            new RegistryMetrics(() => registry.Server),
            new TierMetrics(replicas.Tiers, metadata),
            new WorkMetrics(quorum, work),
            new MirrorMetrics(metadata, quorum, () => _client),
            new AlertMetrics(quorum, alerts),
            _meters,
            new ProcessMetrics(),
            pushed,
        ]);
    }

    public string Name => "metrics";

    public IReadOnlyList<string> After => [KafkaListenersService.ServiceName];

    public MetricsPage Page { get; }

    public Task StartAsync(CancellationToken stopping)
    {
        _client = _connect();
        return Task.CompletedTask;
    }

    public async Task StopAsync()
    {
        _meters.Dispose();
        await (Interlocked.Exchange(ref _client, null)?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
