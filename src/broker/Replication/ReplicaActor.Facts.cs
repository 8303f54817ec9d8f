using Akka.Event;
using Akka.Persistence;

namespace Milena.Replication;

/// <content>The actor's persistent state: how it is recovered, changed and published as <see cref="Replica.History"/>.</content>
public sealed partial class ReplicaActor
{
    /// <summary>The state that events are applied to. Decisions read the published <see cref="Replica.History"/>.</summary>
    private ReplicaHistory _state = ReplicaHistory.Empty;

    private void Apply(ReplicaFact fact) => _state = _state.Apply(fact);

    private void RecoverFacts()
    {
        var head = ReplicaFactJournal.HeadOf(_replica.Log);
        Recover<ReplicaFact>(Apply);
        Recover<RecoveryCompleted>(_ =>
        {
            // Two replays do not describe this log, and the state then starts from the journal's head: an empty one, because the journal did not
            // find the log, and one during which the last write of the previous actor arrived.
            if (LastSequenceNr > 0 && ReplicaFactJournal.HeadOf(_replica.Log) == head)
            {
                PublishState(head);
            }
        });
    }

    /// <summary>Persists and applies an event, and then continues. No other command is handled meanwhile.</summary>
    private void PersistFact(ReplicaFact fact, Action then)
    {
        _state = _replica.History;
        Persist(fact, persisted =>
        {
            Apply(persisted);
            PublishState(ReplicaFactJournal.HeadOf(_replica.Log));
            then();
        });
    }

    /// <summary>The files win over a state that contradicts them, because a truncation by wrong epochs would remove committed records.</summary>
    private void PublishState(ReplicaHistory head)
    {
        if (_state.LogStartOffset != head.LogStartOffset || !_state.Epochs.Starts.SequenceEqual(head.Epochs.Starts))
        {
            _logger.Warning("{0}: the journal gives other leader epochs or another log start offset than the log's files; the files are used",
                _replica.TopicPartition);
            _state = head;
        }

        _replica.Publish(_state, head);
    }
}
