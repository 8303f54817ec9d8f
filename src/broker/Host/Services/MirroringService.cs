using Milena.Mirroring;

namespace Milena.Host.Services;

/// <summary>Fetches the records of the mirrored partitions that this broker leads.</summary>
internal sealed class MirroringService(MirrorFollowers followers) : INodeService
{
    public string Name => "mirroring";

    public IReadOnlyList<string> After => [ReplicasService.ServiceName];

    public Task StartAsync(CancellationToken stopping)
    {
        followers.Start();
        return Task.CompletedTask;
    }

    public Task StopAsync() => followers.DisposeAsync().AsTask();
}
