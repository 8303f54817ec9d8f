using Microsoft.Extensions.Logging.Abstractions;
using Milena.Model;
using Milena.Storage;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

public sealed class MetadataScrubTests
{
    private static readonly string[] Scrubbing = ["--set", "milena.scrub.interval-ms=10"];

    [Theory]
    [InlineData("changed")]
    [InlineData("deleted")]
    public async Task A_sole_voter_finds_damage_in_its_metadata_log_and_replaces_it_from_memory(string damage)
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, Scrubbing);
        cluster.CreateTopic(askedAt: 1, "orders", replicationFactor: 1);
        var folder = Path.Combine(cluster.FolderOf(1), $"{TopicNames.ClusterMetadata}-0");
        var segment = LogFiles.Path(folder, 0, LogFiles.LogSuffix);
        var disk = PhysicalDisk.Instance;
        if (damage == "deleted")
        {
            disk.DeleteFile(segment);
        }
        else
        {
            using var file = disk.Open(segment, FileOpenMode.Existing);
            file.Write(disk.ReadAll(segment).AsSpan().IndexOf("orders"u8), "O"u8);
        }

        var exit = await cluster[1].Ended.InTime();
        await cluster.StopAsync(1);
        var restarted = await cluster.StartOnceAsync(1, NullLoggerFactory.Instance, more: Scrubbing);

        Assert.True(exit.StartAgain, exit.Reason);
        Assert.NotNull(restarted.Metadata.Current.FindTopic("orders"));
        var scrubber = restarted.Replicas.Repairs.Scrubber;
        await Wait.UntilAsync(() => scrubber.Passes >= 5, () => "further passes over the logs");
        Assert.False(restarted.Ended.IsCompleted);
    }
}
