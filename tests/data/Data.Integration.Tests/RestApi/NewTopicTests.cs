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
    /// <remarks>A "topic not found" error would make the client resend a record that is already in flight.</remarks>
    [Fact]
    public async Task An_in_flight_write_to_a_new_topic_succeeds_after_the_creation_timeout()
    {
        var time = new FakeTimeProvider();
        var options = new RestOptions { Time = time };
        var responseHeld = NewSignal();
        var released = NewSignal();
        var transport = new WatchedTransport
        {
            Responded = (key, _) => key == ApiKey.Produce ? HoldAsync() : Task.CompletedTask,
        };
        await using var rest = await RestInTest.StartAsync(
            milena.Broker, options, MilenaClient.Connect(transport, milena.Broker.BootstrapServers));
        var cluster = (string)(await rest.GetAsync("/v3/clusters")).Expect(200)["data"]![0]!["cluster_id"]!;
        var v2Response = await SendWithDelayedResponseAsync(
            () => rest.PostAsync(
                $"/topics/{RestV2.NewName("late")}", RestV2.Parse("""{"records":[{"value":1}]}"""), RestV2.Json));
        Assert.Equal(0, (int?)v2Response.Expect(200)["offsets"]![0]!["offset"]);
        var v3Response = await SendWithDelayedResponseAsync(
            () =>
                rest.PostAsync(
                    $"/v3/clusters/{cluster}/topics/{RestV2.NewName("late")}/records",
                    new JsonObject { ["value"] = RestV2.Parse("""{"type":"JSON","data":1}""") }));
        Assert.Equal(0, (int?)v3Response.Expect(200)["offset"]);

        async Task<T> SendWithDelayedResponseAsync<T>(Func<Task<T>> send)
        {
            responseHeld = NewSignal();
            released = NewSignal();
            var response = send();
            await responseHeld.Task.InTime();
            time.Advance(2 * options.CreationTimeout);
            released.SetResult();
            return await response;
        }

        // The client may retry if the broker is not yet the new topic's leader. The retry's response is not delayed.
        Task HoldAsync()
        {
            responseHeld.TrySetResult();
            return released.Task;
        }

        static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
