using Milena.Protocol;
using Milena.Replication;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>A stopped node must not touch its data directory, because a new process may already own it.</summary>
[Trait("Set", "Full")]
public sealed class NodeStopTests
{
    private const int Partitions = 100;

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_stopped_during_log_creation_leaves_no_file_open(bool killed)
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "it reads /proc");
        await using var cluster = await InProcessCluster.StartedAsync();
        var node = cluster[1];
        // Block both disk threads until the actor system terminates, so that log creation is still queued at that time.
        for (var thread = 0; thread < 2; thread++)
        {
            _ = node.Replicas.LogDirectories.RunAsync(() => node.System.WhenTerminated.Wait(Wait.Timeout));
        }

        var request = new CreateTopicsRequest
        {
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            Topics = [new() { Name = "wide", NumPartitions = Partitions, ReplicationFactor = 1 }],
        };
        cluster.Ask<CreateTopicsResponse>(1, ApiKey.CreateTopics, 7, request);
        await cluster.WhenAsync(() => node.Metadata.Current.FindTopic("wide") is not null);
        var topicId = node.Metadata.Current.FindTopic("wide")!.Id;
        var created = Enumerable.Range(0, Partitions)
            .Select(index => node.Replicas.Logs.TryPrepareAsync(new ReplicaId(topicId, index, 1)))
            .ToList();

        await (killed ? node.KillAsync() : cluster.StopAsync(1));

        Assert.DoesNotContain(false, await Task.WhenAll(created).InTime());
        Assert.DoesNotContain(OpenFiles(), path => path.StartsWith(cluster.FolderOf(1), StringComparison.Ordinal));
    }

    /// <summary>
    /// Lists the open files of this process. Skips descriptors that another test closes in the meantime.
    /// </summary>
    private static IEnumerable<string> OpenFiles() =>
        Directory.GetFileSystemEntries("/proc/self/fd")
            .Select(descriptor => new FileInfo(descriptor).LinkTarget)
            .OfType<string>();
}
