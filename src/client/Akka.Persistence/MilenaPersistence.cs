using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using Akka.Persistence.Query;
using Milena.Akka.Persistence.Storage;

namespace Milena.Akka.Persistence;

/// <summary>
/// Makes Milena the journal and the snapshot store of an actor system. Both use the client that
/// <c>GetMilenaClient</c> returns.
/// </summary>
public static class MilenaPersistence
{
    /// <summary>The id of the journal plug-in.</summary>
    public const string JournalId = "akka.persistence.journal.milena";

    /// <summary>The id of the snapshot store plug-in.</summary>
    public const string SnapshotStoreId = "akka.persistence.snapshot-store.milena";

    /// <summary>How long an unreachable cluster delays the start of the application.</summary>
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Defines the plug-ins and makes them the default. Use it as a fallback of a configuration that is written in
    /// HOCON.
    /// </summary>
    public static Config Configuration { get; } = ConfigurationFactory.FromResource(
        "reference.conf", typeof(MilenaPersistence).Assembly);

    /// <summary>
    /// Keeps events in a topic, and snapshots in <c>&lt;topic&gt;-state</c>. Missing topics are created and existing
    /// ones are checked when the actor system starts.
    /// </summary>
    /// <param name="configure">Gets the options of the section <c>milena.persistence</c>, or else the defaults.</param>
    /// <param name="journal">Adds event adapters and health checks.</param>
    public static AkkaConfigurationBuilder WithMilenaPersistence(
        this AkkaConfigurationBuilder builder, string topic, Action<PersistenceOptions>? configure = null,
        Action<AkkaPersistenceJournalBuilder>? journal = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        var setup = new PersistenceSetup(options =>
        {
            options.Topic = topic;
            configure?.Invoke(options);
        });
        return builder.AddSetup(setup)
            .WithJournal(new HostedJournal(), journal)
            .AddHocon($"akka.persistence.snapshot-store.plugin = \"{SnapshotStoreId}\"", HoconAddMode.Prepend)
            .AddHocon(Configuration, HoconAddMode.Append)
            .StartActors((system, _) => StartStoreAsync(system));
    }

    /// <summary>The queries over the events of the journal <see cref="JournalId"/>.</summary>
    public static MilenaReadJournal GetMilenaReadJournal(this ActorSystem system) =>
        system.ReadJournalFor<MilenaReadJournal>(MilenaReadJournal.Identifier);

    /// <summary>Fails for invalid options, and lets the services that start later find the topics.</summary>
    private static async Task StartStoreAsync(ActorSystem system)
    {
        var store = Store.GetOrCreate(system, PersistenceSection.Default);
        await Task.WhenAny(store.Started, Task.Delay(MaxStartDelay)).ConfigureAwait(false);
    }

    private sealed class HostedJournal() : JournalOptions(isDefault: true)
    {
        public override string Identifier { get; set; } = "milena";

        protected override Config InternalDefaultConfig => Configuration.GetConfig(JournalId);
    }
}
