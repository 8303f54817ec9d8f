using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Replication;

/// <summary>A replica's directory assignment that the controller has not confirmed yet.</summary>
/// <param name="Confirmation">
/// Completes with the controller's response; cancelled if another assignment replaces this one.
/// </param>
internal sealed record PendingAssignment(Guid Directory, TaskCompletionSource<ErrorCode> Confirmation);

/// <summary>
/// Reports to the controller which log directory holds each replica of this broker (AssignReplicasToDirs, KIP-858).
/// </summary>
internal sealed class DirectoryAssignments(
    int brokerId, Func<long?> brokerEpoch, IPartitionController controller, TimeProvider time, ILogger logger)
    : ControllerBatches<PendingAssignment>(brokerEpoch, MaxBatch, MaxBackoff, time)
{
    private const int MaxBatch = 2000;

    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(5);

    /// <summary>Reports a replica's directory, replacing any pending report for the replica.</summary>
    /// <returns>
    /// The controller's response, once this broker has applied the decision; cancelled if the report is replaced or
    /// withdrawn.
    /// </returns>
    public Task<ErrorCode> SubmitAsync(ReplicaId id, Guid directory)
    {
        if (FindPending(id) is { } pending && pending.Directory == directory)
        {
            return pending.Confirmation.Task;
        }

        var assignment = new PendingAssignment(
            directory, new TaskCompletionSource<ErrorCode>(TaskCreationOptions.RunContinuationsAsynchronously));
        var replaced = EnqueueItem(id, assignment);
        replaced?.Confirmation.TrySetCanceled();
        return assignment.Confirmation.Task;
    }

    /// <summary>
    /// Ends the pending report, because the metadata shows the replica in this directory. A report of the same
    /// directory succeeds; any other is cancelled.
    /// </summary>
    public void ResolveFromMetadata(ReplicaId id, Guid directory)
    {
        // Keep a NoSpace report: it does not change the replica's directory, so the metadata cannot confirm it.
        if (FindPending(id)?.Directory == DirectoryIds.NoSpace)
        {
            return;
        }

        var pending = RemovePending(id);
        if (pending is null)
        {
            return;
        }

        if (pending.Directory == directory)
        {
            pending.Confirmation.TrySetResult(ErrorCode.None);
        }
        else
        {
            pending.Confirmation.TrySetCanceled();
        }
    }

    /// <summary>
    /// Withdraws a pending <see cref="DirectoryIds.NoSpace"/> report when a new leader epoch begins. If it were sent
    /// again, the controller would mistake a leader that has handed over for a follower without disk space.
    /// </summary>
    public void WithdrawStepDown(ReplicaId id)
    {
        if (FindPending(id)?.Directory == DirectoryIds.NoSpace)
        {
            Withdraw(id);
        }
    }

    /// <summary>Cancels the pending report of a replica, for example because the replica is removed.</summary>
    public void Withdraw(ReplicaId id) => RemovePending(id)?.Confirmation.TrySetCanceled();

    protected override void Pending(int count, string reason) =>
        ReplicationEvents.AssignmentsFailed(logger, count, reason);

    protected override async Task<bool> RequestAsync(
        IReadOnlyDictionary<ReplicaId, PendingAssignment> batch, long brokerEpoch, TimeSpan timeout)
    {
        var response = await controller.AssignAsync(CreateRequest(batch, brokerEpoch), timeout).ConfigureAwait(false);
        return CompleteAssignments(batch, response);
    }

    private AssignReplicasToDirsRequest CreateRequest(
        IReadOnlyDictionary<ReplicaId, PendingAssignment> batch, long epoch)
    {
        var byDirectory = batch.GroupBy(pair => pair.Value.Directory, pair => pair.Key);
        return new()
        {
            BrokerId = brokerId,
            BrokerEpoch = epoch,
            Directories = [.. byDirectory.Select(ToDirectoryData)],
        };
    }

    private static AssignReplicasToDirsRequest.DirectoryData ToDirectoryData(IGrouping<Guid, ReplicaId> directory)
    {
        var byTopic = directory.GroupBy(id => id.TopicId);
        return new() { Id = directory.Key, Topics = [.. byTopic.Select(ToTopicData)] };
    }

    private static AssignReplicasToDirsRequest.TopicData ToTopicData(IGrouping<Guid, ReplicaId> topic)
    {
        var partitions = topic.Select(
            id => new AssignReplicasToDirsRequest.PartitionData { PartitionIndex = id.Partition });
        return new() { TopicId = topic.Key, Partitions = [.. partitions] };
    }

    private bool CompleteAssignments(
        IReadOnlyDictionary<ReplicaId, PendingAssignment> batch, AssignReplicasToDirsResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            Pending(batch.Count, response.ErrorCode.ToString());
            return false;
        }

        var answeredCount = 0;
        foreach (var topic in response.Directories.SelectMany(directory => directory.Topics))
        {
            foreach (var partition in topic.Partitions)
            {
                var id = new ReplicaId(topic.TopicId, partition.PartitionIndex, brokerId);
                if (batch.TryGetValue(id, out var assignment))
                {
                    // A rejection is final: the replica was deleted or reassigned, and the metadata will show that.
                    RemoveAnswered(id, assignment);
                    assignment.Confirmation.TrySetResult(partition.ErrorCode);
                    answeredCount++;
                }
            }
        }

        return answeredCount == batch.Count;
    }
}
