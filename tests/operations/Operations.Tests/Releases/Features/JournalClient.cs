using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Milena.Akka.Persistence;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>Persistent actors that note each round.</summary>
/// <remarks>The recorder also compiles this file by itself, with a release's library.</remarks>
internal static class JournalClient
{
    /// <summary>Never deletes anything.</summary>
    public const string Plain = "plain";

    /// <summary>Saves a snapshot in each round, and deletes the events and snapshots before it.</summary>
    public const string Snapshotted = "snapshotted";

    /// <summary>Deletes each round's first event and all before it, without a snapshot.</summary>
    public const string Forgetful = "forgetful";

    /// <param name="round">The round whose events each actor adds; negative to only recover them.</param>
    /// <param name="moreSettings">Those of <c>milena.persistence</c> that only some libraries know.</param>
    /// <returns>The sequence number and state of each actor.</returns>
    public static async Task<string[]> RunAsync(
        string address, int round, string moreSettings, IEnumerable<string> actors)
    {
        var settings = ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.persistence.journal.milena.recovery-event-timeout = 10m
            akka.persistence.journal.milena.circuit-breaker.call-timeout = 10m
            akka.persistence.snapshot-store.milena.circuit-breaker.call-timeout = 10m
            milena.client.kafka-clients.bootstrap.servers = "{{address}}"
            milena.persistence {
              topic = journal
              partitions = 2
              {{moreSettings}}
              json-types.Noted = "{{typeof(Noted).AssemblyQualifiedName}}"
            }
            """);
        var system = ActorSystem.Create("journal", settings.WithFallback(MilenaPersistence.Configuration));
        try
        {
            return await Task.WhenAll(actors.Select(actor => RunActorAsync(system, actor, round)));
        }
        finally
        {
            await system.Terminate();
        }
    }

    private static Task<string> RunActorAsync(ActorSystem system, string id, int round)
    {
        var result = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create(() => new NoteActor(id, result))).Tell(round);
        return result.Task;
    }

    public sealed record Noted(string Text);

    private sealed class NoteActor : ReceivePersistentActor
    {
        private readonly TaskCompletionSource<string> _result;
        private string _notes = "";

        public NoteActor(string id, TaskCompletionSource<string> result)
        {
            PersistenceId = id;
            _result = result;
            Recover<Noted>(noted => _notes += noted.Text);
            Recover<SnapshotOffer>(offer => _notes = ((Noted)offer.Snapshot).Text);
            Command<int>(AddEvents);
            Command<SaveSnapshotSuccess>(_ => DeleteSnapshots(new SnapshotSelectionCriteria(LastSequenceNr - 1)));
            Command<DeleteSnapshotsSuccess>(_ => DeleteMessages(LastSequenceNr));
            Command<DeleteMessagesSuccess>(_ => Report());
            Command<SaveSnapshotFailure>(failure => result.SetException(failure.Cause));
            Command<DeleteSnapshotsFailure>(failure => result.SetException(failure.Cause));
            Command<DeleteMessagesFailure>(failure => result.SetException(failure.Cause));
        }

        public override string PersistenceId { get; }

        protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
            _result.SetException(reason);

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
            _result.SetException(cause);

        private void AddEvents(int round)
        {
            if (round < 0)
            {
                Report();
                return;
            }

            Persist(new Noted($"a{round} "), noted => _notes += noted.Text);
            Persist(new Noted($"b{round} "), FinishRound);
        }

        private void FinishRound(Noted noted)
        {
            _notes += noted.Text;
            switch (PersistenceId)
            {
                case Snapshotted:
                    SaveSnapshot(new Noted(_notes));
                    break;
                case Forgetful:
                    DeleteMessages(LastSequenceNr - 1);
                    break;
                default:
                    Report();
                    break;
            }
        }

        private void Report() => _result.SetResult($"{PersistenceId} at {LastSequenceNr}: {_notes.Trim()}");
    }
}
