using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Client.Akka;
using Milena.Support;

namespace Milena.Client.Tests.ActorSystems;

public sealed class ActorSystemClientTests(NodeFixture node) : StreamTest(node)
{
    [Fact]
    public async Task Actors_use_the_client_that_their_system_was_given()
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddAkka("given", akka => akka
            .WithActors(
                (system, registry) => registry.Register<Greeter>(system.ActorOf(Props.Create(() => new Greeter()))))
            .WithMilenaClient(Address));
        using var host = builder.Build();
        await host.StartAsync(Deadline);
        var sender = await host.Services.GetRequiredService<IRequiredActor<Greeter>>().GetAsync(Deadline);
        Assert.Equal(new RecordPosition("given", 0, 0), await sender.Ask<RecordPosition>("hello", Deadline));
        var client = host.Services.GetRequiredService<ActorSystem>().GetMilenaClient();
        await host.StopAsync(Deadline);
        await Assert.ThrowsAsync<ObjectDisposedException>(
            async () => await client.SendAsync("given", "key", "value", Deadline));
    }

    [Fact]
    public async Task An_actor_system_uses_the_client_registered_in_dependency_injection()
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddSingleton(Client);
        builder.Services.AddAkka("found", _ => { });
        using var host = builder.Build();
        await host.StartAsync(Deadline);
        Assert.Same(Client, host.Services.GetRequiredService<ActorSystem>().GetMilenaClient());
        await host.StopAsync(Deadline);
    }

    [Fact]
    public void An_actor_system_without_a_client_says_how_to_get_one() =>
        Assert.Contains(
            "WithMilenaClient", Assert.Throws<InvalidOperationException>(() => System.GetMilenaClient()).Message);

    [Fact]
    public async Task The_documented_configuration_creates_a_client_and_its_settings()
    {
        var page = await File.ReadAllTextAsync(Checkout.PathOf("docs/develop/akka.md"), Deadline);
        // The test's address overrides the documented one, as when a configuration is merged from several files.
        using var system = ActorSystem.Create("configured", ConfigurationFactory
            .ParseString(
                $"milena.client.kafka-clients {{ \"bootstrap.servers\" = \"{Address}\", max.request.size = 1000 }}")
            .WithFallback(page.Split("```hocon")[1].Split("```")[0])
            .WithFallback("milena.committer.max-interval = 1s"));
        var defaultSettings = ConsumerSettings<string, string>.Create(system);
        var audit = ConsumerSettings<string, string>.Create(system, "audit-consumer");
        Assert.Equal(
            ("billing", false, TimeSpan.FromSeconds(2)),
            (defaultSettings.Group, defaultSettings.Options.ReadCommitted, defaultSettings.RevokeTimeout));
        Assert.Equal(("audit", true, 100), (audit.Group, audit.Options.ReadCommitted, audit.Options.MaxBatchRecords));
        Assert.Equal(
            TimeSpan.FromMilliseconds(50), ProducerSettings<string, string>.Create(system).TransactionInterval);
        Assert.Equal(
            new CommitterSettings { MaxBatch = 200, MaxInterval = TimeSpan.FromSeconds(1) },
            CommitterSettings.Create(system));
        await defaultSettings.Client.SendAsync("configured", "key", "value", Deadline);
        await Assert.ThrowsAsync<ClientException>(
            async () => await defaultSettings.Client.SendAsync("configured", "key", new string('x', 2000), Deadline));
        await system.Terminate();
        await Assert.ThrowsAsync<ObjectDisposedException>(
            async () => await defaultSettings.Client.SendAsync("configured", "key", "value", Deadline));
    }

    [Theory]
    [InlineData("milena.consumer.stop-timout = 1s", "milena.consumer.stop-timout")]
    [InlineData("milena.consumer.stop-timeout = soon", "milena.consumer.stop-timeout")]
    [InlineData("mine.kafka-clients.max.poll.records = many", "mine.kafka-clients.max.poll.records")]
    [InlineData("milena.client.kafka-clients.security.protocol = TLS", "security.protocol")]
    [InlineData("mine = 3", "no section mine")]
    public void The_error_for_an_invalid_setting_names_the_setting(string setting, string named)
    {
        using var system = ActorSystem.Create("wrong", ConfigurationFactory.ParseString(setting)
            .WithFallback($"milena.client.kafka-clients.bootstrap.servers = \"{Address}\""));
        var error = Assert.Throws<ConfigurationException>(
            () => ConsumerSettings<string, string>.Create(
                system, setting.StartsWith("mine", StringComparison.Ordinal) ? "mine" : null));
        Assert.Contains(named, error.Message, StringComparison.Ordinal);
    }

    private sealed class Greeter : ReceiveActor
    {
        public Greeter()
        {
            var client = Context.System.GetMilenaClient();
            Receive<string>(
                text => client.SendAsync("given", "key", text, CancellationToken.None).AsTask().PipeTo(Sender));
        }
    }
}
