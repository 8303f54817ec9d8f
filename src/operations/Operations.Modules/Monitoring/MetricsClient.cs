using Milena.Client;
using Milena.Host.Modules;
using Milena.Host.Services;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>The client with which metrics find out about topics and groups at other brokers.</summary>
internal sealed class MetricsClient(NodeContext node) : INodeService
{
    /// <summary>The name of its principal.</summary>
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
