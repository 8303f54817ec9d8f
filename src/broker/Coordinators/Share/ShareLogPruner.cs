using Akka.Actor;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Replication;

namespace Milena.Coordinators.Share;

/// <summary>
/// Executes <see cref="PruneShareLog"/> calls, which delete old records from a share coordinator's log. Failures are
/// ignored, because the next pruning deletes those records too.
/// </summary>
public sealed class ShareLogPruner(ReplicaHost replicas, MetadataStore metadata) : ICoordinatorCalls
{
    public async Task RunAsync(object call, int leaderEpoch, CancellationToken dropped)
    {
        var prune = (PruneShareLog)call;
        if (metadata.Current.FindTopic(TopicNames.ShareGroupState) is not { } topic)
        {
            return;
        }

        var partition = new TopicPartition(topic.Name, prune.Example.PartitionFor(topic.Partitions.Length));
        if (replicas.Find(partition) is not { } replica)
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
