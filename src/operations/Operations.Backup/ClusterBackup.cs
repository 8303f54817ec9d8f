using Milena.Client;

namespace Milena.Operations.Backup;

/// <summary>Copies a cluster's topics, group offsets, users, ACLs and quotas into a folder or a bucket.</summary>
/// <remarks>Records and group offsets are those of one <see cref="BackupMoment"/>.</remarks>
public sealed class ClusterBackup(MilenaClient client, IBackupStore store)
{
    private readonly AdminClient _admin = client.Admin;

    /// <summary>Whether the hashes of the users' passwords are read. Otherwise those of earlier runs stay.</summary>
    public bool IncludesPasswords { get; init; } = true;

    /// <summary>Whether brokers may delay commits, so that a busy cluster's transactions are saved whole.</summary>
    public bool PausesCommits { get; init; } = true;

    /// <summary>Copies everything, or what is new since the last run into this store.</summary>
    /// <param name="isWanted">Selects topics by name. The store's copies of other topics stay unchanged.</param>
    /// <param name="progress">Receives the number of offsets done and their total.</param>
    /// <exception cref="BackupException">
    /// The store holds another cluster's backup or a damaged one, or a topic cannot be copied.
    /// </exception>
    /// <exception cref="ClientException">The cluster does not respond, or refuses.</exception>
    public async Task<BackupResult> RunAsync(
        Func<string, bool> isWanted, Action<long, long>? progress = null, CancellationToken cancellation = default)
    {
        using var storeLock = store.Enter();
        var time = DateTimeOffset.UtcNow;
        var previous = await BackupManifest.FindAsync(store, cancellation).ConfigureAwait(false);
        var cluster = await _admin.DescribeClusterAsync(cancellation: cancellation).ConfigureAwait(false);
        if (previous is not null && previous.Cluster != cluster.Id)
        {
            throw new BackupException(
                $"{store.Name} holds a backup of the cluster {previous.Cluster}, and this is {cluster.Id}: "
                    + "choose another place.");
        }

        var report = new BackupReport(progress);
        var run = new BackupRun(client, store, new TransactionBarrier(_admin, PausesCommits), previous, time, report);
        await run.CopyTopicsAsync(isWanted, cancellation).ConfigureAwait(false);

        var manifest = CreateManifest(cluster.Id, time, run.CopiedTopics, previous);
        manifest = await new ClusterAccess(_admin, report.Warnings)
            .AddAccessAsync(manifest, previous, IncludesPasswords, cancellation)
            .ConfigureAwait(false);
        var settings = await ClusterSettings.ReadAsync(_admin, previous?.Settings ?? [], report.Warnings, cancellation)
            .ConfigureAwait(false);
        manifest = manifest with { Settings = settings, Missing = [.. report.Failures.Union(report.Warnings)] };
        var notes = await PublishManifestAsync(manifest, previous, cancellation).ConfigureAwait(false);
        if (report.Failures.Count > 0)
        {
            throw new BackupException($"{string.Join("\n", manifest.Missing)}\nEverything else is in the backup.");
        }

        return new BackupResult(manifest, run.CopiedTopics.Count, run.NewRecords, [.. manifest.Missing, .. notes])
        {
            SkippedOffsets = report.SkippedOffsets,
        };
    }

    /// <summary>A manifest with the copied topics, and all saved generations that they do not replace.</summary>
    private static BackupManifest CreateManifest(
        string? clusterId, DateTimeOffset time, IEnumerable<BackupTopic> copied, BackupManifest? previous)
    {
        var generations = copied.UnionBy(previous?.AllGenerations ?? [], topic => (topic.Name, topic.Generation))
            .OrderBy(topic => topic.Name, StringComparer.Ordinal)
            .ThenByDescending(topic => topic.Generation)
            .ToLookup(topic => topic.Name);
        var newest = generations.Select(topic => topic.First()).ToList();
        return new BackupManifest(clusterId, time, newest, Rules: [], Quotas: [], Users: [], Missing: [])
        {
            EarlierTopics = [.. generations.SelectMany(topic => topic.Skip(1))],
        };
    }

    /// <summary>Replaces the manifest, and deletes the files that the new one does not list.</summary>
    /// <returns>A note if a file cannot be deleted. That is no failure, because the backup is complete.</returns>
    private async Task<IReadOnlyList<string>> PublishManifestAsync(
        BackupManifest manifest, BackupManifest? previous, CancellationToken cancellation)
    {
        var current = manifest.Files.ToHashSet();
        var leftovers = await store.FindLeftoversAsync(current, cancellation).ConfigureAwait(false);
        var unused = leftovers.Union(previous?.Files ?? []).Except(current);
        await manifest.WriteAsync(store, cancellation).ConfigureAwait(false);
        try
        {
            foreach (var file in unused)
            {
                await store.DeleteAsync(file, cancellation).ConfigureAwait(false);
            }

            return [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [$"The backup is complete, and files that it does not need any more cannot be deleted: {e.Message}"];
        }
    }
}

/// <param name="Topics">How many topics the run has read.</param>
/// <param name="Records">How many records were new.</param>
/// <param name="Notes">Messages about data missing from the backup, and other remarks.</param>
public sealed record BackupResult(BackupManifest Manifest, int Topics, long Records, IReadOnlyList<string> Notes)
{
    /// <summary>The number of offsets that the cluster deleted before this run could copy them.</summary>
    public long SkippedOffsets { get; init; }
}
