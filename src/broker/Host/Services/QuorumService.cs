namespace Milena.Host.Services;

/// <summary>Takes part in the metadata quorum.</summary>
/// <remarks><see cref="MetadataService"/> leaves the quorum when it closes the log.</remarks>
internal sealed class QuorumService(MetadataService metadata, MembershipService membership) : INodeService
{
    public const string ServiceName = "quorum";

    public string Name => ServiceName;

    /// <summary>The membership actor must exist, because it is notified as soon as this node is elected.</summary>
    public IReadOnlyList<string> After => [MembershipService.ServiceName];

    public Task StartAsync(CancellationToken stopping)
    {
        metadata.JoinQuorum(membership.OnBecameLeader);
        return Task.CompletedTask;
    }
}
