using Milena.Client;
using Milena.Host.Modules;
using Milena.Host.Services;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Owns the client that metrics sources use to query other brokers about topics and groups.</summary>
internal sealed class MetricsClient(NodeContext node) : INodeService
{
    /// <summary>The principal name of the client.</summary>
    public const string Service = "metrics";

    private MilenaClient? _client;

    public string Name => "metrics-client";

    /// <summary>Null while the service does not run.</summary>
    public MilenaClient? Current => _client;

    public Task StartAsync(CancellationToken stopping)
    {
        _client = node.CreateClient(Service);
        return Task.CompletedTask;
    }

    public async Task StopAsync()
    {
        var client = Interlocked.Exchange(ref _client, null);
        if (client is not null)
        {
            await client.DisposeAsync();
        }
    }
}
