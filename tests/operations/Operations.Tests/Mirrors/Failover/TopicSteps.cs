using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover.Producers;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover;

/// <summary>The steps that change topics in the active cluster.</summary>
internal sealed class TopicSteps(Deployment deployment, Writers writers)
{
    /// <summary>Set to one hour, so that the log cleaner runs only during a compaction step.</summary>
    private const string CompactionLag = "min.compaction.lag.ms";
    private const string OneHourMs = "3600000";

    private static readonly Dictionary<string, Dictionary<string, string>> Settings = new()
    {
        [Names.Stock] = new()
        {
            ["cleanup.policy"] = "compact",
            ["segment.ms"] = "1",
            ["min.cleanable.dirty.ratio"] = "0",
            [CompactionLag] = OneHourMs,
        },

        // As Kafka Streams creates its repartition topics.
        [Names.Repartition] = new()
        {
            ["cleanup.policy"] = "delete",
            ["retention.ms"] = "-1",
            ["segment.bytes"] = "52428800",
        },
    };

    private Site Site => deployment.Active;

    /// <param name="topic">Its name in the plan.</param>
    public async Task CreateAsync(string topic)
    {
        var name = deployment.NameOf(topic);
        await Site.Admin.CreateTopicAsync(name, 2, 1, Settings.GetValueOrDefault(topic));
        // Kafka's controller responds before its broker knows the topic.
        await Wait.UntilAsync(async () => (await Site.Admin.ListTopicsAsync()).Any(listed => listed.Name == name));
    }

    public async Task AddPartitionAsync(string topic)
    {
        var total = (await Site.GetEndOffsetsAsync(topic)).Count + 1;
        await Site.Admin.CreatePartitionsAsync(topic, total);
        await Wait.UntilAsync(async () => (await Site.GetEndOffsetsAsync(topic)).Count == total);
    }

    /// <summary>
    /// Rolls the segments, and waits until the cleaner has removed what was aborted or superseded before.
    /// </summary>
    public async Task CompactAsync()
    {
        var topic = deployment.NameOf(Names.Stock);
        var stable = await Site.GetEndOffsetsAsync(topic, isStable: true);
        await writers.TopUpAsync(topic);
        await Site.Admin.AlterConfigAsync(ConfigResource.Topic(topic), CompactionLag, "0");
        await Wait.UntilAsync(
            async () => (await Site.ReadStableAsync(topic)).FindAll(record => record.Offset < stable[record.Partition]),
            log => !log.Exists(record => record.IsAborted)
                && log.DistinctBy(record => (record.Partition, record.Key)).Count() == log.Count,
            log => $"the cleaner has left {string.Join(", ", log.Select(record => deployment.History[record.Id]))}");
        await Site.Admin.AlterConfigAsync(ConfigResource.Topic(topic), CompactionLag, OneHourMs);
    }

    /// <summary>Deletes the records of the repartition topic below its group's offsets.</summary>
    public async Task PurgeAsync()
    {
        foreach (var (partition, position) in await Site.Admin.ListGroupOffsetsAsync(
            deployment.NameOf(Names.RepartitionGroup)))
        {
            await Site.Admin.DeleteRecordsAsync(partition, position.Offset);
            foreach (var record in deployment.History.Records.Where(
                record => record.Partition == partition && record.Offset < position.Offset))
            {
                record.IsPurged = true;
            }
        }
    }
}
