using Milena.Broker;

namespace Milena.Host.Services;

/// <summary>Accepts Kafka clients once this broker serves its partitions.</summary>
internal sealed class KafkaListenersService(
    KafkaPortsService ports, BrokerContext broker, BrokerLifecycle lifecycle, NodeTerminator terminator)
    : INodeService
{
    public const string ServiceName = "kafka-listeners";

    public string Name => ServiceName;

    public IReadOnlyList<string> After => [ReplicasService.ServiceName, KafkaPortsService.ServiceName];

    public string? Problem => IsAcceptingClients ? null : "It does not accept clients yet";

    private bool IsAcceptingClients => ports.Listeners is { IsOpen: true } && !terminator.HasEnded;

    public async Task StartAsync(CancellationToken stopping)
    {
        await lifecycle.WhenUnfencedAsync(stopping);
        await broker.WhenLeadingAsync(broker.Image.TopicsByName.Keys);
        await ports.Listeners!.OpenAsync(lifecycle.Advertise);
    }

    /// <summary>Does nothing, because <see cref="MilenaNode.KillAsync"/> closes the listeners itself.</summary>
    public Task KillAsync() => Task.CompletedTask;

    public async Task StopAsync() => await ports.StopAsync();
}
