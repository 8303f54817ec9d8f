using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Client.Hosting;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices;

/// <summary>Runs typical hosts, including the examples from the hosting guide, and checks their results.</summary>
[Trait("Set", "Full")]
public sealed class HostingExampleTests(NodeFixture node) : HostTest(node)
{
    private static readonly TaskCompletionSource<string?> Billed = new();

    [Fact]
    public void Every_example_in_the_guide_appears_in_this_file() =>
        Assert.Empty(PageExamples.MissingHere("develop/dotnet-hosting"));

    [Fact]
    public async Task An_application_has_a_client_a_consumer_and_a_health_check()
    {
        var builder = new HostApplicationBuilder();
        builder.Configuration.AddInMemoryCollection(
        [
            KeyValuePair.Create("Milena:Addresses", (string?)Address),
            KeyValuePair.Create("Milena:Producer:Compression", (string?)"Zstd"),
        ]);

        builder.Services.AddMilenaClient(builder.Configuration.GetSection("Milena"));
        builder.Services.AddHealthChecks().AddMilenaClient();
        builder.Services.AddMilenaConsumer<string, string, BillingHandler>("orders", group: "billing");

        using var host = builder.Build();
        await host.StartAsync(Deadline);
        await Observer.SendAsync("orders", "alice", "2 apples", Deadline);
        Assert.Equal("2 apples", await Billed.Task.WaitAsync(Deadline));
        await host.StopAsync(Deadline);
    }

    [Fact]
    public async Task A_failing_record_goes_to_the_dead_letter_topic()
    {
        var builder = new HostApplicationBuilder();
        var services = builder.Services;
        var address = Address;
        services.AddScoped<Shop>();

        services.AddMilenaClient(address, options => options with { ClientId = "shop" });
        services.AddMilenaConsumer<string, string>(
            "returns",
            group: "shop",
            async (record, scope, stopping) =>
                await scope.GetRequiredService<Shop>().TakeBackAsync(record.Value, stopping),
            new HostedConsumerOptions
            {
                RetryBackoff = TimeSpan.FromMilliseconds(100),
                MaxAttempts = 3,
                DeadLetterTopic = "returns-failed",
            });

        using var host = builder.Build();
        await host.StartAsync(Deadline);
        await Observer.SendAsync("returns", "alice", "half an apple", Deadline);
        await using var failed = Observer.CreateConsumer<string, string>(["returns-failed"], group: null);
        Assert.Equal("half an apple", (await failed.NextAsync(Deadline)).Value);
        await host.StopAsync(Deadline);
    }

    private sealed class Shop
    {
        public Task TakeBackAsync(string? what, CancellationToken stopping)
        {
            if (!stopping.IsCancellationRequested)
            {
                throw new InvalidOperationException($"Nobody takes {what} back.");
            }

            return Task.FromCanceled(stopping);
        }
    }

    private sealed class BillingHandler : IRecordHandler<string, string>
    {
        public Task HandleAsync(ConsumedRecord<string, string> record, CancellationToken stopping)
        {
            Billed.TrySetResult(record.Value);
            return Task.CompletedTask;
        }
    }
}
