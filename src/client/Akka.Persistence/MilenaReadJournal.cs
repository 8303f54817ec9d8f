using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Milena.Akka.Persistence.Query;
using Milena.Akka.Persistence.Storage;
using AkkaPersistence = Akka.Persistence.Persistence;

namespace Milena.Akka.Persistence;

/// <summary>The plug-in that gives a <see cref="MilenaReadJournal"/>. Akka creates it from the configuration.</summary>
public sealed class MilenaReadJournalProvider(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    /// <inheritdoc/>
    public IReadJournal GetReadJournal() =>
        new MilenaReadJournal(system, config.GetString("write-plugin", MilenaPersistence.JournalId));
}

/// <summary>
/// The queries of Akka.Persistence.Query. Events of one persistence id come in their order; there is no order across
/// partitions.
/// </summary>
/// <remarks>
/// Only the queries by persistence id use the key index and leave out deleted events. The others read the whole topic.
/// </remarks>
public sealed class MilenaReadJournal :
    IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery, IEventsByTagQuery, ICurrentEventsByTagQuery,
    IAllEventsQuery, ICurrentAllEventsQuery, IPersistenceIdsQuery, ICurrentPersistenceIdsQuery
{
    /// <summary>The id of the read journal plug-in.</summary>
    public const string Identifier = "akka.persistence.query.journal.milena";

    private readonly Store _store;
    private readonly EventAdapters _adapters;

    internal MilenaReadJournal(ExtendedActorSystem system, string journalId)
    {
        if (!system.Settings.Config.HasPath(journalId))
        {
            throw new ConfigurationException(
                $"The configuration has no journal {journalId}. Add {nameof(MilenaPersistence)}.Configuration to it.");
        }

        var journal = system.Settings.Config.GetConfig(journalId);
        _store = Store.GetForPlugin(system, journal);
        _adapters = AkkaPersistence.Instance.Apply(system).AdaptersFor(journalId);
    }

    /// <summary>
    /// Stored and new events of one persistence id, within inclusive bounds. An event's offset is its sequence number.
    /// </summary>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(
        string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        CreateSource(
            cancellation => ReadByIdAsync(
                persistenceId, fromSequenceNr, toSequenceNr, _store.Options.RefreshInterval, cancellation));

    /// <summary>As <see cref="EventsByPersistenceId"/>, but completes after the stored events.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(
        string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        CreateSource(
            cancellation =>
                ReadByIdAsync(persistenceId, fromSequenceNr, toSequenceNr, refreshInterval: null, cancellation));

    /// <summary>Stored and new events with a tag.</summary>
    /// <inheritdoc cref="AllEvents" path="/param"/>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset? offset = null) =>
        CreateSource(
            cancellation => ScanAsync(offset, isLive: true, stored => stored.Tags.Contains(tag), cancellation));

    /// <summary>As <see cref="EventsByTag"/>, but completes after the stored events.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset? offset = null) =>
        CreateSource(
            cancellation => ScanAsync(offset, isLive: false, stored => stored.Tags.Contains(tag), cancellation));

    /// <summary>Stored and new events of all persistence ids.</summary>
    /// <param name="offset">
    /// The <see cref="JournalOffset"/> of the last processed event. Null or <see cref="NoOffset"/> for the beginning.
    /// </param>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset? offset = null) =>
        CreateSource(cancellation => ScanAsync(offset, isLive: true, _ => true, cancellation));

    /// <summary>As <see cref="AllEvents"/>, but completes after the stored events.</summary>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset? offset = null) =>
        CreateSource(cancellation => ScanAsync(offset, isLive: false, _ => true, cancellation));

    /// <summary>Each persistence id once, when it has its first event.</summary>
    public Source<string, NotUsed> PersistenceIds() => CreatePersistenceIdSource(isLive: true);

    /// <summary>As <see cref="PersistenceIds"/>, but completes after the stored ids.</summary>
    public Source<string, NotUsed> CurrentPersistenceIds() => CreatePersistenceIdSource(isLive: false);

    private static Source<T, NotUsed> CreateSource<T>(Func<CancellationToken, IAsyncEnumerable<T>> read) =>
        Source.FromGraph(new EnumerableSource<T>(read));

    private Source<string, NotUsed> CreatePersistenceIdSource(bool isLive) =>
        CreateSource(
            cancellation =>
                TopicScan.ReadAsync(_store, offset: null, isLive, stored => stored.IsFirst, cancellation))
            .Select(found => found.Event.PersistenceId);

    private async IAsyncEnumerable<EventEnvelope> ReadByIdAsync(
        string persistenceId,
        long from,
        long to,
        TimeSpan? refreshInterval,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var session = await _store.OpenForQueryAsync(cancellation).ConfigureAwait(false);
        var events = session.Reader.ReadAsync(persistenceId, from, to, refreshInterval, deletedTo: null, cancellation);
        await foreach (var stored in events.ConfigureAwait(false))
        {
            // A sequence number cannot name a part, so a query that resumes within an event repeats all its parts.
            var before = new Sequence(stored.SequenceNr - 1);
            var after = new Sequence(stored.SequenceNr);
            foreach (var envelope in await CreateEnvelopesAsync(stored, _ => before, after, cancellation)
                .ConfigureAwait(false))
            {
                yield return envelope;
            }
        }
    }

    private async IAsyncEnumerable<EventEnvelope> ScanAsync(
        Offset? offset,
        bool isLive,
        Func<StoredEvent, bool> matches,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var found in TopicScan.ReadAsync(
            _store, offset, isLive, matches, cancellation).ConfigureAwait(false))
        {
            var envelopes = await CreateEnvelopesAsync(found.Event, found.GetOffsetWithin, found.After, cancellation)
                .ConfigureAwait(false);
            foreach (var envelope in envelopes.Skip(found.EmittedParts))
            {
                yield return envelope;
            }
        }
    }

    /// <summary>
    /// An event adapter may turn one stored event into several. Only the last of them gets the offset
    /// <paramref name="after"/>, so that a query that resumes from an earlier one does not skip the rest.
    /// </summary>
    /// <param name="getOffsetWithin">Returns the offset behind the given number of parts.</param>
    private async ValueTask<IEnumerable<EventEnvelope>> CreateEnvelopesAsync(
        StoredEvent stored, Func<int, Offset> getOffsetWithin, Offset after, CancellationToken cancellation)
    {
        var persistent = await stored.DeserializeAsync(_store.Payloads, cancellation).ConfigureAwait(false);
        var adapter = _adapters.Get(persistent.Payload.GetType());
        var events = adapter.FromJournal(persistent.Payload, persistent.Manifest).Events.ToList();
        return events.Select((adapted, index) =>
        {
            var offset = index == events.Count - 1 ? after : getOffsetWithin(index + 1);
            return new EventEnvelope(
                offset,
                persistent.PersistenceId,
                persistent.SequenceNr,
                adapted,
                persistent.Timestamp,
                [.. stored.Tags]);
        });
    }
}
