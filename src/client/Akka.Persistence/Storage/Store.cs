using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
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
    private Store(ExtendedActorSystem system, string path)
    {
        var setup = system.Settings.Setup.Get<PersistenceSetup>();
        Options = PersistenceSection.Read(system.Settings.Config, path, setup.HasValue ? setup.Value.Configure : null);
        Topics = new Topics(system.GetMilenaClient(), Options);
        Payloads = new Payloads(system, Options);
        var deletions = new Deletions(Topics);
        Reader = new EventReader(Topics, deletions);
        Writer = new EventWriter(Topics, Payloads, deletions);
        Snapshots = new Snapshots(Topics, Payloads, deletions, Options.MaxSnapshots);
    }

    public PersistenceOptions Options { get; }

    public Topics Topics { get; }

    public Payloads Payloads { get; }

    public EventReader Reader { get; }

    public EventWriter Writer { get; }

    public Snapshots Snapshots { get; }

    public Incarnations Incarnations { get; } = new();

    public static Store GetForPlugin(ActorSystem system, Config plugin) =>
        GetOrCreate(system, plugin.GetString("settings", PersistenceSection.Default));

    public static Store GetOrCreate(ActorSystem system, string path) =>
        system.WithExtension<Stores, StoresProvider>().ByPath
            .GetOrAdd(path, static (section, owner) => new Store(owner, section), (ExtendedActorSystem)system);

    private sealed class Stores : IExtension
    {
        public ConcurrentDictionary<string, Store> ByPath { get; } = new();
    }

    private sealed class StoresProvider : ExtensionIdProvider<Stores>
    {
        public override Stores CreateExtension(ExtendedActorSystem system) => new();
    }
}
