using System.Runtime.Serialization;
using System.Text.Json.Serialization;
using Akka.Persistence;
using Milena.Client;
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
    public async Task DeleteMessages_hides_events_and_says_that_it_has_not_erased_them()
    {
        await using var app = await StartAsync(topic: null, options => options.SoftDelete = false);
        var actor = await app.WriteAsync("a", new Booked(1), new Booked(2));

        var failure = await actor.AskAsync<DeleteMessagesFailure>(persistent => persistent.DeleteMessages(1));

        Assert.Contains("not erased", failure.Cause.Message, StringComparison.Ordinal);
        Assert.Equal([new Booked(2)], (await app.RecoverAsync("a")).Replayed);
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
