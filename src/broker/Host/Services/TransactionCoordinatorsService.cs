using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Transactions;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Replication;
using Milena.Settings;

namespace Milena.Host.Services;

/// <summary>
/// The coordinators of transactions, one for each partition of the transactions topic that this broker leads.
/// </summary>
internal sealed class TransactionCoordinatorsService(
    ActorSystem system,
    StaticSettings settings,
    ReplicaHost replicas,
    MetadataStore metadata,
    CoordinatorDirectory coordinators,
    ILeaderConnector connector,
    ILogger log) : INodeService
{
    public const string ServiceName = "transaction-coordinators";

    private readonly BrokerRequests _requests = new(replicas, connector);

    public string Name => ServiceName;

    /// <summary>The logs must be loaded first, because a coordinator replays its partition's log.</summary>
    public IReadOnlyList<string> After => [PartitionLogsService.ServiceName];

    public Task StartAsync(CancellationToken stopping)
    {
        var transactionSettings = TransactionSettings.From(settings);
        var markers = new MarkerDelivery(
            replicas.BrokerId, metadata, new MarkerWriter(replicas, coordinators), _requests, replicas.Time, log);
        var kind = new CoordinatorActor.Kind(
            TopicNames.TransactionState,
            () => new TransactionCoordinator(transactionSettings) { ExpiryTime = replicas.ExpiryTime },
            CompressionCodec.None,
            replicas.Contact,
            replicas.RecordTime)
        {
            Calls = markers,
            Readers = CoordinatorActor.Kind.CreateReaders(replicas.LogDirectories.Threads),
        };
        system.ActorOf(CoordinatorManager.Props(kind, replicas.Directory, coordinators), ServiceName);
        return Task.CompletedTask;
    }

    /// <summary>Closes only the connections to other brokers. The actors end with the actor system.</summary>
    public async Task StopAsync() => await _requests.DisposeAsync();
}
