using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>A client that consumes until it is stopped. As a supervised process, it restarts after an error.</summary>
internal abstract class ConsumerLoop(string topic, Deployment deployment) : Workload(topic, deployment)
{
    private const int MaxStarts = 3;

    private readonly Recorded<string> _errors = [];
    private (CancellationTokenSource Stopping, Task Work)? _running;

    public override Task StartClientAsync()
    {
        var stopping = new CancellationTokenSource();
        _running = (stopping, SuperviseAsync(stopping.Token));
        return Task.CompletedTask;
    }

    public override async Task StopClientAsync()
    {
        if (_running is (var stopping, var work))
        {
            _running = null;
            await stopping.CancelAsync();
            await work;
            stopping.Dispose();
        }
    }

    public override Task<string> ReadStatusAsync() => Task.FromResult(string.Join('\n', _errors));

    protected abstract Task ConsumeAsync(MilenaClient client, CancellationToken stopping);

    private async Task SuperviseAsync(CancellationToken stopping)
    {
        for (var start = 0; start < MaxStarts; start++)
        {
            try
            {
                await using var client = Site.Connect();
                await ConsumeAsync(client, stopping);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                return;
            }
            catch (ClientException e)
            {
                _errors.Add(e.Message);
            }
        }
    }
}
