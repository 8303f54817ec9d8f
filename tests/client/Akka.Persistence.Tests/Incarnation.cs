using System.Threading.Channels;
using Akka.Actor;
using Akka.Persistence;
using Milena.Support;

namespace Milena.Akka.Persistence.Tests;

internal sealed record Stored(long SequenceNr);

internal sealed record Rejected(Exception Cause);

internal sealed record Failed(Exception Cause);

/// <summary>Drives one persistent actor from a test, and collects the responses of the persistence plug-ins.</summary>
internal sealed class Incarnation
{
    private readonly Channel<object> _reports = Channel.CreateUnbounded<object>();
    private readonly IActorRef _actor;

    private Incarnation(ActorSystem system, string persistenceId, Recovery recovery, string plugin) =>
        _actor = system.ActorOf(Props.Create(() => new Puppet(persistenceId, recovery, plugin, _reports.Writer)));

    public SnapshotOffer? Snapshot { get; private set; }

    public List<object> Replayed { get; } = [];

    public long RecoveredSequenceNr { get; private set; }

    /// <summary>Starts the actor and waits for its recovery. If recovery fails, throws the cause.</summary>
    /// <param name="plugin">The journal's plug-in id, or empty for the default journal.</param>
    public static async Task<Incarnation> StartAsync(
        ActorSystem system, string persistenceId, Recovery? recovery = null, string plugin = "")
    {
        var incarnation = new Incarnation(system, persistenceId, recovery ?? Recovery.Default, plugin);
        while (true)
        {
            switch (await incarnation.NextAsync())
            {
                case Failed failed:
                    throw failed.Cause;
                case Stored recovered:
                    incarnation.RecoveredSequenceNr = recovered.SequenceNr;
                    return incarnation;
                case SnapshotOffer offer:
                    incarnation.Snapshot = offer;
                    break;
                case var replayed:
                    incarnation.Replayed.Add(replayed);
                    break;
            }
        }
    }

    /// <returns>The outcome of the last event.</returns>
    public async Task<object> PersistAtomicallyAsync(params object[] events) =>
        (await RunAsync(actor => actor.PersistAll(events, _ => actor.ReportStored()), events.Length))[^1];

    /// <summary>Gives the journal one batch with an atomic write for each event.</summary>
    public Task<List<object>> PersistEachAsync(params object[] events) =>
        RunAsync(
            actor => Array.ForEach(events, each => actor.PersistAsync(each, _ => actor.ReportStored())), events.Length);

    public async Task<SnapshotMetadata> SaveSnapshotAsync(object snapshot) =>
        (await AskAsync<SaveSnapshotSuccess>(actor => actor.SaveSnapshot(snapshot))).Metadata;

    public Task DeleteEventsAsync(long toSequenceNr) =>
        AskAsync<DeleteMessagesSuccess>(actor => actor.DeleteMessages(toSequenceNr));

    public async Task<T> AskAsync<T>(Action<Eventsourced> command) =>
        Assert.IsType<T>((await RunAsync(command, outcomes: 1))[0]);

    /// <returns>The outcomes. The list ends early at a failure, because a failure stops the actor.</returns>
    private async Task<List<object>> RunAsync(Action<Puppet> command, int outcomes)
    {
        _actor.Tell(command);
        List<object> seen = [];
        while (seen.Count < outcomes && seen is not [.., Failed])
        {
            seen.Add(await NextAsync());
        }

        return seen;
    }

    private Task<object> NextAsync() => _reports.Reader.ReadAsync().AsTask().InTime();

    private sealed class Puppet : UntypedPersistentActor
    {
        private readonly ChannelWriter<object> _reports;

        public Puppet(string persistenceId, Recovery recovery, string plugin, ChannelWriter<object> seen)
        {
            PersistenceId = persistenceId;
            Recovery = recovery;
            JournalPluginId = plugin;
            _reports = seen;
        }

        public override string PersistenceId { get; }

        public override Recovery Recovery { get; }

        public void ReportStored() => _reports.TryWrite(new Stored(LastSequenceNr));

        protected override void OnRecover(object message) =>
            _reports.TryWrite(message is RecoveryCompleted ? new Stored(LastSequenceNr) : message);

        protected override void OnCommand(object message)
        {
            if (message is Action<Puppet> command)
            {
                command(this);
            }
            else
            {
                _reports.TryWrite(message);
            }
        }

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) =>
            _reports.TryWrite(new Rejected(cause));

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
            _reports.TryWrite(new Failed(cause));

        protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
            _reports.TryWrite(new Failed(reason));
    }
}
