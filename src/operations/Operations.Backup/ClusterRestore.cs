using System.Buffers;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;

namespace Milena.Operations.Backup;

/// <summary>How a backup is to be restored.</summary>
/// <param name="IsWanted">Chooses topics by their names.</param>
/// <param name="Settings">Settings for newly created topics. They override the settings in the backup.</param>
/// <param name="Append">Whether topics may already have records. The records of the backup are appended.</param>
/// <param name="TopicsOnly">Whether access rules, quotas and the settings of brokers and groups are left out.</param>
/// <param name="CheckOnly">Whether to only check the files and the cluster, and change nothing.</param>
public sealed record RestoreOptions(
    Func<string, bool> IsWanted,
    IReadOnlyDictionary<string, string> Settings,
    bool Append = false,
    bool TopicsOnly = false,
    bool CheckOnly = false)
{
    /// <summary>
    /// Whether topics with a key index also get the records that the cluster had deleted. Their keys then have earlier
    /// versions.
    /// </summary>
    public bool IncludeDeleted { get; init; }
}

/// <param name="Notes">Messages about anything that could not be restored exactly.</param>
public sealed record RestoreResult(int Topics, long Records, int Groups, IReadOnlyList<string> Notes);

/// <summary>Writes what <see cref="ClusterBackup"/> has copied into a cluster.</summary>
/// <remarks>
/// Records get new offsets, because a cluster assigns them itself, without gaps. Group offsets are translated, so that
/// each group continues at the same record. Only topics with a key index keep their offsets: see
/// <see cref="KeyTopicRestore"/>.
/// </remarks>
public sealed class ClusterRestore(MilenaClient client, IBackupStore store)
{
    /// <summary>
    /// Topic settings that could make the broker reject or alter restored records, or deliver scheduled ones. These
    /// settings are applied only after the records are written.
    /// </summary>
    private static readonly string[] DeferredSettings =
        [
            TimestampType,
            MaxMessageBytes,
            Schedules.PausedSetting,
            "message.timestamp.before.max.ms",
            "message.timestamp.after.max.ms",
            "message.timestamp.difference.max.ms",
            "confluent.key.schema.validation",
            "confluent.value.schema.validation"
        ];

    /// <summary>
    /// Lifts the timestamp limits, so that records keep their timestamps. By default a topic refuses those more than an
    /// hour ahead.
    /// </summary>
    private static readonly KeyValuePair<string, string>[] UnlimitedTimestamps =
        [
            new("message.timestamp.before.max.ms", $"{long.MaxValue}"),
            new("message.timestamp.after.max.ms", $"{long.MaxValue}"),
        ];

    private const string TimestampType = "message.timestamp.type";
    private const string MaxMessageBytes = "max.message.bytes";

    /// <summary>Partitions are written in parallel, because each often waits for the cluster.</summary>
    private const int MaxConcurrentPartitions = 8;

    private const int ChecksumBufferBytes = 128 << 10;

    /// <summary>The size limits are high because a record may be as large as the brokers' maximum request.</summary>
    private static readonly ProducerOptions RestoreProducerOptions =
        new()
        {
            Compression = CompressionCodec.Zstd,
            MaxRequestBytes = 96 << 20,
            BufferBytes = 96 << 20,
            BatchBytes = 512 << 10,
        };

    private readonly AdminClient _admin = client.Admin;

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
                $"{store.PathOf(BackupManifest.FileName)} is missing: {store.Name} holds no backup, or one that was not completed.");
        var topics = manifest.Topics.Where(topic => options.IsWanted(topic.Name)).ToList();
        if (topics.Count == 0 && manifest.Topics.Count > 0)
        {
            throw new BackupException(
                $"None of the {manifest.Topics.Count} topics in {store.Name} is to be restored. Look at the names that were asked for.");
        }

        var files = ListFiles(topics).ToList();
        var readsPerFile = options.CheckOnly ? 1 : 2;
        var totalBytes = files.Sum(file => file.File.Bytes) * readsPerFile;
        var bytesDone = 0L;
        await Parallel.ForEachAsync(files, CreateParallelOptions(cancellation), async (file, stop) =>
        {
            await VerifyFileAsync(file.Name, file.File, stop).ConfigureAwait(false);
            ReportProgress(file.File.Bytes);
        }).ConfigureAwait(false);

        var notes = new List<string>();
        var plan = await PlanRestoreAsync(topics, options, notes, cancellation).ConfigureAwait(false);
        var groups = new GroupRestore(_admin, notes);
        var restoredGroups = 0;
        var records = topics.Sum(topic => topic.Partitions.Sum(partition => partition.Records));
        if (options.CheckOnly)
        {
            await groups.WarnOfMembersAsync(topics, cancellation).ConfigureAwait(false);
        }
        else
        {
            if (!options.TopicsOnly)
            {
                // Restore the settings before the records. Without the cluster-wide retention, old records could be
                // deleted during the restore.
                await ClusterSettings.RestoreAsync(
                    _admin, manifest.Settings ?? [], plan.BrokerCount, notes, cancellation).ConfigureAwait(false);
            }

            var timestampLimits = await CreateTopicsAsync(plan, cancellation).ConfigureAwait(false);
            await using var producer = client.CreateProducer(RestoreProducerOptions);
            var skippedRecords =
                await WriteRecordsAsync(plan, producer, groups, ReportProgress, cancellation).ConfigureAwait(false);
            records -= skippedRecords;
            await ApplyFinalSettingsAsync(plan, timestampLimits, cancellation).ConfigureAwait(false);
            restoredGroups = await groups.CommitAsync(cancellation).ConfigureAwait(false);
            if (!options.TopicsOnly)
            {
                await RestoreAclsAndQuotasAsync(manifest, notes, cancellation).ConfigureAwait(false);
            }
        }

        if (!options.TopicsOnly)
        {
            notes.AddRange(manifest.Missing);
        }

        return new RestoreResult(topics.Count, records, restoredGroups, notes);

        void ReportProgress(long bytes)
        {
            lock (files)
            {
                bytesDone += bytes;
                progress?.Invoke(bytesDone, totalBytes);
            }
        }
    }

    private static IEnumerable<(string Name, BackupFile File)> ListFiles(List<BackupTopic> topics) =>
        from topic in topics
        from partition in topic.Partitions.Index()
        from file in partition.Item.Files
        select (GetFileName(topic, partition.Index, file), file);

    private static ParallelOptions CreateParallelOptions(CancellationToken cancellation) =>
        new() { MaxDegreeOfParallelism = MaxConcurrentPartitions, CancellationToken = cancellation };

    /// <summary>Checks that the cluster can take the topics, without changing it.</summary>
    private async Task<RestorePlan> PlanRestoreAsync(
        List<BackupTopic> topics, RestoreOptions options, List<string> notes, CancellationToken cancellation)
    {
        var keyTopics = new KeyTopicRestore(client, options, notes);
        var existing =
            await CheckExistingTopicsAsync(topics, options.Append, keyTopics, cancellation).ConfigureAwait(false);
        var cluster = await _admin.DescribeClusterAsync(cancellation: cancellation).ConfigureAwait(false);
        var brokerCount = cluster.Brokers.Count;

        var newTopics = topics.Where(topic => !existing.ContainsKey(topic.Name))
            .ToDictionary(topic => topic.Name, topic => BuildNewTopic(topic, options.Settings, brokerCount, notes));
        var validation =
            await _admin.CreateTopicsAsync(newTopics.Values, validateOnly: true, cancellation).ConfigureAwait(false);
        validation.ThrowIfFailed();

        var existingTopics = topics.Where(topic => existing.ContainsKey(topic.Name));
        var unfinished = await FindUnfinishedTopicsAsync(existingTopics, notes, cancellation).ConfigureAwait(false);
        var unfinishedTopics = unfinished.ConvertAll(
            topic => BuildNewTopic(topic, options.Settings, brokerCount, notes));
        return new RestorePlan(topics, existing, newTopics.Values, unfinishedTopics, keyTopics, brokerCount);
    }

    /// <summary>Creates the missing topics with temporary settings.</summary>
    /// <returns>
    /// The timestamp limit settings that were applied; empty for Kafka before 3.6, which does not support them.
    /// </returns>
    private async Task<KeyValuePair<string, string>[]> CreateTopicsAsync(
        RestorePlan plan, CancellationToken cancellation)
    {
        var probeTopics = plan.NewTopics.Select(
            topic => WithTemporarySettings(topic, UnlimitedTimestamps, plan.KeyTopics));
        var probe = await _admin.CreateTopicsAsync(probeTopics, validateOnly: true, cancellation).ConfigureAwait(false);
        var limits = probe.Errors.Count == 0 ? UnlimitedTimestamps : [];

        var topics = plan.NewTopics.Select(topic => WithTemporarySettings(topic, limits, plan.KeyTopics));
        var results = await _admin.CreateTopicsAsync(topics, cancellation: cancellation).ConfigureAwait(false);
        results.ThrowIfFailed();
        return limits;
    }

    /// <returns>How many records of topics with a key index were left out.</returns>
    private async Task<long> WriteRecordsAsync(
        RestorePlan plan,
        Producer producer,
        GroupRestore groups,
        Action<long> reportProgress,
        CancellationToken cancellation)
    {
        var skippedRecords = 0L;
        var partitions = plan.Topics.SelectMany(topic => topic.Partitions.Select((_, partition) => (topic, partition)));
        await Parallel.ForEachAsync(partitions, CreateParallelOptions(cancellation), async (partition, stop) =>
        {
            var (topic, partitionIndex) = partition;
            var end = plan.ExistingEndOffsets.GetValueOrDefault(topic.Name)?[partitionIndex].Offset ?? 0;
            var batches = ReadBatchesAsync(topic, partitionIndex, reportProgress, stop);
            if (plan.KeyTopics.KeepsOffsets(topic.Name))
            {
                var skipped =
                    await plan.KeyTopics.WriteAsync(topic, partitionIndex, end, batches, groups, stop)
                        .ConfigureAwait(false);
                Interlocked.Add(ref skippedRecords, skipped);
            }
            else
            {
                await ProducePartitionAsync(producer, topic, partitionIndex, end, batches, groups, stop)
                    .ConfigureAwait(false);
            }
        }).ConfigureAwait(false);
        return skippedRecords;
    }

    private async Task ApplyFinalSettingsAsync(
        RestorePlan plan, KeyValuePair<string, string>[] limits, CancellationToken cancellation)
    {
        var changes = plan.NewTopics.Concat(plan.UnfinishedTopics)
            .ToDictionary(
                topic => ConfigResource.Topic(topic.Name),
                topic => BuildFinalConfigChanges(topic, limits, plan.KeyTopics));
        var results = await _admin.AlterConfigsAsync(changes, cancellation: cancellation).ConfigureAwait(false);
        results.ThrowIfFailed();
    }

    private async Task VerifyFileAsync(string name, BackupFile expected, CancellationToken cancellation)
    {
        var path = store.PathOf(name);
        var buffer = ArrayPool<byte>.Shared.Rent(ChecksumBufferBytes);
        try
        {
            await using var file = store.OpenRead(name, expected.Bytes);
            using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            var bytes = 0L;
            while (true)
            {
                var read = await file.ReadAsync(buffer, cancellation).ConfigureAwait(false);
                if (read <= 0)
                {
                    break;
                }

                hash.AppendData(buffer, 0, read);
                bytes += read;
            }

            if (bytes != expected.Bytes)
            {
                throw new BackupException($"{path} is damaged: it has {bytes} bytes, and had {expected.Bytes}.");
            }

            if (Convert.ToHexStringLower(hash.GetCurrentHash()) != expected.Sha256)
            {
                throw new BackupException($"{path} is damaged: its checksum is wrong.");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"{path} is missing, or cannot be read: {e.Message}", e);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private static string GetFileName(BackupTopic topic, int partition, BackupFile file) =>
        BackupPaths.PathOf(topic.Name, partition, file);

    /// <summary>Validates the topics that already exist in the cluster, and returns their end offsets.</summary>
    /// <param name="keyTopics">Decides for every topic, existing or not, whether its offsets are preserved.</param>
    /// <exception cref="BackupException">An existing topic cannot accept the records of the backup.</exception>
    private async Task<Dictionary<string, IReadOnlyDictionary<int, FoundOffset>>> CheckExistingTopicsAsync(
        List<BackupTopic> topics, bool append, KeyTopicRestore keyTopics, CancellationToken cancellation)
    {
        var names = (await _admin.ListTopicsAsync(cancellation: cancellation).ConfigureAwait(false))
            .Select(topic => topic.Name)
            .ToHashSet();
        names.IntersectWith(topics.Select(topic => topic.Name));
        var existing = new Dictionary<string, IReadOnlyDictionary<int, FoundOffset>>();
        var topicsWithRecords = new List<string>();
        foreach (var topic in topics.Where(topic => names.Contains(topic.Name)))
        {
            var starts = await _admin.ListOffsetsAsync(topic.Name, OffsetSpec.Earliest, cancellation: cancellation)
                .ConfigureAwait(false);
            var ends = await _admin.ListOffsetsAsync(topic.Name, OffsetSpec.Latest, cancellation: cancellation)
                .ConfigureAwait(false);
            existing[topic.Name] = ends;
            if (ends.Count < topic.Partitions.Count)
            {
                throw new BackupException(
                    $"The topic '{topic.Name}' has {ends.Count} partitions, and {topic.Partitions.Count} in the backup: give it as many, "
                        + "or delete it.");
            }

            if (ends.Any(end => end.Value.Offset > starts[end.Key].Offset))
            {
                topicsWithRecords.Add(topic.Name);
            }
        }

        foreach (var topic in topics)
        {
            await keyTopics.PlanAsync(
                topic, existing.GetValueOrDefault(topic.Name), topicsWithRecords.Contains(topic.Name), cancellation)
                .ConfigureAwait(false);
        }

        if (!append && topicsWithRecords.Count != 0)
        {
            throw new BackupException(
                $"These topics have records already: {string.Join(", ", topicsWithRecords)}. Nothing was changed.");
        }

        return existing;
    }

    /// <summary>
    /// Finds the topics left by an interrupted restore. They still have the temporary message size limit that
    /// <see cref="WithTemporarySettings"/> sets.
    /// </summary>
    private async Task<List<BackupTopic>> FindUnfinishedTopicsAsync(
        IEnumerable<BackupTopic> existing, List<string> notes, CancellationToken cancellation)
    {
        var byResource = existing.ToDictionary(topic => ConfigResource.Topic(topic.Name));
        // A topic that the user may not describe keeps its settings.
        var described = await _admin.DescribeConfigsAsync(
            byResource.Keys, [MaxMessageBytes], cancellation: cancellation).ConfigureAwait(false);
        var unfinished = described.Values
            .Where(topic => topic.Value.GetValueOrDefault(MaxMessageBytes) is { Source: ConfigSource.Topic } limit
                && limit.Value == $"{RestoreProducerOptions.MaxRequestBytes}")
            .Select(topic => byResource[topic.Key]).ToList();
        notes.AddRange(
            unfinished.Select(
                topic =>
                    $"The topic '{topic.Name}' is left from an interrupted restore, and gets its final settings."));
        return unfinished;
    }

    /// <summary>The topic with its final settings.</summary>
    private static NewTopic BuildNewTopic(
        BackupTopic topic, IReadOnlyDictionary<string, string> overrides, int brokerCount, List<string> notes)
    {
        var settings = topic.Settings.Where(setting => !overrides.ContainsKey(setting.Key))
            .Concat(overrides)
            .ToDictionary();
        var replicas = Math.Min(topic.Replicas, brokerCount);
        if (replicas < topic.Replicas)
        {
            notes.Add(
                $"{topic.Name} has {replicas} in place of {topic.Replicas} replicas, since the cluster has no more brokers.");
            settings = settings.ToDictionary(
                setting => setting.Key,
                setting => ClusterSettings.CapMinInSyncReplicas(setting.Key, setting.Value, replicas));
        }

        return new NewTopic(topic.Name, topic.Partitions.Count, replicas) { Configs = settings };
    }

    /// <summary>
    /// The topic with temporary settings that accept all records of the backup and keep their timestamps.
    /// </summary>
    private static NewTopic WithTemporarySettings(
        NewTopic topic, KeyValuePair<string, string>[] limits, KeyTopicRestore keyTopics) =>
        topic with
        {
            Configs = topic.Configs!.Where(
                setting => !IsDeferredSetting(setting.Key, keyTopics.KeepsOffsets(topic.Name)))
                .Concat(limits)
                .Concat(GetSchedulePauseSetting(topic))
                .Append(new(TimestampType, "CreateTime"))
                .Append(new(MaxMessageBytes, $"{RestoreProducerOptions.MaxRequestBytes}"))
                .ToDictionary()
        };

    /// <summary>
    /// Whether a setting is applied only after the records are written. The conditional-only setting blocks ordinary
    /// producers but not offset-preserving restore requests, so it is deferred only if offsets are not preserved.
    /// </summary>
    private static bool IsDeferredSetting(string setting, bool keepsOffsets) =>
        DeferredSettings.Contains(setting) || (setting == KeyIndexes.ConditionalOnlySetting && !keepsOffsets);

    /// <summary>
    /// Pauses a schedule topic during the restore. Otherwise an already delivered or cancelled schedule could be
    /// delivered before its tombstone is restored.
    /// </summary>
    /// <remarks>A paused topic also accepts schedules that its target topic would now reject.</remarks>
    private static KeyValuePair<string, string>[] GetSchedulePauseSetting(NewTopic topic) =>
        topic.Configs!.ContainsKey(Schedules.TargetSetting) ? [new(Schedules.PausedSetting, "true")] : [];

    private static IReadOnlyCollection<ConfigChange> BuildFinalConfigChanges(
        NewTopic topic, KeyValuePair<string, string>[] limits, KeyTopicRestore keyTopics)
    {
        var changes = topic.Configs!.Where(
            setting => IsDeferredSetting(setting.Key, keyTopics.KeepsOffsets(topic.Name)))
            .Select(setting => ConfigChange.Set(setting.Key, setting.Value))
            .ToList();
        var temporaryNames = limits.Concat(GetSchedulePauseSetting(topic))
            .Select(setting => setting.Key)
            .Concat([TimestampType, MaxMessageBytes]);
        var resets = temporaryNames.Where(name => !topic.Configs!.ContainsKey(name)).Select(ConfigChange.Reset);
        return [.. changes, .. resets];
    }

    /// <summary>The records of a partition, batch by batch.</summary>
    /// <param name="reportProgress">Gets the size of each file after its last batch.</param>
    private async IAsyncEnumerable<List<ConsumedRecord<byte[], byte[]>>> ReadBatchesAsync(
        BackupTopic topic,
        int partitionIndex,
        Action<long> reportProgress,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var file in topic.Partitions[partitionIndex].Files)
        {
            var name = GetFileName(topic, partitionIndex, file);
            await using var stream = store.OpenRead(name, file.Bytes);
            await foreach (var batch in LogFile.ReadAsync(stream, () => file.Bytes, cancellation).ConfigureAwait(false))
            {
                if (batch.Problem is not null)
                {
                    throw new BackupException(
                        $"{store.PathOf(name)} is damaged at byte {batch.Position}: {batch.Problem}");
                }

                yield return LogFile.RecordsOf(batch, topic.Name, partitionIndex);
            }

            reportProgress(file.Bytes);
        }
    }

    /// <summary>Produces the records of a partition.</summary>
    /// <param name="end">The current end offset of the partition in the cluster.</param>
    /// <param name="groups">Receives the translated group offsets.</param>
    private static async Task ProducePartitionAsync(
        Producer producer,
        BackupTopic topic,
        int partitionIndex,
        long end,
        IAsyncEnumerable<List<ConsumedRecord<byte[], byte[]>>> batches,
        GroupRestore groups,
        CancellationToken cancellation)
    {
        var partition = topic.Partitions[partitionIndex];
        var pendingGroups = new Queue<GroupPlace>(partition.Places.OrderBy(group => group.Offset));
        var resumePositions = new List<(GroupPlace Group, Task<RecordPosition> Next)>();
        var recordsLeft = partition.Records;
        var lastSend = default(Task<RecordPosition>);
        await foreach (var records in batches.WithCancellation(cancellation).ConfigureAwait(false))
        {
            foreach (var record in records)
            {
                recordsLeft--;

                // The new offset is needed only for the last record, and for those at which a group resumes.
                var isResumePoint = pendingGroups.TryPeek(out var next) && next.Offset <= record.Offset;
                if (recordsLeft > 0 && !isResumePoint)
                {
                    await producer.PostAsync(
                        topic.Name, record.Key, record.Value, record.Headers, partitionIndex, record.Timestamp,
                        cancellation)
                        .ConfigureAwait(false);
                    continue;
                }

                lastSend = producer.SendAsync(
                    topic.Name, record.Key, record.Value, record.Headers, partitionIndex, record.Timestamp,
                    cancellation).AsTask();
                while (pendingGroups.TryPeek(out next) && next.Offset <= record.Offset)
                {
                    resumePositions.Add((pendingGroups.Dequeue(), lastSend));
                }
            }
        }

        await producer.FlushAsync(cancellation).ConfigureAwait(false);
        var topicPartition = new TopicPartition(topic.Name, partitionIndex);
        foreach (var (group, next) in resumePositions)
        {
            groups.Add(group, topicPartition, (await next.ConfigureAwait(false)).Offset);
        }

        if (lastSend is not null)
        {
            var lastPosition = await lastSend.ConfigureAwait(false);
            end = lastPosition.Offset + 1;
        }

        // The remaining groups had read all records, and continue at the end.
        foreach (var group in pendingGroups)
        {
            groups.Add(group, topicPartition, end);
        }
    }

    private async Task RestoreAclsAndQuotasAsync(
        BackupManifest manifest, List<string> notes, CancellationToken cancellation)
    {
        if (manifest.Rules.Count > 0)
        {
            var rules = await _admin.CreateAclsAsync(manifest.Rules, cancellation).ConfigureAwait(false);
            notes.AddRange(rules.Errors.Values.Select(error => error.Message).Distinct());
        }

        foreach (var quota in manifest.Quotas)
        {
            await _admin.AlterQuotasAsync(
                quota.Entity,
                quota.Limits.ToDictionary(limit => limit.Key, limit => (double?)limit.Value),
                cancellation: cancellation).ConfigureAwait(false);
        }
    }

    /// <param name="ExistingEndOffsets">The end offsets of the topics that the cluster has already.</param>
    /// <param name="NewTopics">The topics to create, with their final settings.</param>
    /// <param name="UnfinishedTopics">
    /// The topics that an interrupted restore has created, with their final settings.
    /// </param>
    private sealed record RestorePlan(
        List<BackupTopic> Topics,
        Dictionary<string, IReadOnlyDictionary<int, FoundOffset>> ExistingEndOffsets,
        IReadOnlyCollection<NewTopic> NewTopics,
        List<NewTopic> UnfinishedTopics,
        KeyTopicRestore KeyTopics,
        int BrokerCount);
}
