namespace Milena.Host.Services;

/// <summary>Fails the start if a configured HTTP address is taken, before other nodes learn of this node.</summary>
/// <remarks>The web hosts start later, so that Kafka clients need not wait for them.</remarks>
internal sealed class HttpPortsService(IReadOnlyList<HttpPort> ports) : INodeService
{
    public string Name => "http-ports";

    public Task StartAsync(CancellationToken stopping)
    {
        foreach (var port in ports)
        {
            port.Check();
        }

        return Task.CompletedTask;
    }
}
