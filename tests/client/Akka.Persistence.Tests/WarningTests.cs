using System.Runtime.Serialization;
using System.Text.Json.Serialization;
using Akka.Event;
using Akka.Hosting;
using Akka.Persistence;
using Milena.Client;
using Milena.Client.Akka;
using Milena.Model;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

/// <summary>Recoveries that may be wrong, but that an application may also intend.</summary>
[Collection(SharedBroker.Name)]
public sealed class WarningTests(MilenaFixture milena)
{
    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task An_actor_without_events_in_a_partition_that_has_removed_records_is_reported()
    {
        await using var app = await StartAsync(topic: null, options => options.Partitions = 1);
        await app.WriteAsync("a", new Booked(1));
        await Client.Admin.DeleteRecordsAsync(new TopicPartition(app.Topic, 0), 1);

        Assert.Contains("'a' has no events", await RecoverWithWarningAsync(app), StringComparison.Ordinal);
        await using var accepting =
            await Application.StartAsync(Client, app.Topic, hocon: "milena.persistence.accept-removed-events = on");
        await RecoverHealthyAsync(accepting);
    }

    [Fact]
    public async Task A_stored_member_that_its_type_lacks_is_reported_or_refused()
    {
        await using var old = await StartAsync(topic: null, options => options.AddJson<Deposited>("paid"));
        await old.WriteAsync("a", new Deposited(1));
        await using var renamed = await StartAsync(old.Topic, options => options.AddJson<Renamed>("paid"));
        await using var strict = await StartAsync(old.Topic, options => options.AddJson<Strict>("paid"));

        Assert.Contains("$.amount", await RecoverWithWarningAsync(renamed), StringComparison.Ordinal);
        await Assert.ThrowsAsync<SerializationException>(() => strict.RecoverAsync("a"));
        await using var retired = await StartAsync(old.Topic, options => options.AddJson<Retired>("paid"));
        await RecoverHealthyAsync(retired);
    }

    [Fact]
    public async Task The_default_serializer_is_reported_in_an_application_with_added_types()
    {
        await using var app = await StartAsync(topic: null, configure: null);
        await app.WriteAsync("a", new Renamed(1));

        Assert.Contains("akka-serialization", await RecoverWithWarningAsync(app), StringComparison.Ordinal);
        await using var trusting = await StartAsync(app.Topic, options => options.AkkaSerialization = true);
        await RecoverHealthyAsync(trusting);
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("milena.persistence.akka-serialization = on", 0)]
    public async Task Without_added_types_the_default_serializer_is_only_logged_once(string hocon, int warningCount)
    {
        const string Marker = "The recovery has ended.";
        var topic = Application.NewTopic();
        await using var app = await Application.StartAsync(
            topic,
            akka => akka.AddHocon($"{Application.LogsWarnings}\n{hocon}", HoconAddMode.Prepend)
                .WithMilenaClient(Client)
                .WithMilenaPersistence(topic));
        await app.WriteAsync("a", new Renamed(1), new Renamed(2));
        var warnings = app.RecordWarnings();

        await RecoverHealthyAsync(app);

        app.System.Log.Warning(Marker);
        var logged = await warnings.WhenAsync(texts => texts.Contains(Marker));
        Assert.Equal(warningCount, logged.Count(text => text.Contains("akka-serialization", StringComparison.Ordinal)));
    }

    private static async Task<string> RecoverWithWarningAsync(Application app)
    {
        var warnings = app.RecordWarnings();
        await app.RecoverAsync("a");
        var warning = (await warnings.WhenCountAsync(1))[0];
        var health = await app.CheckJournalAsync();
        Assert.Equal((PersistenceHealthStatus.Degraded, warning), (health.Status, health.Description));
        return warning;
    }

    private static async Task RecoverHealthyAsync(Application app)
    {
        await app.RecoverAsync("a");
        Assert.Equal(PersistenceHealthStatus.Healthy, (await app.CheckJournalAsync()).Status);
    }

    private Task<Application> StartAsync(string? topic, Action<PersistenceOptions>? configure) =>
        Application.StartAsync(Client, topic, configure, hocon: Application.LogsWarnings);

    private sealed record Renamed(int Cents);

    private sealed record Retired
    {
        [JsonIgnore]
        public int Amount { get; init; }
    }

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
    private sealed record Strict(int Cents);
}
