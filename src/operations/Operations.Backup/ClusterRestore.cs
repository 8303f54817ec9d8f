using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>Writes what <see cref="ClusterBackup"/> has copied into a cluster.</summary>
/// <remarks>
/// Records keep their offsets where the cluster allows it, and each log forks at the backup's end. The progress is in
/// the cluster itself, so that the same call continues an interrupted restore.
/// </remarks>
public sealed class ClusterRestore(MilenaClient client, IBackupStore store)
{
    /// <summary>Partitions are written in parallel, because each often waits for the cluster.</summary>
    private const int MaxConcurrentPartitions = 8;

    private static readonly ProducerOptions RestoreProducerOptions = new()
    {
        Compression = CompressionCodec.Zstd,
        MaxRequestBytes = RestoreSettings.MaxRecordBytes,
        BufferBytes = RestoreSettings.MaxRecordBytes,
        BatchBytes = PartitionRestore.BatchBytes,
    };

    private readonly AdminClient _admin = client.Admin;
    private readonly RestoreSettings _settings = new(client.Admin);

    /// <summary>Checks every file and then the cluster, and restores only if both checks pass.</summary>
    /// <param name="progress">Receives the number of bytes done and their total. Each file is read twice.</param>
    /// <exception cref="BackupException">
    /// The backup is incomplete or damaged, or conflicts with topics in the cluster.
    /// </exception>
    /// <exception cref="ClientException">The cluster does not respond, or refuses something.</exception>
    public async Task<RestoreResult> RunAsync(
        RestoreOptions options, Action<long, long>? progress = null, CancellationToken cancellation = default)
    {
        var manifest = await BackupManifest.FindAsync(store, cancellation).ConfigureAwait(false)
            ?? throw new BackupException(
                $"{store.PathOf(BackupManifest.FileName)} is missing: {store.Name} holds no backup, "
                    + "or one that was not completed.");
        var topics = SelectTopics(manifest, options);
        var reader = CreateReader(topics, readsPerFile: options.CheckOnly ? 1 : 2, progress);
        await reader.VerifyFilesAsync(topics, cancellation).ConfigureAwait(false);

        var notes = new List<string>();
        var cluster = await _admin.DescribeClusterAsync(cancellation: cancellation).ConfigureAwait(false);
        var planner = new RestorePlanner(_admin, options, cluster.Brokers.Count, notes);
        var plans = await planner.PlanTopicsAsync(topics, cancellation).ConfigureAwait(false);
        if (DisplacedSinks.Describe(plans) is { } risk)
        {
            notes.Add(risk);
            options.ReportRisk?.Invoke(risk);
        }

        var groups = new GroupRestore(_admin, notes);
        if (options.CheckOnly)
        {
            await groups.WarnOfMembersAsync(topics, cancellation).ConfigureAwait(false);
            return CreateResult(await CountRecordsAsync(plans, cancellation).ConfigureAwait(false));
        }

        if (!options.TopicsOnly)
        {
            // Without the cluster-wide retention, old records could be deleted during the restore.
            var maxReplicas = planner.CanGrow ? int.MaxValue : cluster.Brokers.Count;
            await ClusterSettings.RestoreAsync(_admin, manifest.Settings ?? [], maxReplicas, notes, cancellation)
                .ConfigureAwait(false);
        }

        var marks = new AppendMarks(_admin, topics, notes);
        plans = await marks.SetMarksAsync(plans, cancellation).ConfigureAwait(false);
        await _settings.PrepareTopicsAsync(plans, DateTimeOffset.UtcNow, cancellation).ConfigureAwait(false);
        var data = plans.FindAll(plan => plan.Saved.Stage != CopyStage.Jobs);
        var records = await RestoreTopicsAsync(data, reader, groups, marks, cancellation).ConfigureAwait(false);

        // A running service starts a job as soon as it reads it, so everything that jobs need comes first.
        var jobs = plans.FindAll(plan => plan.Saved.Stage == CopyStage.Jobs);
        var access = new ClusterAccess(_admin, notes);
        if (!options.TopicsOnly)
        {
            await access.RestoreAccessOfJobsAsync(manifest, jobs, cancellation).ConfigureAwait(false);
        }

        records += await RestoreTopicsAsync(jobs, reader, groups, marks, cancellation).ConfigureAwait(false);
        if (!options.TopicsOnly)
        {
            await access.RestoreQuotasAndRulesAsync(manifest, cancellation).ConfigureAwait(false);
        }

        await marks.RemoveMarksAsync(cancellation).ConfigureAwait(false);
        return CreateResult(records);

        RestoreResult CreateResult(long recordCount)
        {
            NoteNewOffsets(plans, notes);
            notes.AddRange(plans.Select(plan => plan.MisplacedKeys.CreateNote()).OfType<string>());
            notes.AddRange(options.TopicsOnly ? [] : manifest.Missing);
            return new RestoreResult(plans.Count, recordCount, groups.RestoredCount, notes);
        }
    }

    private List<BackupTopic> SelectTopics(BackupManifest manifest, RestoreOptions options)
    {
        var topics = manifest.Topics.Where(topic => options.IsWanted(topic.Name)).ToList();
        if (topics.Count == 0 && manifest.Topics.Count > 0)
        {
            throw new BackupException(
                $"None of the {manifest.Topics.Count} topics in {store.Name} is to be restored. "
                    + "Look at the names that were asked for.");
        }

        if (options.Generation is not { } generation)
        {
            return topics;
        }

        return topics.ConvertAll(newest =>
            manifest.AllGenerations.FirstOrDefault(topic => topic.Name == newest.Name && topic.Generation == generation)
            ?? throw new BackupException(
                $"{store.Name} has no generation {generation} of the topic '{newest.Name}'. "
                    + $"Its newest is {newest.Generation}."));
    }

    private BackupReader CreateReader(List<BackupTopic> topics, int readsPerFile, Action<long, long>? progress)
    {
        var files = topics.SelectMany(topic => topic.Partitions).SelectMany(partition => partition.Files);
        var totalBytes = files.Sum(file => file.Bytes) * readsPerFile;
        var bytesDone = 0L;
        var gate = new Lock();
        return new BackupReader(store, bytes =>
        {
            lock (gate)
            {
                bytesDone += bytes;
                progress?.Invoke(bytesDone, totalBytes);
            }
        });
    }

    /// <summary>Counts what a restore would write. It reads only the partitions that may leave records out.</summary>
    private async Task<long> CountRecordsAsync(List<TopicRestorePlan> plans, CancellationToken cancellation)
    {
        var reader = new BackupReader(store, reportProgress: _ => { });
        var total = 0L;
        foreach (var plan in plans)
        {
            foreach (var (number, partition) in plan.Saved.Partitions.Index())
            {
                var start = plan.KeepsOffsets ? plan.GetLogStartOffset(partition) : 0;
                if (partition.Uncommitted.Count == 0 && partition.Files.All(file => file.First >= start))
                {
                    total += partition.Records;
                    continue;
                }

                total += await reader.ReadRecordsAsync(plan.Saved, number, cancellation)
                    .LongCountAsync(record => record.Offset >= start, cancellation)
                    .ConfigureAwait(false);
            }
        }

        return total;
    }

    /// <summary>Writes the topics' records and group offsets, and then releases the topics.</summary>
    /// <returns>The number of restored records.</returns>
    private async Task<long> RestoreTopicsAsync(
        List<TopicRestorePlan> plans,
        BackupReader reader,
        GroupRestore groups,
        AppendMarks marks,
        CancellationToken cancellation)
    {
        var total = 0L;
        var parallelism =
            new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrentPartitions, CancellationToken = cancellation };
        await using var producer = client.CreateProducer(RestoreProducerOptions);
        foreach (var stage in plans.GroupBy(plan => plan.Saved.Stage).OrderByDescending(stage => stage.Key))
        {
            var partitions = stage.SelectMany(plan => plan.Saved.Partitions.Select((_, number) => (plan, number)));
            await Parallel.ForEachAsync(partitions, parallelism, async (partition, stop) =>
            {
                var (plan, number) = partition;
                var restore = new PartitionRestore(client, plan, number, groups);
                var records = reader.ReadRecordsAsync(plan.Saved, number, stop);
                var count = plan.KeepsOffsets
                    ? await restore.WriteAtOffsetsAsync(records, stop).ConfigureAwait(false)
                    : await restore.ProduceRecordsAsync(producer, records, stop).ConfigureAwait(false);
                Interlocked.Add(ref total, count);
            }).ConfigureAwait(false);
        }

        await groups.CommitAsync(cancellation).ConfigureAwait(false);
        await marks.MarkFilledAsync(plans, cancellation).ConfigureAwait(false);
        await _settings.FinishTopicsAsync(plans, cancellation).ConfigureAwait(false);
        return total;
    }

    private static void NoteNewOffsets(List<TopicRestorePlan> plans, List<string> notes)
    {
        var topics = plans.Where(plan => !plan.KeepsOffsets).Select(plan => plan.Name).ToList();
        if (topics.Count == 0)
        {
            return;
        }

        var features = StatefulFeatures.All.Where(feature => feature.StoresOffsets).Select(feature => feature.Name);
        notes.Add(
            $"The records of these topics get new offsets: {string.Join(", ", topics)}. Offsets that are stored "
                + $"outside groups no longer name the same records, which affects: {string.Join(", ", features)}. "
                + "To keep offsets, restore into a Milena cluster of this release that does not have the topics.");
    }
}
