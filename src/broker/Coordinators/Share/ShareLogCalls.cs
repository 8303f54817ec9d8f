using Akka.Actor;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Replication;

namespace Milena.Coordinators.Share;

/// <summary>Executes a share coordinator's calls on its own log.</summary>
public sealed class ShareLogCalls(ReplicaHost replicas, MetadataStore metadata) : ICoordinatorCalls
{
    public Task RunAsync(object call, int leaderEpoch, CancellationToken dropped) =>
        PruneLogAsync((PruneShareLog)call, dropped);

    private Replica? FindReplica(SharePartitionId example)
    {
        if (metadata.Current.FindTopic(TopicNames.ShareGroupState) is not { } topic)
        {
            return null;
        }

        return replicas.Find(new TopicPartition(topic.Name, example.PartitionFor(topic.Partitions.Length)));
    }

    /// <summary>Deletes old records. Failures are ignored, because the next pruning deletes them too.</summary>
    private async Task PruneLogAsync(PruneShareLog prune, CancellationToken dropped)
    {
        if (FindReplica(prune.Example) is not { } replica)
        {
            return;
        }

        // The first call of a pruning only asks for the log end offset. The second call deletes the records.
        if (prune.Before is not { } offset)
        {
            prune.LogEnd = replica.Log.LogEndOffset;
            return;
        }

        var reply = new TaskCompletionSource<(ErrorCode Error, long LogStartOffset)>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Actor.Tell(new ReplicaActor.MoveLogStart(offset, reply), ActorRefs.NoSender);
        await reply.Task.WaitAsync(dropped).ConfigureAwait(false);
    }
}
