using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Event;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Hosting;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Client;
using Milena.Client.Akka;
using Milena.Support;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

[CollectionDefinition(Name)]
public sealed class SharedBroker : ICollectionFixture<MilenaFixture>
{
    public const string Name = "broker";
}

/// <summary>An actor system that Akka.Hosting has set up with the journal.</summary>
internal sealed class Application(IHost host, string topic) : IAsyncDisposable
{
    /// <summary>
    /// Generous limits, so that repeated failures or a slow machine trip no circuit breaker or timeout.
    /// </summary>
    public const string Settings = """
        akka { loglevel = OFF, stdout-loglevel = OFF }
        milena.persistence.soft-delete = on
        akka.persistence.journal.milena.recovery-event-timeout = 10m
        akka.persistence.journal.milena.circuit-breaker { max-failures = 10000, call-timeout = 10m }
        audit-journal { recovery-event-timeout = 10m, circuit-breaker.call-timeout = 10m }
        akka.persistence.snapshot-store.milena.circuit-breaker { max-failures = 10000, call-timeout = 10m }
        """;

    /// <summary>The setting that <see cref="RecordWarnings"/> needs.</summary>
    public const string LogsWarnings = "akka.loglevel = WARNING";

    public string Topic => topic;

    public ActorSystem System => host.Services.GetRequiredService<ActorSystem>();

    public MilenaReadJournal Queries => System.GetMilenaReadJournal();

    public static string NewTopic() => $"events-{Guid.NewGuid():N}";

    public static Task<Application> StartAsync(
        MilenaClient client, string? topic = null, Action<PersistenceOptions>? configure = null,
        Action<AkkaPersistenceJournalBuilder>? journal = null, string hocon = "")
    {
        topic ??= NewTopic();
        return StartAsync(
            topic, akka => akka.AddHocon(hocon, HoconAddMode.Prepend).WithMilenaClient(client).WithMilenaPersistence(
                topic,
                options =>
                {
                    options.Partitions = 3;
                    options.RefreshInterval = TimeSpan.FromMilliseconds(10);
                    options.AddJson<Booked>().AddJson<Unwritable>();
                    configure?.Invoke(options);
                },
                journal));
    }

    public static async Task<Application> StartAsync(string topic, Action<AkkaConfigurationBuilder> configure)
    {
        var host = new HostBuilder()
            .ConfigureServices(
                services => services.AddAkka("test", akka => configure(akka.AddHocon(Settings, HoconAddMode.Prepend))))
            .Build();
        await host.StartAsync(Wait.Token());
        return new Application(host, topic);
    }

    public Recorded<string> RecordWarnings()
    {
        Recorded<string> warnings = [];
        var listener = System.ActorOf(
            actor => actor.Receive<Warning>((warning, _) => warnings.Add($"{warning.Message}")));
        System.EventStream.Subscribe(listener, typeof(Warning));
        return warnings;
    }

    public Task<PersistenceHealthCheckResult> CheckJournalAsync(string plugin = MilenaPersistence.JournalId) =>
        global::Akka.Persistence.Persistence.Instance.Apply(System).CheckJournalHealthAsync(plugin, Wait.Token());

    public Task<Incarnation> RecoverAsync(string persistenceId, Recovery? recovery = null) =>
        Incarnation.StartAsync(System, persistenceId, recovery);

    /// <summary>Recovers the actor, then persists each event separately.</summary>
    public async Task<Incarnation> WriteAsync(string persistenceId, params IEnumerable<object> events)
    {
        var actor = await RecoverAsync(persistenceId);
        Assert.All(await actor.PersistEachAsync([.. events]), outcome => Assert.IsType<Stored>(outcome));
        return actor;
    }

    public async Task<IReadOnlyList<T>> ToListAsync<T, TMaterialized>(Source<T, TMaterialized> source) =>
        await source.RunWith(Sink.Seq<T>(), System.Materializer()).InTime();

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync(Wait.Token());
        host.Dispose();
    }
}

internal sealed record Booked(int Amount);

/// <summary>An event whose serialization fails, because JSON cannot represent NaN.</summary>
internal sealed record Unwritable(double Amount = double.NaN);
