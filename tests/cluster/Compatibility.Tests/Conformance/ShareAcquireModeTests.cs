using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// Runs the Java share consumer against three nodes. With an exact record limit, it treats its brokers differently,
/// which one node cannot show.
/// </summary>
[Trait("Set", "Full")]
public sealed class ShareAcquireModeTests : IDisposable
{
    private const int Records = 300;
    private const string Topic = "jobs-none";

    private readonly NodeProcess[] _nodes = [new(), new(), new()];

    private string Address => _nodes[0].Address;

    public void Dispose()
    {
        foreach (var node in _nodes)
        {
            node.Dispose();
        }
    }

    [SkippableFact]
    public async Task A_Java_consumer_gets_the_records_of_all_brokers_in_each_acquire_mode()
    {
        await StartClusterAsync();
        Assert.Contains(Topic, ClientPrograms.Run("java", "produce", Address, "jobs", $"{Records}"));
        Assert.Equal(_nodes.Length, ReadMetadata().Topics[0].Partitions.DistinctBy(each => each.LeaderId).Count());

        foreach (var mode in (string[])["batch_optimized", "record_limit"])
        {
            var deliveries = await ConsumeAllAsync(mode);
            Assert.Distinct(deliveries);
        }
    }

    private async Task StartClusterAsync()
    {
        var members = Array.ConvertAll(_nodes, _ => $"127.0.0.1:{FreePorts.InARow(2)}");
        NodeProcess StartNode(int index) => SharedNode.Start(
            _nodes[index],
            "--node-id", $"{index + 1}", "--cluster-listen", members[index], "--join", string.Join(',', members),
            "--set", "group.share.min.heartbeat.interval.ms=300", "--set", "group.share.heartbeat.interval.ms=300");
        await Task.WhenAll(_nodes.Select((_, index) => Task.Run(() => StartNode(index))));
        Wait.Until(
            () => TryReadMetadata()?.Brokers.Count == _nodes.Length,
            () => _nodes[0].Output,
            "all brokers are registered");
    }

    private MetadataResponse ReadMetadata() =>
        TryReadMetadata() ?? throw new IOException($"The node closed the connection. Its log:\n{_nodes[0].Output}");

    /// <returns>Null if the node closes the connection, as it can while the cluster forms.</returns>
    private MetadataResponse? TryReadMetadata()
    {
        using var wire = new WireClient("127.0.0.1", _nodes[0].Port);
        var request = new MetadataRequest { Topics = [new() { Name = Topic }], AllowAutoTopicCreation = false };
        return (MetadataResponse?)wire.Ask(ApiKey.Metadata, 12, request);
    }

    /// <returns>The partition and offset of each delivery.</returns>
    private async Task<List<string>> ConsumeAllAsync(string mode)
    {
        var group = $"workers-{mode}";
        NodeProcess.Run("config", "set", "group", group, "share.auto.offset.reset=earliest", "--server", Address)
            .EnsureSuccess();
        using var consumer = ClientPrograms.Start("java", "share-group", Address, Topic, group, mode);
        try
        {
            var deliveries = new List<string>();
            while (deliveries.Count < Records)
            {
                var line = await consumer.StandardOutput.ReadLineAsync().InTime();
                Assert.True(line is not null, $"The consumer has ended after {deliveries.Count} records.");
                deliveries.Add(line);
            }

            return deliveries;
        }
        finally
        {
            consumer.Kill();
        }
    }
}
