using System.Diagnostics;
using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;
using Milena.Operations.Topics;
using GroupOffsets = System.Collections.Generic.IReadOnlyDictionary<
    string,
    System.Collections.Generic.IReadOnlyDictionary<Milena.Model.TopicPartition, Milena.Client.CommittedOffset>>;

namespace Milena.Operations.Backup;

/// <summary>
/// Copies a cluster's topics, the offsets of their consumer groups, and its access rules and quotas into a folder or a
/// bucket.
/// </summary>
/// <remarks>
/// The order is: read group offsets, read end offsets, copy the records up to those end offsets. So the backup has
/// everything that a group wrote before it committed. After a restore, a group may read records again, but skips none.
/// </remarks>
public sealed class ClusterBackup(MilenaClient client, IBackupStore store)
{
    /// <summary>The interval between checks that the topic being copied still exists.</summary>
    private static readonly TimeSpan DeletionCheckInterval = TimeSpan.FromSeconds(2);

    /// <summary>How many partitions are copied at a time: each needs a file, and memory for a batch.</summary>
    private const int MaxConcurrentPartitions = 16;

    /// <summary>
    /// How many files are completed at a time. In a bucket, each needs a request that uploads the rest of the file.
    /// </summary>
    private const int MaxConcurrentFileCompletions = 4;

    /// <summary>The type of share groups, whose offsets are read with a different request.</summary>
    private const string ShareGroupType = "share";

    /// <summary>How long to wait for open transactions. Most producers use a one-minute transaction timeout.</summary>
    private static readonly TimeSpan TransactionTimeout = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly AdminClient _admin = client.Admin;
    private long _skippedOffsets;

    /// <summary>Copies everything, or what is new since the last run into this store.</summary>
    /// <param name="isWanted">Selects topics by name. The store's copies of other topics stay unchanged.</param>
    /// <param name="progress">Receives the number of offsets done and their total.</param>
    /// <exception cref="BackupException">
    /// The store holds another cluster's backup, a damaged backup, or a backup that cannot be continued.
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
                $"{store.Name} holds a backup of the cluster {previous.Cluster}, and this is {cluster.Id}: choose another place.");
        }

        var warnings = new List<string>();
        _skippedOffsets = 0;
        var savedTopics = (previous?.Topics ?? []).ToDictionary(topic => topic.Name);
        var rejected = new Dictionary<string, string>();
        var ranges =
            await PlanRangesAsync(isWanted, savedTopics, warnings, rejected, cancellation).ConfigureAwait(false);
        var (records, replacedFiles) = await CopyTopicsAsync(
            ranges, savedTopics, time, warnings, progress, cancellation)
            .ConfigureAwait(false);

        var manifest = await BuildManifestAsync(cluster.Id, time, savedTopics, previous, warnings, cancellation)
            .ConfigureAwait(false);
        var leftovers = await store.FindLeftoversAsync(manifest.Files.ToHashSet(), cancellation).ConfigureAwait(false);
        var unusedFiles = replacedFiles.Union(leftovers).ToList();
        await manifest.WriteAsync(store, cancellation).ConfigureAwait(false);
        var notes = await DeleteUnusedFilesAsync(unusedFiles, cancellation).ConfigureAwait(false);

        if (rejected.Count > 0)
        {
            var pronoun = rejected.Count == 1 ? "it" : "them";
            throw new BackupException(
                $"{string.Join("\n", rejected.Values)}\nThe backup has what earlier runs have copied of {pronoun}, "
                    + "and everything else as it is now.");
        }

        var topicCount = ranges.Select(range => range.Topic.Name).Distinct().Count();
        return new BackupResult(manifest, topicCount, records, [.. warnings, .. notes])
        {
            SkippedOffsets = _skippedOffsets,
        };
    }

    /// <param name="savedTopics">
    /// The topics of the backup. Each topic that is copied completely gets a new entry.
    /// </param>
    /// <returns>The number of copied records, and the files of earlier runs that this run replaces.</returns>
    private async Task<(long Records, List<string> ReplacedFiles)> CopyTopicsAsync(
        List<CopyRange> ranges,
        Dictionary<string, BackupTopic> savedTopics,
        DateTimeOffset time,
        List<string> warnings,
        Action<long, long>? progress,
        CancellationToken cancellation)
    {
        var replacedFiles = new List<string>();
        var offsetsDone = 0L;
        var totalOffsets = ranges.Sum(range => range.End - range.From);
        var records = 0L;
        foreach (var topic in ranges.GroupBy(range => range.Topic.Name))
        {
            var partitions = new List<BackupPartition>();
            foreach (var chunk in topic.OrderBy(range => range.Partition).Chunk(MaxConcurrentPartitions))
            {
                var copied =
                    await CopyUnlessDeletedAsync(chunk, warnings, ReportProgress, cancellation).ConfigureAwait(false);
                if (copied is null)
                {
                    break;
                }

                foreach (var (range, files) in copied)
                {
                    partitions.Add(ToBackupPartition(range, files));
                    offsetsDone += range.End - range.From;
                    records += files.Sum(file => file.Records);
                }
            }

            var savedTopic = savedTopics.GetValueOrDefault(topic.Key);
            if (partitions.Count < topic.Count())
            {
                var outcome = savedTopic is null
                    ? "it is not in the backup"
                    : "the backup has what earlier runs have copied";
                warnings.Add($"The topic '{topic.Key}' was deleted while it was copied: {outcome}.");
                continue;
            }

            var first = topic.First();
            if (first.IsFromStart && savedTopic is not null)
            {
                replacedFiles.AddRange(savedTopic.Files);
            }

            var replicas = first.Topic.Partitions.Max(partition => partition.Replicas.Count);
            savedTopics[topic.Key] = new BackupTopic(
                topic.Key, first.Topic.Id, time, replicas, first.Settings, partitions);
        }

        return (records, replacedFiles);

        void ReportProgress(long offsetsOfChunk) => progress?.Invoke(offsetsDone + offsetsOfChunk, totalOffsets);
    }

    private static BackupPartition ToBackupPartition(CopyRange range, IReadOnlyList<BackupFile> newFiles)
    {
        var added = newFiles.Select(file => file with { Copy = range.Copy, HasHashedFolder = range.HasHashedFolder });
        BackupFile[] files = [.. range.Files, .. added];
        return new BackupPartition(range.End, files, range.Groups, range.ShareGroups) { Start = range.Start };
    }

    /// <summary>Reads the ACLs, quotas, users and cluster settings, and combines them with the topics.</summary>
    private async Task<BackupManifest> BuildManifestAsync(
        string? clusterId,
        DateTimeOffset time,
        Dictionary<string, BackupTopic> savedTopics,
        BackupManifest? previous,
        List<string> warnings,
        CancellationToken cancellation)
    {
        var rules = await ReadWithFallbackAsync(
            "ACLs", _admin.DescribeAclsAsync(cancellation: cancellation), [], previous?.Rules, warnings)
            .ConfigureAwait(false);
        var quotas = await ReadWithFallbackAsync(
            "quotas",
            _admin.DescribeQuotasAsync(cancellation: cancellation),
            new Dictionary<QuotaEntity, IReadOnlyDictionary<string, double>>(),
            previous?.Quotas.ToDictionary(quota => quota.Entity, quota => quota.Limits),
            warnings).ConfigureAwait(false);
        var users = await ReadWithFallbackAsync(
            "users",
            _admin.DescribeScramUsersAsync(cancellation),
            new Dictionary<string, IReadOnlyList<ScramCredential>>(),
            previous?.Users.ToDictionary(user => user, _ => (IReadOnlyList<ScramCredential>)[]),
            warnings).ConfigureAwait(false);
        if (users.Count > 0)
        {
            warnings.Add(
                "Passwords of users are not in the backup, since brokers do not tell them. Set them again after restoring: "
                    + $"{string.Join(", ", users.Keys.Order(StringComparer.Ordinal))}.");
        }

        var settings = await ClusterSettings.ReadAsync(_admin, previous?.Settings ?? [], warnings, cancellation)
            .ConfigureAwait(false);
        return new BackupManifest(
            clusterId,
            time,
            [.. savedTopics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)],
            rules,
            [.. quotas.Select(quota => new BackupQuota(quota.Key, quota.Value))],
            [.. users.Keys.Order(StringComparer.Ordinal)],
            warnings,
            settings);
    }

    /// <returns>A note if a file cannot be deleted. That is no failure, because the backup is complete.</returns>
    private async Task<IReadOnlyList<string>> DeleteUnusedFilesAsync(
        List<string> unused, CancellationToken cancellation)
    {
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

    /// <summary>Determines the offset range to copy and the group offsets to save for each partition.</summary>
    /// <param name="rejected">Receives the topics whose backup cannot be continued, each with the reason.</param>
    private async Task<List<CopyRange>> PlanRangesAsync(
        Func<string, bool> isWanted,
        Dictionary<string, BackupTopic> savedTopics,
        List<string> warnings,
        Dictionary<string, string> rejected,
        CancellationToken cancellation)
    {
        var allNames = (await _admin.ListTopicsAsync(cancellation: cancellation).ConfigureAwait(false))
            .Select(topic => topic.Name)
            .ToList();
        var names = allNames.Where(isWanted).ToList();
        if (names.Count == 0 && allNames.Count > 0)
        {
            throw new BackupException(
                "None of the cluster's topics is to be copied. Look at the names that were asked for.");
        }

        var described = await _admin.DescribeTopicsAsync(names, cancellation: cancellation).ConfigureAwait(false);
        ThrowIfFailed(described, ErrorCode.UnknownTopicOrPartition);
        var settings = await _admin.DescribeConfigsAsync(
            described.Succeeded.Select(ConfigResource.Topic), cancellation: cancellation)
            .ConfigureAwait(false);
        settings.ThrowIfFailed();
        var (groups, shareGroups, hiddenGroups) = await ReadGroupOffsetsAsync(
            savedTopics.Values, warnings, cancellation)
            .ConfigureAwait(false);
        var partitions = described.Values.Values
            .SelectMany(
                topic => topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition.Partition)))
            .ToList();
        var starts = await _admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => OffsetSpec.Earliest),
            cancellation: cancellation)
            .ConfigureAwait(false);
        starts.ThrowIfFailed();
        var partitionsByCompaction = partitions.ToLookup(
            partition => IsCompacted(settings.Values[ConfigResource.Topic(partition.Topic)]));
        var ends =
            await WaitForStableEndOffsetsAsync(partitionsByCompaction, warnings, cancellation).ConfigureAwait(false);
        var namesIgnoringCase = names.Union(savedTopics.Keys).ToLookup(name => name, StringComparer.OrdinalIgnoreCase);
        var ranges = new List<CopyRange>();
        var partitionsWithGaps = new List<TopicPartition>();
        foreach (var partition in partitions)
        {
            var topic = described.Values[partition.Topic];
            var end = ends[partition];
            var start = starts.Values[partition].Offset ?? 0;
            var savedTopic = savedTopics.GetValueOrDefault(topic.Name);
            if (savedTopic is not null && FindConflict(savedTopic, topic, partition, end) is { } conflict)
            {
                rejected.TryAdd(topic.Name, conflict);
                continue;
            }

            var topicSettings = settings.Values[ConfigResource.Topic(topic.Name)];
            var savedPartition = savedTopic?.Partitions.ElementAtOrDefault(partition.Partition);
            var continuedPartition = savedPartition;
            var copyNumber = savedTopic is null ? 0 : GetLastCopyNumber(savedTopic);
            var isFromStart = savedTopic is not null && MayHaveRemovedTombstones(topicSettings, savedTopic.Time);
            if (isFromStart)
            {
                continuedPartition = null;
                copyNumber++;
            }

            if (continuedPartition is not null && start > continuedPartition.End)
            {
                partitionsWithGaps.Add(partition);
            }

            var settingsToSave = SelectSettingsToSave(topicSettings);
            var keptOffsets = savedPartition?.Places.Where(place => hiddenGroups.Contains(place.Id)) ?? [];
            var (offsets, shareOffsets) = CollectGroupOffsets(partition, end, groups, shareGroups, keptOffsets);
            var firstNewOffset = Math.Max(start, continuedPartition?.End ?? 0);
            ranges.Add(new CopyRange(
                topic,
                settingsToSave,
                partition.Partition,
                From: Math.Min(firstNewOffset, end),
                End: end,
                Files: continuedPartition?.Files ?? [],
                Copy: store.NumberOf(copyNumber),
                isFromStart,
                offsets,
                shareOffsets)
            {
                Start = Math.Min(start, end),
                HasHashedFolder = BackupPaths.NeedsHashedFolder(
                    topic.Name, partition.Partition, namesIgnoringCase[topic.Name].Count()),
            });
        }

        warnings.AddRange(partitionsWithGaps.GroupBy(partition => partition.Topic).Select(topic =>
            $"Records of the topic '{topic.Key}' were deleted before any run had copied them, in {topic.Count()} of its partitions. "
                + "To keep such records, back up more often than the topic's retention."));
        ranges.RemoveAll(range => rejected.ContainsKey(range.Topic.Name));
        return ranges;
    }

    /// <returns>Why the backup of the partition cannot be continued; null if it can.</returns>
    private string? FindConflict(BackupTopic savedTopic, TopicDescription topic, TopicPartition partition, long end)
    {
        if (savedTopic.Id != topic.Id)
        {
            return $"The topic '{topic.Name}' is not the one that {store.Name} holds: it was deleted and created again. Choose another place, "
                + "so that the records of both are kept.";
        }

        var savedPartition = savedTopic.Partitions.ElementAtOrDefault(partition.Partition);
        if (savedPartition is not null && savedPartition.End > end)
        {
            return $"{partition} ends at offset {end}, and {store.Name} holds it up to {savedPartition.End}: the cluster has lost records. "
                + "Choose another place.";
        }

        return null;
    }

    private static int GetLastCopyNumber(BackupTopic topic) =>
        topic.Partitions.SelectMany(partition => partition.Files).Select(file => file.Copy).DefaultIfEmpty().Max();

    private static Dictionary<string, string> SelectSettingsToSave(IReadOnlyDictionary<string, ConfigEntry> settings)
    {
        // Also save the retention that the topic inherits from the broker. The target cluster may have a shorter one,
        // and would delete old records as soon as they are restored.
        var inheritedRetention = settings.Values
            .Where(setting => setting.Name is "cleanup.policy" or "retention.ms" or "retention.bytes")
            .Where(
                setting =>
                    setting.Source is ConfigSource.Broker or ConfigSource.AllBrokers or ConfigSource.StartOfBroker);
        return TopicQuery.OwnOf(settings)
            .Concat(inheritedRetention)
            .Where(setting => setting.Value is not null)
            .ToDictionary(setting => setting.Name, setting => setting.Value!);
    }

    /// <param name="keptOffsets">
    /// The offsets that earlier runs have saved for groups which this user cannot read now.
    /// </param>
    private static (Dictionary<string, BackupOffset> Consumers, Dictionary<string, long> Shares) CollectGroupOffsets(
        TopicPartition partition,
        long end,
        GroupOffsets groups,
        GroupOffsets shareGroups,
        IEnumerable<GroupPlace> keptOffsets)
    {
        // Consumers of uncommitted records may be ahead of what is copied, so offsets are capped at the end.
        var offsets = groups.Where(group => group.Value.ContainsKey(partition)).ToDictionary(
            group => group.Key,
            group => new BackupOffset(Math.Min(group.Value[partition].Offset, end), group.Value[partition].Metadata));
        var shares = shareGroups.Where(group => group.Value.ContainsKey(partition))
            .ToDictionary(group => group.Key, group => Math.Min(group.Value[partition].Offset, end));
        foreach (var place in keptOffsets)
        {
            if (place.IsShare)
            {
                shares.Add(place.Id, place.Offset);
            }
            else
            {
                offsets.Add(place.Id, new BackupOffset(place.Offset, place.Note));
            }
        }

        return (offsets, shares);
    }

    /// <summary>
    /// Finds the offsets to copy up to: the end offsets, after waiting for the transactions that are open before them.
    /// </summary>
    /// <remarks>
    /// Stopping at the last stable offset is not enough. Records that a group produced before it committed its offsets
    /// may lie after the start of another producer's open transaction, and would be missing from the backup.
    /// </remarks>
    /// <param name="partitionsByIsCompacted">The key is true for the partitions of compacted topics.</param>
    /// <param name="warnings">Gets a sentence for each partition in which a transaction stays open.</param>
    private async Task<Dictionary<TopicPartition, long>> WaitForStableEndOffsetsAsync(
        ILookup<bool, TopicPartition> partitionsByIsCompacted, List<string> warnings, CancellationToken cancellation)
    {
        // Read the end offsets of compacted topics first, because connectors store their positions there. The backup
        // then contains every record that a connector produced before its saved position.
        var ends =
            await ListEndOffsetsAsync(partitionsByIsCompacted[true], readCommitted: false, cancellation)
                .ConfigureAwait(false);
        foreach (var (partition, end) in await ListEndOffsetsAsync(
            partitionsByIsCompacted[false], readCommitted: false, cancellation).ConfigureAwait(false))
        {
            ends[partition] = end;
        }

        List<TopicPartition> unstablePartitions = [.. ends.Keys];
        var startedAt = Stopwatch.GetTimestamp();
        while (true)
        {
            var stableOffsets =
                await ListEndOffsetsAsync(unstablePartitions, readCommitted: true, cancellation).ConfigureAwait(false);
            // Ignore a topic that was deleted during the wait. The copy step reports it.
            unstablePartitions =
            [
                .. unstablePartitions.Where(
                    partition => stableOffsets.TryGetValue(partition, out var end) && end < ends[partition]),
            ];
            if (unstablePartitions.Count > 0 && Stopwatch.GetElapsedTime(startedAt) < TransactionTimeout)
            {
                await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
                continue;
            }

            foreach (var partition in unstablePartitions)
            {
                ends[partition] = stableOffsets[partition];
                warnings.Add(
                    $"{partition} is in the backup up to offset {stableOffsets[partition]}, where a transaction has begun that does not end. "
                        + "What groups have written behind that is missing, and they will not write it again.");
            }

            return ends;
        }
    }

    private async Task<Dictionary<TopicPartition, long>> ListEndOffsetsAsync(
        IEnumerable<TopicPartition> partitions, bool readCommitted, CancellationToken cancellation)
    {
        var ends = await _admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => OffsetSpec.Latest), readCommitted, cancellation)
            .ConfigureAwait(false);
        if (!readCommitted || ends.Errors.Values.Any(error => error.Code != ErrorCode.UnknownTopicOrPartition))
        {
            ends.ThrowIfFailed();
        }

        return ends.Values.ToDictionary(end => end.Key, end => end.Value.Offset ?? 0);
    }

    private static bool IsCompacted(IReadOnlyDictionary<string, ConfigEntry> settings) =>
        settings["cleanup.policy"].Value?.Contains("compact", StringComparison.Ordinal) is true;

    /// <summary>
    /// Whether compaction may have removed tombstones that were written since the last run. Copying only the new
    /// records would then miss those deletions.
    /// </summary>
    private static bool MayHaveRemovedTombstones(
        IReadOnlyDictionary<string, ConfigEntry> settings, DateTimeOffset lastRun)
    {
        if (!IsCompacted(settings))
        {
            return false;
        }

        var retentionMs = long.Parse(settings["delete.retention.ms"].Value!, CultureInfo.InvariantCulture);
        var retention = TimeSpan.FromMilliseconds(Math.Min(retentionMs, (long)TimeSpan.MaxValue.TotalMilliseconds));
        return DateTimeOffset.UtcNow - lastRun >= retention;
    }

    /// <param name="savedTopics">What earlier runs have copied.</param>
    /// <returns>
    /// The offsets of consumer groups and of share groups, and the groups of earlier runs whose offsets this user
    /// cannot read now. The backup keeps the previously saved offsets of these hidden groups.
    /// </returns>
    private async Task<(GroupOffsets Consumers, GroupOffsets Shares, IReadOnlySet<string> Hidden)> ReadGroupOffsetsAsync(
        IEnumerable<BackupTopic> savedTopics, List<string> warnings, CancellationToken cancellation)
    {
        var groupsByIsShare = (await _admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false))
            .ToLookup(group => group.Type == ShareGroupType, group => group.Id);
        // Groups that this user may not see are not listed, just like deleted groups. Ask for their offsets to
        // distinguish the two.
        var unlisted = savedTopics.SelectMany(topic => topic.Partitions)
            .SelectMany(partition => partition.Places)
            .Select(place => place.Id)
            .Except(groupsByIsShare.SelectMany(ids => ids));
        var unlistedOffsets =
            await _admin.ListGroupOffsetsAsync(unlisted, cancellation: cancellation).ConfigureAwait(false);
        var hidden = unlistedOffsets.Errors.Where(error => error.Value.Code != ErrorCode.GroupIdNotFound)
            .Select(error => error.Key)
            .ToHashSet();
        if (hidden.Count > 0)
        {
            warnings.Add(
                "The offsets of these groups in the backup are those of an earlier run, since the cluster does not tell them now: "
                    + $"{string.Join(", ", hidden.Order(StringComparer.Ordinal))}.");
        }

        var offsets = await _admin.ListGroupOffsetsAsync(groupsByIsShare[false], cancellation: cancellation)
            .ConfigureAwait(false);
        ThrowIfFailed(offsets, ErrorCode.GroupIdNotFound);
        var shares = await _admin.ListShareOffsetsAsync(groupsByIsShare[true], cancellation).ConfigureAwait(false);
        // The first Kafka versions with share groups cannot list their offsets.
        warnings.AddRange(
            shares.Errors.Where(error => error.Value.Code != ErrorCode.GroupIdNotFound)
                .Select(
                    error =>
                        $"The offsets of the share group '{error.Key}' are not in the backup: {error.Value.Message}"));
        return (offsets.Values, shares.Values, hidden);
    }

    /// <param name="ignoredError">The error to ignore: a topic or group may be deleted after it was listed.</param>
    private static void ThrowIfFailed(Results<string> results, ErrorCode ignoredError)
    {
        if (results.Errors.Values.Any(error => error.Code != ignoredError))
        {
            results.ThrowIfFailed();
        }
    }

    /// <returns>Null if the topic was deleted during the copy.</returns>
    /// <inheritdoc cref="CopyRangesAsync"/>
    private async Task<IReadOnlyList<(CopyRange Range, IReadOnlyList<BackupFile> Files)>?> CopyUnlessDeletedAsync(
        CopyRange[] ranges, List<string> warnings, Action<long> reportProgress, CancellationToken cancellation)
    {
        using var readCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var deletionWatcher = CancelWhenDeletedAsync(ranges[0].Topic, readCancellation);
        try
        {
            var copied = await CopyRangesAsync(ranges, warnings, reportProgress, readCancellation.Token, cancellation)
                .ConfigureAwait(false);
            // The topic may have been deleted and created again between two checks of the watcher. The copy then has
            // the new topic's records.
            return await IsReplacedAsync(ranges[0].Topic, cancellation).ConfigureAwait(false) ? null : copied;
        }
        catch (OperationCanceledException)
            when (readCancellation.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            return null;
        }
        catch (BackupException)
        {
            // Offsets also go back if the topic was deleted and created again. That is not a loss of records.
            if (await IsReplacedAsync(ranges[0].Topic, cancellation).ConfigureAwait(false))
            {
                return null;
            }

            throw;
        }
        finally
        {
            await readCancellation.CancelAsync().ConfigureAwait(false);
            await deletionWatcher.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Whether the topic was deleted and recreated under the same name.</summary>
    private async Task<bool> IsReplacedAsync(TopicDescription topic, CancellationToken cancellation)
    {
        var described =
            await _admin.DescribeTopicsAsync([topic.Name], cancellation: cancellation).ConfigureAwait(false);
        return described.Values.TryGetValue(topic.Name, out var current) && current.Id != topic.Id;
    }

    /// <summary>
    /// Cancels reading when the topic is deleted. Otherwise the consumer would wait forever, or continue in a new topic
    /// of the same name.
    /// </summary>
    private async Task CancelWhenDeletedAsync(TopicDescription topic, CancellationTokenSource readCancellation)
    {
        // A broker that has just started may not know all topics for a moment.
        const int MaxMisses = 2;
        var misses = 0;
        while (misses < MaxMisses)
        {
            await Task.Delay(DeletionCheckInterval, readCancellation.Token).ConfigureAwait(false);
            var found =
                await _admin.DescribeTopicsAsync([topic.Name], cancellation: readCancellation.Token)
                    .ConfigureAwait(false);
            var current = found.Values.GetValueOrDefault(topic.Name);
            if (current is not null && current.Id != topic.Id)
            {
                break;
            }

            var isUnknown = current is null && found.Errors[topic.Name].Code == ErrorCode.UnknownTopicOrPartition;
            misses = isUnknown ? misses + 1 : 0;
        }

        await readCancellation.CancelAsync().ConfigureAwait(false);
    }

    /// <summary>Copies offset ranges of one topic.</summary>
    /// <param name="warnings">Gets a sentence for each range that is deleted before it is read.</param>
    /// <param name="reportProgress">Receives the number of offsets done.</param>
    /// <param name="readCancellation">
    /// Cancels only the reading: files that were read to the end are still completed.
    /// </param>
    private async Task<IReadOnlyList<(CopyRange Range, IReadOnlyList<BackupFile> Files)>> CopyRangesAsync(
        CopyRange[] ranges,
        List<string> warnings,
        Action<long> reportProgress,
        CancellationToken readCancellation,
        CancellationToken cancellation)
    {
        var topic = ranges[0].Topic.Name;
        var writers = new Dictionary<int, PartitionFileWriter>();
        try
        {
            foreach (var range in ranges)
            {
                writers[range.Partition] = new PartitionFileWriter(
                    first => store.Create(
                        BackupPaths.PathOf(topic, range.Partition, first, range.Copy, range.HasHashedFolder)),
                    range.From);
            }

            await using var reader =
                new WindowReader(client, topic, ranges.Length, readCommitted: true, reportsDeleted: true);
            var nextOffsets = ranges.ToDictionary(range => range.Partition, range => range.From);
            var bounds = ranges.ToDictionary(range => range.Partition, range => (range.From, range.End));
            await foreach (var raw in reader.StreamAsync(bounds, _ => { }, readCancellation).ConfigureAwait(false))
            {
                var (record, damage) = raw;
                if (raw.IsDeleted)
                {
                    warnings.Add(damage!);
                    _skippedOffsets += raw.DeletedOffsets;
                    var deletedFrom = ranges.First(range => range.Partition == record.Partition);
                    deletedFrom.Start = Math.Min(record.Offset + raw.DeletedOffsets, deletedFrom.End);
                    continue;
                }

                if (damage is not null)
                {
                    throw new BackupException(
                        $"{damage} The backup is as it was. 'milena doctor' says how to repair the records or give them up.");
                }

                if (record.Offset < nextOffsets[record.Partition])
                {
                    throw new BackupException(
                        $"{record.TopicPartition} went back from offset {nextOffsets[record.Partition]} to {record.Offset} while it was copied: "
                            + "the cluster has lost records. The backup is as it was.");
                }

                await writers[record.Partition].AddAsync(record, cancellation).ConfigureAwait(false);
                nextOffsets[record.Partition] = record.Offset + 1;
                reportProgress(ranges.Sum(range => nextOffsets[range.Partition] - range.From));
            }

            var copied = new (CopyRange, IReadOnlyList<BackupFile>)[ranges.Length];
            var parallelism = new ParallelOptions
            {
                MaxDegreeOfParallelism = MaxConcurrentFileCompletions,
                CancellationToken = cancellation,
            };
            await Parallel.ForAsync(0, ranges.Length, parallelism, async (i, stop) =>
            {
                var files = await writers[ranges[i].Partition].CompleteAsync(stop).ConfigureAwait(false);
                copied[i] = (ranges[i], files);
            }).ConfigureAwait(false);
            return copied;
        }
        finally
        {
            foreach (var writer in writers.Values)
            {
                await writer.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>Awaits a request that the cluster may not support, or may refuse to this user.</summary>
    /// <param name="empty">The result if the cluster does not support the request.</param>
    /// <param name="previous">
    /// The result of the last run, kept if this user is refused; null if there was no earlier run.
    /// </param>
    private static async Task<T> ReadWithFallbackAsync<T>(
        string subject, Task<T> query, T empty, T? previous, List<string> warnings)
        where T : class
    {
        try
        {
            return await query.ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code is ErrorCode.SecurityDisabled or ErrorCode.UnsupportedVersion)
        {
            return empty;
        }
        catch (ClientException e) when (e.Code == ErrorCode.ClusterAuthorizationFailed)
        {
            if (previous is null)
            {
                warnings.Add($"The {subject} are not in the backup: this user may not read them.");
                return empty;
            }

            warnings.Add($"The {subject} in the backup are those of an earlier run: this user may not read them.");
            return previous;
        }
    }

    /// <summary>The offset range of a partition that this run copies.</summary>
    /// <param name="Files">The files written by earlier runs.</param>
    /// <param name="Copy">The value of <see cref="BackupFile.Copy"/> for the files of this run.</param>
    /// <param name="IsFromStart">
    /// Whether the topic is copied from its beginning, in place of what earlier runs have copied.
    /// </param>
    private sealed record CopyRange(
        TopicDescription Topic,
        IReadOnlyDictionary<string, string> Settings,
        int Partition,
        long From,
        long End,
        IReadOnlyList<BackupFile> Files,
        int Copy,
        bool IsFromStart,
        IReadOnlyDictionary<string, BackupOffset> Groups,
        IReadOnlyDictionary<string, long> ShareGroups)
    {
        /// <summary>The partition's log start offset. It rises if records are deleted before they are read.</summary>
        public long Start { get; set; }

        /// <summary>As <see cref="BackupFile.HasHashedFolder"/>, for the files of this run.</summary>
        public bool HasHashedFolder { get; init; }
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
