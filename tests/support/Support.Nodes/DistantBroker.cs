using Milena.Client;
using Milena.Protocol;

namespace Milena.Support.Nodes;

/// <summary>A broker behind a <see cref="SlowLink"/>, for tests that count requests per record.</summary>
public sealed class DistantBroker : IAsyncDisposable
{
    public const int Records = 3000;

    /// <summary>
    /// Far below what batches carry, so that heartbeats and idle fetches on a busy machine do not matter.
    /// </summary>
    private const int MinRecordsPerRequest = 10;

    private static readonly string[] Settings =
    [
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=1",
        "transaction.state.log.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1",
    ];

    private DistantBroker(SlowLink link, InProcessCluster cluster)
    {
        Link = link;
        Cluster = cluster;
        Near = cluster[1].CreateClient();
        Far = MilenaClient.Connect(link.Address);
    }

    public SlowLink Link { get; }

    public InProcessCluster Cluster { get; }

    /// <summary>A client inside the node, whose requests are neither delayed nor counted.</summary>
    public MilenaClient Near { get; }

    /// <summary>A client at the other end of the link.</summary>
    public MilenaClient Far { get; }

    /// <summary>What <see cref="FillInputAsync"/> writes. Each value is also JSON.</summary>
    public static IEnumerable<string> Values => Enumerable.Range(0, Records).Select(number => $$"""{"n":{{number}}}""");

    /// <summary>Starts a broker with the empty topics <c>input</c> and <c>output</c>.</summary>
    public static async Task<DistantBroker> StartAsync()
    {
        var link = new SlowLink();
        string[] arguments = [.. link.BrokerArguments, .. Settings.SelectMany(setting => new[] { "--set", setting })];
        var broker = new DistantBroker(link, await InProcessCluster.StartedAsync(nodes: 1, arguments));
        await broker.Near.Admin.CreateTopicAsync("input", 1);
        await broker.Near.Admin.CreateTopicAsync("output", 1);
        return broker;
    }

    /// <summary>Writes tiny batches, so that a reader cannot pass by taking one batch per request.</summary>
    public async Task FillInputAsync()
    {
        foreach (var values in Values.Chunk(MinRecordsPerRequest / 2))
        {
            foreach (var value in values)
            {
                await Near.PostAsync<string, string>("input", null, value);
            }

            await Near.Producer.FlushAsync();
        }
    }

    /// <summary>Reads <see cref="Records"/> committed values.</summary>
    public async Task<List<string>> ReadAsync(string topic)
    {
        var timeout = Wait.Token();
        await using var consumer = Near.CreateConsumer<byte[], string>(
            [topic], group: null, new ConsumerOptions { ReadCommitted = true });
        List<string> values = [];
        while (values.Count < Records)
        {
            values.AddRange((await consumer.NextBatchAsync(timeout)).Select(record => record.Value!));
        }

        return values;
    }

    /// <exception cref="InvalidOperationException">
    /// The link has carried no request of these kinds, or too many.
    /// </exception>
    public void AssertBatched(params ApiKey[] keys)
    {
        var requests = keys.Sum(Link.CountRequests);
        if (requests is 0 or > Records / MinRecordsPerRequest)
        {
            var counts = string.Join(", ", keys.Select(key => $"{Link.CountRequests(key)} {key}"));
            throw new InvalidOperationException($"{Records} records took these requests: {counts}.");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Far.DisposeAsync();
        await Near.DisposeAsync();
        await Cluster.DisposeAsync();
        await Link.DisposeAsync();
    }
}
