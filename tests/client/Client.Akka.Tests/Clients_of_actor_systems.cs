using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Milena.Client.Akka.Tests;

public sealed class Clients_of_actor_systems(NodeFixture node) : StreamTest(node)
{
    [Fact]
    public async Task Actors_use_the_client_that_their_system_was_given()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddAkka("given", akka => akka
            .WithActors((system, registry) => registry.Register<Greeter>(system.ActorOf(Props.Create(() => new Greeter()))))
            .WithMilenaClient(Address));
        using var host = builder.Build();
        await host.StartAsync(Patience);
        var sender = await host.Services.GetRequiredService<IRequiredActor<Greeter>>().GetAsync(Patience);
        Assert.Equal(new RecordPosition("given", 0, 0), await sender.Ask<RecordPosition>("hello", Patience));
        var client = host.Services.GetRequiredService<ActorSystem>().GetMilenaClient();
        await host.StopAsync(Patience);
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await client.SendAsync("given", "key", "value", Patience));
    }

    [Fact]
    public async Task A_client_among_the_services_is_that_of_the_actor_system()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddSingleton(Client);
        builder.Services.AddAkka("found", _ => { });
        using var host = builder.Build();
        await host.StartAsync(Patience);
        Assert.Same(Client, host.Services.GetRequiredService<ActorSystem>().GetMilenaClient());
        await host.StopAsync(Patience);
    }

    [Fact]
    public void An_actor_system_without_a_client_says_how_to_get_one() =>
        Assert.Contains("WithMilenaClient", Assert.Throws<InvalidOperationException>(() => System.GetMilenaClient()).Message);

    private sealed class Greeter : ReceiveActor
    {
        public Greeter()
        {
            var client = Context.System.GetMilenaClient();
            Receive<string>(text => client.SendAsync("given", "key", text, CancellationToken.None).AsTask().PipeTo(Sender));
        }
    }
}
