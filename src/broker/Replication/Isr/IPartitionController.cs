using Milena.Metadata.Controller;
using Milena.Protocol;

namespace Milena.Replication;

/// <summary>
/// The controller as replicas use it: leaders request ISR changes, and brokers report the directories and losses
/// of their replicas.
/// </summary>
public interface IPartitionController
{
    /// <exception cref="TimeoutException">No decision within the timeout; it may still come.</exception>
    /// <exception cref="Milena.Metadata.Log.NotControllerException">There is no controller now.</exception>
    Task<AlterPartitionResponse> AlterAsync(AlterPartitionRequest request, TimeSpan timeout);

    /// <inheritdoc cref="AlterAsync"/>
    Task<AssignReplicasToDirsResponse> AssignAsync(AssignReplicasToDirsRequest request, TimeSpan timeout);

    /// <inheritdoc cref="AlterAsync"/>
    Task<ReportLossesResponse> ReportAsync(ReportLossesRequest request, TimeSpan timeout);
}

/// <summary>The cluster's controller.</summary>
public sealed class ClusterPartitionController(ControllerClient client) : IPartitionController
{
    public Task<AlterPartitionResponse> AlterAsync(AlterPartitionRequest request, TimeSpan timeout) =>
        client.RequestAsync<AlterPartitionResponse>(request, client.Timeouts.ForResponse(timeout));

    public Task<AssignReplicasToDirsResponse> AssignAsync(AssignReplicasToDirsRequest request, TimeSpan timeout) =>
        client.RequestAsync<AssignReplicasToDirsResponse>(request, client.Timeouts.ForResponse(timeout));

    public Task<ReportLossesResponse> ReportAsync(ReportLossesRequest request, TimeSpan timeout) =>
        client.RequestAsync<ReportLossesResponse>(request, client.Timeouts.ForResponse(timeout));
}
