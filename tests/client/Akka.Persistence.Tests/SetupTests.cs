using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Milena.Client;
using Milena.Client.Akka;
using Milena.Model;
using Milena.Support;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

/// <summary>Settings, topics, and the examples of the guide.</summary>
[Collection(SharedBroker.Name)]
public sealed partial class SetupTests(MilenaFixture milena)
{
    private MilenaClient Client => milena.Broker.Client;

    /// <remarks>The whole program has top-level statements, so <c>DeveloperGuideTests</c> compiles it.</remarks>
    [Fact]
    public void Every_example_in_the_guide_but_the_whole_program_appears_in_this_file()
    {
        var missing = Assert.Single(PageExamples.MissingHere("develop/akka-persistence"));

        Assert.Contains("app.Run();", missing, StringComparison.Ordinal);
    }

    [Fact]
    public async Task One_line_sets_up_a_journal_whose_projection_resumes()
    {
        var address = milena.Broker.BootstrapServers;
        await using var app = await Application.StartAsync("accounts", akka =>
        {
            akka.WithMilenaClient(address)
                .WithMilenaPersistence("accounts", options => options.AddJson<IAccountEvent>());
        });
        var actor = await app.WriteAsync("a", new Tagged(new Deposited(1), Enumerable.Repeat("large", 1)));
        var stored = (await app.ToListAsync(app.Queries.CurrentAllEvents()))[0].Offset.ToString();
        await actor.PersistAtomicallyAsync(new Tagged(new Deposited(2), Enumerable.Repeat("large", 1)));
        var system = app.System;
        var saved = new TaskCompletionSource<object>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<bool> SaveAsync(object changed, string offset) =>
            Task.FromResult(offset != stored && saved.TrySetResult(changed));

        var projection = system.GetMilenaReadJournal()
            .EventsByTag("large", stored is null ? Offset.NoOffset() : JournalOffset.Parse(stored))
            .SelectAsync(1, envelope => SaveAsync(envelope.Event, envelope.Offset.ToString()))
            .RunWith(Sink.Ignore<bool>(), system.Materializer());

        await Task.WhenAny(projection, saved.Task).InTime();
        Assert.Null(projection.Exception);
        Assert.Equal(new Deposited(2), await saved.Task);
        var settings = await Client.Admin.DescribeConfigsAsync(ConfigResource.Topic("accounts"));
        Assert.Equal("-1", settings["retention.ms"].Value);
    }

    [Fact]
    public async Task The_hocon_of_the_guide_sets_up_two_journals()
    {
        var page = await File.ReadAllTextAsync(Checkout.PathOf("docs", "develop", "akka-persistence.md"));
        var hocon = string.Concat(HoconBlock().Matches(page).Select(block => block.Groups[1].Value))
            .Replace("localhost:9092", milena.Broker.BootstrapServers, StringComparison.Ordinal)
            .Replace("Shop.OrderPlaced, Shop", typeof(Deposited).AssemblyQualifiedName, StringComparison.Ordinal);
        var config = ConfigurationFactory.ParseString(Application.Settings)
            .WithFallback(hocon)
            .WithFallback(MilenaPersistence.Configuration);
        using var system = ActorSystem.Create("shop", config);

        var actor = await Incarnation.StartAsync(system, "a");
        await actor.PersistAtomicallyAsync(new Deposited(1));
        await actor.SaveSnapshotAsync("state");
        await (await Incarnation.StartAsync(system, "a", Recovery.None, "audit-journal"))
            .PersistAtomicallyAsync(new Deposited(2));

        Assert.Equal(
            """{"amount":1}""",
            Assert.Single((await Client.Keys.ReadPageAsync<string, string>("orders", "a")).Records).Value);
        Assert.Single((await Client.Keys.ReadLatestAsync<string, string>("orders-state", "snapshots/a")).Records);
        var audit = system.ReadJournalFor<MilenaReadJournal>("audit-queries").CurrentAllEvents();
        Assert.Equal(
            new Deposited(2), (await audit.RunWith(Sink.First<EventEnvelope>(), system.Materializer()).InTime()).Event);
        Assert.Equal(
            ["a"],
            await system.GetMilenaReadJournal()
                .CurrentPersistenceIds()
                .RunWith(Sink.Seq<string>(), system.Materializer())
                .InTime());
        await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance).InTime();
    }

    [Theory]
    [InlineData("partitons = 3", "milena.persistence.partitons is wrong. There is no such setting.")]
    [InlineData("max-snapshots = 1001", "milena.persistence.max-snapshots must be from 2 to 1000.")]
    [InlineData("max-snapshots = many", "milena.persistence.max-snapshots is wrong.")]
    [InlineData("json-types.x = Missing", "There is no type 'Missing'.")]
    public void The_error_for_an_invalid_setting_names_the_setting(string setting, string problem)
    {
        var config = ConfigurationFactory.ParseString($"milena.persistence {{ topic = t, {setting} }}")
            .WithFallback(MilenaPersistence.Configuration);
        using var system = ActorSystem.Create("test", config);

        Assert.Contains(
            problem,
            Assert.Throws<ConfigurationException>(system.GetMilenaReadJournal).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_topic_that_would_lose_events_is_refused_until_it_is_corrected()
    {
        var topic = Application.NewTopic();
        await Client.Admin.CreateTopicAsync(
            topic,
            2,
            configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true", ["retention.ms"] = "604800000" });
        await using var app = await Application.StartAsync(Client, topic);

        var error = await Assert.ThrowsAsync<ClientException>(() => app.RecoverAsync("a"));

        Assert.Equal($"Akka.Persistence needs retention.ms=-1 on the topic '{topic}'.", error.Message);
        await Client.Admin.AlterConfigAsync(ConfigResource.Topic(topic), "retention.ms", "-1");
        await milena.Broker.WaitForMetadataAsync();
        await app.WriteAsync("a", new Booked(1));
        Assert.Single(await app.ToListAsync(app.Queries.CurrentAllEvents(JournalOffset.Parse("0,0"))));
    }

    /// <summary>Captures the content of a fenced <c>hocon</c> code block in Markdown.</summary>
    [GeneratedRegex("^```hocon\r?$(.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex HoconBlock();
}

internal interface IAccountEvent;

internal sealed record Deposited(int Amount) : IAccountEvent;
