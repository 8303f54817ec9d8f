using System.Text.Json;
using Milena.Client;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class StalledSourceTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    [SkippableFact]
    public async Task A_source_with_unacknowledged_records_is_reported_as_retrying_but_an_idle_source_is_not()
    {
        Skip.IfNot(TestProfile.IsNightly, "it waits for a minute; PROFILE=nightly has it");
        var acknowledgement = new TaskCompletionSource();
        var transport = new WatchedTransport
        {
            Responded = (_, request) => IsHeld(request) ? acknowledgement.Task : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, connect.BrokerAddress);
        await connect.StopWorkerAsync(connect.Worker);
        var worker = await connect.StartWorkerAsync(client);
        await CreateSourceAsync("idle");
        await connect.ReadAsync("idle", 3);
        await CreateSourceAsync("held");

        var stalled = await connect.WhenStatusAsync("held", IsRetrying);
        Assert.Contains("have not acknowledged", $"{stalled}", StringComparison.Ordinal);
        Assert.False(IsRetrying(await connect.WhenStateAsync("idle", "RUNNING")));

        acknowledgement.SetResult();
        await connect.WhenStatusAsync("held", status => !IsRetrying(status));
        await connect.StopWorkerAsync(worker);
    }

    private static bool IsHeld(IRequestMessage request) => request is ProduceRequest { TopicData: [{ Name: "held" }] };

    private static bool IsRetrying(JsonElement status) =>
        status.GetProperty("tasks").EnumerateArray().Any(task => task.TryGetProperty("retrying", out _));

    private Task<JsonElement> CreateSourceAsync(string name) =>
        connect.CreateAsync(
            name, ("connector.class", typeof(CountingSource).FullName!), ("topic", name), ("count", "3"));
}
