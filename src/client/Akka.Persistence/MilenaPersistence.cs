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

    /// <summary>
    /// Defines the plug-ins and makes them the default. Use it as a fallback of a configuration that is written in
    /// HOCON.
    /// </summary>
    public static Config Configuration { get; } = ConfigurationFactory.FromResource(
        "reference.conf", typeof(MilenaPersistence).Assembly);

    /// <summary>
    /// Keeps events in a topic, and snapshots in <c>&lt;topic&gt;-state</c>. Missing topics are created at their first
    /// use.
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
            // Create the store now, so that invalid options fail at startup instead of at the first recovery.
            .StartActors((system, _) => { Store.GetOrCreate(system, PersistenceSection.Default); });
    }

    /// <summary>The queries over the events of the journal <see cref="JournalId"/>.</summary>
    public static MilenaReadJournal GetMilenaReadJournal(this ActorSystem system) =>
        system.ReadJournalFor<MilenaReadJournal>(MilenaReadJournal.Identifier);

    private sealed class HostedJournal() : JournalOptions(isDefault: true)
    {
        public override string Identifier { get; set; } = "milena";

        protected override Config InternalDefaultConfig => Configuration.GetConfig(JournalId);
    }
}
