using Milena.Client;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Connect.Runtime;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

[Trait("Set", "Full")]
public sealed class WorkerFailureTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    /// <summary>Tolerates record errors, and adds a transform that runs out of memory on the first record.</summary>
    private static readonly (string, string)[] Tolerant =
        [("errors.tolerance", "all"), ("transforms", "hungry"), ("transforms.hungry.type", "Hungry")];

    [Fact]
    public async Task A_tolerant_source_does_not_skip_a_record_after_running_out_of_memory()
    {
        await connect.CreateAsync(
            "hungry-source", [("connector.class", "CountingSource"), ("topic", "made"), ("count", "3"), .. Tolerant]);

        Assert.Equal("1", (await connect.ReadAsync("made", 1))[0].Value);
    }

    [Fact]
    public async Task A_tolerant_sink_does_not_dead_letter_a_record_after_running_out_of_memory()
    {
        await connect.Client.SendAsync("taken", "1", "1");
        await connect.Client.SendAsync("taken", "2", "2");
        (string, string)[] sink =
            [("connector.class", "KeepingSink"), ("topics", "taken"), ("errors.deadletterqueue.topic.name", "dead")];
        await connect.CreateAsync("hungry-sink", [.. sink, .. Tolerant]);

        await KeepingSink.RecordsOf("hungry-sink").WhenCountAsync(1);

        Assert.Equal(1L, KeepingSink.RecordsOf("hungry-sink").First().Value);
    }

    [Fact]
    public async Task An_internal_topic_reader_retries_a_record_after_running_out_of_memory()
    {
        var timeout = Wait.Token();
        var applied = new List<string?>();
        var tries = 0;
        await using var topic = new CompactedTopic(connect.Client, "state", 1, Apply, null, new CapturedLogs());
        await topic.OpenAsync(timeout);

        await topic.WriteAsync([new("a", [1]), new("b", [2]), new("c", [3])], timeout);

        Assert.Equal(["a", "b", "c"], applied);

        void Apply(ConsumedRecord<string, byte[]> record)
        {
            tries++;
            if (tries == 2)
            {
                throw new InsufficientMemoryException();
            }

            applied.Add(record.Key);
        }
    }

    /// <param name="failing">
    /// The API whose first request fails: Metadata while the worker looks for its topics, or DescribeConfigs while it
    /// opens them.
    /// </param>
    [Theory]
    [InlineData(ApiKey.Metadata)]
    [InlineData(ApiKey.DescribeConfigs)]
    public async Task A_worker_logs_a_startup_failure_and_retries(ApiKey failing)
    {
        await connect.CreateAsync(
            $"before-{failing}", ("connector.class", "CountingSource"), ("topic", "before"), ("count", "1"));
        var failures = 0;
        var transport = new WatchedTransport { Asking = FailOnce };
        await using var client = MilenaClient.Connect(transport, connect.BrokerAddress, new ClientOptions());

        var worker = await connect.StartWorkerAsync(client);

        using var http = new HttpClient { Timeout = Wait.Timeout };
        Assert.Contains(
            $"before-{failing}",
            await http.GetStringAsync(new Uri(worker.Address, "/connectors")),
            StringComparison.Ordinal);
        await connect.WhenLoggedAsync($"and tries again: No {failing}");
        await connect.StopWorkerAsync(worker);

        void FailOnce(ApiKey key, IRequestMessage request)
        {
            if (key == failing && Interlocked.Increment(ref failures) == 1)
            {
                throw new InsufficientMemoryException($"No {failing}");
            }
        }
    }
}
