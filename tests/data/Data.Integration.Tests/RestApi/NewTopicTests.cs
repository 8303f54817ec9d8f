using System.Text.Json.Nodes;
using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Data.Integration.Tests.RestApi.V2;
using Milena.Protocol;
using Milena.RestProxy;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi;

public sealed class NewTopicTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    /// <remarks>Clients that are notified that there is no such topic send the record again.</remarks>
    [Fact]
    public async Task A_record_on_its_way_to_a_new_topic_is_waited_for()
    {
        var time = new FakeTimeProvider();
        var options = new RestOptions { Time = time };
        var asked = NewSignal();
        var released = NewSignal();
        var transport = new WatchedTransport
        {
            Responded = (key, _) => key == ApiKey.Produce ? HoldAsync() : Task.CompletedTask,
        };
        await using var rest = await RestInTest.StartAsync(
            milena.Broker, options, MilenaClient.Connect(transport, milena.Broker.BootstrapServers));
        var cluster = (string)(await rest.GetAsync("/v3/clusters")).Expect(200)["data"]![0]!["cluster_id"]!;
        var older = await SendWithDelayedResponseAsync(
            () => rest.PostAsync(
                $"/topics/{RestV2.NewName("late")}", RestV2.Parse("""{"records":[{"value":1}]}"""), RestV2.Json));
        Assert.Equal(0, (int?)older.Expect(200)["offsets"]![0]!["offset"]);
        var newer = await SendWithDelayedResponseAsync(
            () =>
                rest.PostAsync(
                    $"/v3/clusters/{cluster}/topics/{RestV2.NewName("late")}/records",
                    new JsonObject { ["value"] = RestV2.Parse("""{"type":"JSON","data":1}""") }));
        Assert.Equal(0, (int?)newer.Expect(200)["offset"]);

        async Task<T> SendWithDelayedResponseAsync<T>(Func<Task<T>> send)
        {
            asked = NewSignal();
            released = NewSignal();
            var response = send();
            await asked.Task.InTime();
            time.Advance(2 * options.CreationTimeout);
            released.SetResult();
            return await response;
        }

        // The client may send the record again, where the broker is slow to lead the new topic. Then nothing holds it.
        Task HoldAsync()
        {
            asked.TrySetResult();
            return released.Task;
        }

        static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
