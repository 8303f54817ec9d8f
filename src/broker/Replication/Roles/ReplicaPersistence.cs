using Akka.Event;
using Akka.Persistence;

namespace Milena.Replication;

/// <summary>
/// A replica actor's persistent state: how it is recovered, changed and published as <see cref="Replica.History"/>.
/// </summary>
internal sealed class ReplicaPersistence(Eventsourced actor, Replica replica, ILoggingAdapter logger)
{
    private readonly ReplicaHistory _journalStateAtStart = ReplicaFactJournal.GetCurrentHistory(replica.Log);

    /// <summary>
    /// The state that events are applied to. Decisions read the published <see cref="Replica.History"/>.
    /// </summary>
    private ReplicaHistory _state = ReplicaHistory.Empty;

    public void Apply(ReplicaFact fact) => _state = _state.Apply(fact);

    public void OnRecoveryCompleted()
    {
        // A replay does not describe this log if it was empty (the journal did not find the log), or if the previous
        // actor's last write arrived during it. Nothing is published then, so readers use the journal's current state.
        var isReplayValid = actor.LastSequenceNr > 0
            && ReplicaFactJournal.GetCurrentHistory(replica.Log) == _journalStateAtStart;
        if (isReplayValid)
        {
            VerifyAndPublishState(_journalStateAtStart);
        }
    }

    /// <summary>Persists and applies an event, and then continues. No other command is handled meanwhile.</summary>
    public void Persist(ReplicaFact fact, Action then)
    {
        _state = replica.History;
        actor.Persist(fact, persisted =>
        {
            Apply(persisted);
            VerifyAndPublishState(ReplicaFactJournal.GetCurrentHistory(replica.Log));
            then();
        });
    }

    /// <summary>
    /// Persists what the log has already done, and then continues. Other commands are handled meanwhile.
    /// </summary>
    public void PersistInBackground(ReplicaFact fact, Action then) => actor.PersistAsync(fact, _ => then());

    /// <summary>
    /// Publishes the state. If it contradicts the journal's files, the files are used, because truncating by wrong
    /// leader epochs would remove committed records.
    /// </summary>
    private void VerifyAndPublishState(ReplicaHistory journalState)
    {
        if (_state.LogStartOffset != journalState.LogStartOffset
            || !_state.Epochs.Starts.SequenceEqual(journalState.Epochs.Starts))
        {
            logger.Warning(
                "{0}: the journal gives other leader epochs or another log start offset than the log's files; the files are used",
                replica.TopicPartition);
            _state = journalState;
        }

        replica.PublishHistory(_state, journalState);
    }
}
