using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <content>
/// A leader of a tiered topic whose disk was replaced. Its log must continue after the last record in the store. If it reused earlier offsets,
/// consumers would miss the new records, and the new objects would replace the old ones.
/// </content>
public sealed partial class ReplicaActor
{
    /// <summary>Tiered storage has answered a leader that has no records.</summary>
    /// <param name="End">The offset after the last record in the store; 0 if it has none.</param>
    internal sealed record StoreEnds(long End) : INoSerializationVerificationNeeded;

    /// <summary>The role that this replica takes when the store has answered.</summary>
    private Assign? _heldBack;
    private bool _hasAskedStore;

    /// <remarks>
    /// If other replicas are in sync with this empty replica, the partition really is empty. In leader epoch 0 there were no records to lose.
    /// </remarks>
    private bool HasPerhapsLostRecords(PartitionRegistration registration) =>
        !_hasAskedStore && _host.Tiers is not null && registration is { LeaderEpoch: > 0, Isr.Length: 1 }
        && _replica is { Log: { LogEndOffset: 0, Settings.RemoteStorageEnable: true }, History.Epochs.Latest: null };

    private void AskStore(Assign assign)
    {
        _heldBack = assign;
        _replica.WaitsForStore = true;
        // The role change makes TierUpkeep query the store.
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
            _logger.Warning("{0}: there are no records on this disk. It goes on at {1}, behind those in the tiered storage",
                _replica.TopicPartition, answer.End);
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
