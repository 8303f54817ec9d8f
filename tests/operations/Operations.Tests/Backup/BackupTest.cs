using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Backup;
using Milena.Operations.Records;
using Milena.Operations.Tests.Mirrors;
using Milena.Support;

namespace Milena.Operations.Tests.Backup;

/// <summary>Backs up the topics of one test from a shared cluster, and restores them in another.</summary>
public abstract class BackupTest(TwoClusters clusters) : IDisposable
{
    protected static readonly Dictionary<string, string> EagerCompaction = new()
    {
        ["cleanup.policy"] = "compact",
        ["segment.ms"] = "1",
        ["min.cleanable.dirty.ratio"] = "0",
    };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-backup-");

    /// <summary>The name of the test's main topic and group, and the prefix of its others.</summary>
    protected string Name { get; } = $"saved{Guid.NewGuid():N}";

    protected TwoClusters Clusters => clusters;

    protected MilenaClient Source => clusters.Source.Client;

    protected MilenaClient Target => clusters.Target.Client;

    public void Dispose()
    {
        _folder.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    protected async Task<BackupResult> BackUpAsync(MilenaClient? client = null, bool pausesCommits = true)
    {
        using var store = new FolderStore(_folder.FullName);
        return await new ClusterBackup(client ?? Source, store) { PausesCommits = pausesCommits }
            .RunAsync(topic => topic.StartsWith(Name, StringComparison.Ordinal), cancellation: Wait.Token());
    }

    protected async Task<RestoreResult> RestoreAsync(
        MilenaClient? client = null, int? generation = null, bool append = false, bool topicsOnly = true)
    {
        using var store = new FolderStore(_folder.FullName);
        var options = new RestoreOptions(_ => true, new Dictionary<string, string>(), append, TopicsOnly: topicsOnly)
        {
            Generation = generation,
        };
        return await new ClusterRestore(client ?? Target, store).RunAsync(options, cancellation: Wait.Token());
    }

    protected async Task CommitOffsetAsync(string topic, long offset)
    {
        var offsets = new Dictionary<TopicPartition, CommittedOffset> { [new(topic, 0)] = new(offset, "") };
        (await Source.Admin.AlterGroupOffsetsAsync(Name, offsets)).ThrowIfFailed();
    }

    protected async Task<long> ReadRestoredOffsetAsync(string group) =>
        Assert.Single(await Target.Admin.ListGroupOffsetsAsync(group)).Value.Offset;

    /// <summary>The committed records of a topic's first partition.</summary>
    protected static async Task<List<(long Offset, string Key, string Value)>> ReadRecordsAsync(
        MilenaClient client, string topic)
    {
        var ends = await client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest);
        var window = new Dictionary<int, (long, long)> { [0] = (0, ends[0].Offset!.Value) };
        await using var reader = new WindowReader(client, topic, partitions: 1, readCommitted: true);
        return await reader.StreamAsync(window, _ => { }, Wait.Token())
            .Select(raw => (raw.Record.Offset, ToText(raw.Record.Key), ToText(raw.Record.Value)))
            .ToListAsync();

        static string ToText(byte[]? bytes) => Encoding.UTF8.GetString(bytes ?? []);
    }
}
