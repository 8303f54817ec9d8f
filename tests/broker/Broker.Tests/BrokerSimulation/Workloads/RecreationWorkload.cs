using Milena.Model;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Creates, writes, reads and deletes a topic under one name, again and again. Each new topic must become usable, and
/// show no record of an earlier one.
/// </summary>
internal sealed class RecreationWorkload(SimulatedCluster cluster) : IWorkload
{
    private const string Topic = "recreated";

    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(3);

    private readonly SimulatedClient _client = cluster.CreateClient("recreation");

    public Task RunAsync()
    {
        var admin = new TopicAdmin(_client);
        return _client.RepeatThroughFaultsAsync(MaxPause, async () =>
        {
            var partitions = await admin.CreateTopicAsync(Topic, partitionCount: 1);

            // Delete some topics at once, while their replicas are still starting.
            if (cluster.HaveFaultsEnded || _client.Random.Chance(0.5))
            {
                await WriteAndReadAsync(partitions[0]);
            }

            await admin.DeleteTopicAsync(partitions[0].TopicId);
        });
    }

    /// <summary>No topic is left. <see cref="ReplicaComparison"/> has checked that its logs are gone.</summary>
    public Task CheckAsync() => Task.CompletedTask;

    private async Task WriteAndReadAsync(SimulatedPartition partition)
    {
        var content = new RecordContent("topic", Uuid.ToText(partition.TopicId));
        var request = partition.CreateProduceRequest(
            RecordContent.BuildBatch(new RecordBatchBuilder(), _client.NowMs, content));
        var leader = _client.RouteToLeader(partition);
        await leader.SendAsync(request, response => SimulatedPartition.ResultOf(response).ErrorCode);
        var reader = new PartitionReader(leader, partition);
        List<StoredRecord> records = [];

        // A new leader may not know yet that the record is committed.
        while (!records.Exists(record => record.Content == content))
        {
            records.AddRange(await reader.FetchOnceAsync());
        }

        leader.Disconnect();
        if (records.Find(record => record.Content != content) is { } foreign)
        {
            throw new ViolationException($"The new {content} has a record of {foreign.Content}.");
        }
    }
}
