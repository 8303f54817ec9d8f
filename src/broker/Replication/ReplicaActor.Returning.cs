using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <content>
/// A leader whose disk was replaced, of a topic with tiered storage. Its records go on behind those that the store has: with offsets that were given out before, consumers would miss
/// the new ones, and their copies would take the place of the old ones.
/// </content>
public sealed partial class ReplicaActor
{
    /// <summary>The tiered storage has answered a leader that holds nothing.</summary>
    /// <param name="End">Behind the last record there; 0 where it has none.</param>
    internal sealed record StoreEnds(long End) : INoSerializationVerificationNeeded;

    /// <summary>The role that this replica takes up when the store has answered.</summary>
    private Assign? _heldBack;
    private bool _hasAskedStore;

    /// <remarks>Where other replicas are in sync with this one, the partition is empty. A first leader has nothing to lose.</remarks>
    private bool HasPerhapsLostRecords(PartitionRegistration registration) =>
        !_hasAskedStore && _host.Tiers is not null && registration is { LeaderEpoch: > 0, Isr.Length: 1 }
        && _replica.Log is { LogEndOffset: 0, Settings.RemoteStorageEnable: true, LeaderEpochs.Latest: null };

    private void AskStore(Assign assign)
    {
        _heldBack = assign;
        _replica.WaitsForStore = true;
        // This has the store asked.
        WaitToLead(assign.Registration);
    }

    private void OnStoreEnds(StoreEnds answer)
    {
        if (_heldBack is not { } assign)
        {
            return;
        }

        _hasAskedStore = true;
        if (answer.End > 0)
        {
            _logger.Warning("{0}: there are no records on this disk. It goes on at {1}, behind those in the tiered storage", _replica.TopicPartition, answer.End);
            try
            {
                _replica.Log.TruncateFullyAndStartAt(answer.End);
            }
            catch (LogIOException e)
            {
                _logger.Error(e, "{0} cannot be written", _replica.TopicPartition);
                GiveUpDisk();
                return;
            }

            ScheduleFileDeletion();
        }

        OnAssign(assign);
    }
}
