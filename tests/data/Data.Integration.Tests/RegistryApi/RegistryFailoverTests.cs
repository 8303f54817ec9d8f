using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class RegistryFailoverTests
{
    private const int Writers = 4;
    private const int SchemasBeforeKill = 20;
    private const int SchemasAfterKill = 20;

    [Fact]
    public async Task Killing_the_topic_leader_loses_no_schema_and_duplicates_no_id()
    {
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Nodes = 3 });
        await using var first = await StartAsync(broker);
        await using var second = await StartAsync(broker, first.Topic);
        await first.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        var leader = (await broker.Client.Admin.DescribeTopicAsync(first.Topic)).Partitions[0].Leader!.Value;
        var registered = new Dictionary<int, string>();
        var number = 0;
        var isKilled = false;
        var readyForKill = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var targetCount = int.MaxValue;
        var writing = Enumerable.Range(0, Writers).Select(writer => Task.Run(async () =>
        {
            while (registered.Count < Volatile.Read(ref targetCount))
            {
                var schema = Record($"User{Interlocked.Increment(ref number)}", "id:int");
                var response =
                    await (writer % 2 == 0 ? first : second).PostAsync("/subjects/users/versions", Body(schema));
                if (response.Status != 200)
                {
                    // A registration may fail only after the leader has been killed.
                    Assert.True(Volatile.Read(ref isKilled), response.Text);
                    continue;
                }

                lock (registered)
                {
                    registered.Add((int)response.Json["id"]!, schema);
                    if (registered.Count == SchemasBeforeKill)
                    {
                        readyForKill.SetResult();
                    }
                }
            }
        })).ToList();
        await Task.WhenAny([readyForKill.Task, .. writing]);
        Volatile.Write(ref isKilled, true);
        await broker.KillAsync(leader);
        Volatile.Write(ref targetCount, registered.Count + SchemasAfterKill);
        await Task.WhenAll(writing);

        await using var later = await StartAsync(broker, first.Topic);
        foreach (var (id, schema) in registered)
        {
            Assert.Equal(schema, (await later.GetAsync($"/schemas/ids/{id}/schema")).Text);
        }
    }
}
