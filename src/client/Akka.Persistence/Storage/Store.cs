using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Milena.Client;
using Milena.Client.Akka;

namespace Milena.Akka.Persistence.Storage;

/// <summary>The options that an application has given in code.</summary>
internal sealed class PersistenceSetup(Action<PersistenceOptions> configure) : Setup
{
    public Action<PersistenceOptions> Configure => configure;
}

/// <summary>
/// The services shared by the journal, the snapshot store and the queries that use the same configuration section.
/// </summary>
internal sealed class Store
{
    private readonly Lock _lock = new();
    private readonly MilenaClient _client;
    private readonly Stores _stores;
    private Session _session;

    private Store(ExtendedActorSystem system, string path)
    {
        var setup = system.Settings.Setup.Get<PersistenceSetup>();
        var configure = setup.HasValue ? setup.Value.Configure : null;
        var log = Logging.GetLogger(system, typeof(MilenaPersistence));
        Options = PersistenceSection.Read(system.Settings.Config, path, configure, new StoreWarnings(log));
        _stores = system.WithExtension<Stores, StoresProvider>();
        _client = system.GetMilenaClient();
        Payloads = new Payloads(system, Options);
        _session = CreateSession(createsTopics: true);
        Started = OpenTopicsAtStartAsync(_session.Topics, log);
    }

    /// <summary>Completes when the topics have been created and checked, or the failure has been logged.</summary>
    public Task Started { get; }

    public PersistenceOptions Options { get; }

    public Payloads Payloads { get; }

    public Incarnations Incarnations { get; } = new();

    public static Store GetForPlugin(ActorSystem system, Config plugin) =>
        GetOrCreate(system, plugin.GetString("settings", PersistenceSection.Default));

    public static Store GetOrCreate(ActorSystem system, string path) =>
        system.WithExtension<Stores, StoresProvider>().ByPath
            .GetOrAdd(path, static (section, owner) => new Store(owner, section), (ExtendedActorSystem)system);

    /// <summary>What the plug-ins of other sections know of an actor, which may mix them with this section's.</summary>
    public IEnumerable<Incarnation> FindInOtherSections(IActorRef? actor, string persistenceId) =>
        _stores.ByPath
            .Where(section => section.Value != this)
            .Select(section => section.Value.Incarnations.GetOrCreate(actor, persistenceId));

    /// <summary>The session from which the actor has recovered, or else the current one.</summary>
    public Session GetSession(Incarnation actor) => actor.Session ?? GetCurrentSession();

    /// <summary>Runs the first call of a recovery or query, and repeats it if the session proves outdated.</summary>
    public async Task<T> BeginReadingAsync<T>(Func<Session, Task<T>> read)
    {
        try
        {
            return await read(GetCurrentSession()).ConfigureAwait(false);
        }
        catch (LogChangedException)
        {
            return await read(GetCurrentSession()).ConfigureAwait(false);
        }
    }

    public Task<Session> OpenForQueryAsync(CancellationToken cancellation) => BeginReadingAsync(async session =>
    {
        await session.Topics.OpenAsync(cancellation).ConfigureAwait(false);
        await session.Topics.ProbeAsync(session.Topics.Events, cancellation).ConfigureAwait(false);
        return session;
    });

    private static async Task OpenTopicsAtStartAsync(Topics topics, ILoggingAdapter log)
    {
        try
        {
            await topics.OpenAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // An application may start before its cluster, or before its ACLs exist.
            log.Error(e, "The topics of '{0}' cannot be used yet. Each recovery tries again.", topics.Events);
        }
    }

    private Session GetCurrentSession()
    {
        lock (_lock)
        {
            if (_session.Topics.MayBeOutdated)
            {
                // A restore may have brought back only one of the topics so far.
                _session = CreateSession(createsTopics: false);
            }

            return _session;
        }
    }

    private Session CreateSession(bool createsTopics) =>
        new(new Topics(_client, Options, createsTopics), Payloads, Options);

    private sealed class Stores : IExtension
    {
        public ConcurrentDictionary<string, Store> ByPath { get; } = new();
    }

    private sealed class StoresProvider : ExtensionIdProvider<Stores>
    {
        public override Stores CreateExtension(ExtendedActorSystem system) => new();
    }
}
