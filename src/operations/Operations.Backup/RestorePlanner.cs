using System.Collections.ObjectModel;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Operations.Backup;

/// <summary>Checks that a cluster can take a backup's topics, and decides how. It changes nothing.</summary>
/// <param name="notes">Receives a sentence for each difference from the backup.</param>
internal sealed class RestorePlanner(AdminClient admin, RestoreOptions options, int brokerCount, List<string> notes)
{
    /// <summary>Whether planning has found that the cluster adds replicas to topics as brokers join.</summary>
    public bool CanGrow { get; private set; }

    /// <returns>A plan for each topic that an earlier run has not completed.</returns>
    /// <exception cref="BackupException">An existing topic cannot take the records of the backup.</exception>
    public async Task<List<TopicRestorePlan>> PlanTopicsAsync(List<BackupTopic> topics, CancellationToken cancellation)
    {
        var found = await FindExistingTopicsAsync(topics, cancellation).ConfigureAwait(false);
        var isInterrupted = found.Exists(
            topic => topic.Existing is { Role: SiteRole.Restoring } existing && existing.IsRestoredFrom(topic.Saved));
        var isSupported = await SupportsAnyTopicAsync(cancellation).ConfigureAwait(false);
        var missing = found.Find(topic => topic.Existing is null).Saved;
        CanGrow = missing is not null && await SupportsGrowthAsync(missing.Name, cancellation).ConfigureAwait(false);
        var plans = new List<TopicRestorePlan>();
        foreach (var (saved, existing) in found)
        {
            if (existing is not null && IsComplete(saved, existing, isInterrupted))
            {
                notes.Add($"The topic '{saved.Name}' is restored already.");
                continue;
            }

            var canMark = isSupported && await CanMarkAsync(saved.Name, existing, cancellation).ConfigureAwait(false);
            plans.Add(PlanTopic(saved, existing, canMark));
        }

        var occupied = plans.FindAll(plan => plan is { Existing.HasRecords: true, IsResumed: false });
        if (!options.Append && occupied.Count > 0)
        {
            var names = string.Join(", ", occupied.Select(plan => plan.Name));
            throw new BackupException($"These topics have records already: {names}. Nothing was changed.");
        }

        // Generations can have other records at the same offsets, and appending one brings back lost records.
        var copy = occupied.Find(plan => plan.Existing!.SharesRecordsWith(plan.Saved));
        if (copy is not null && options.Generation is null)
        {
            throw new BackupException(
                $"The topic '{copy.Name}' is an earlier restore or a mirror of the backup's topic, so --append could "
                    + "write its records twice. Nothing was changed. Restore into a cluster without this topic, or "
                    + "select other topics with --topics, which restores no users, ACLs or quotas. To append all the "
                    + $"same, use --topics {copy.Name} --generation {copy.Saved.Generation}.");
        }

        var newTopics = plans.Where(plan => plan.Existing is null).Select(plan => plan.Definition!);
        var results = await admin.CreateTopicsAsync(newTopics, validateOnly: true, cancellation).ConfigureAwait(false);
        results.ThrowIfFailed();
        plans.ForEach(NoteDifferences);
        return plans;
    }

    private async Task<List<(BackupTopic Saved, ExistingTopic? Existing)>> FindExistingTopicsAsync(
        List<BackupTopic> topics, CancellationToken cancellation)
    {
        var listed = await admin.ListTopicsAsync(cancellation: cancellation).ConfigureAwait(false);
        var names = listed.Select(topic => topic.Name).ToHashSet();
        var found = new List<(BackupTopic, ExistingTopic?)>();
        foreach (var topic in topics)
        {
            var existing = names.Contains(topic.Name)
                ? await ExistingTopic.DescribeAsync(admin, topic.Name, cancellation).ConfigureAwait(false)
                : null;
            if (existing?.Ends.Count < topic.Partitions.Count)
            {
                throw new BackupException(
                    $"The topic '{topic.Name}' has {existing.Ends.Count} partitions, and {topic.Partitions.Count} in "
                        + "the backup: give it as many, or delete it.");
            }

            found.Add((topic, existing));
        }

        return found;
    }

    /// <summary>
    /// Whether all brokers keep the offsets of any topic, and know log ids and roles. Those that serve PauseCommits do.
    /// </summary>
    private async Task<bool> SupportsAnyTopicAsync(CancellationToken cancellation)
    {
        var versions = await admin.Calls.GatherAsync<short>(
            "read the API versions of broker",
            request =>
            {
                var version = request.VersionOf(ApiKey.PauseCommits);
                request.SetResult(request.Broker, ErrorCode.None, message: null, [version]);
                return Task.CompletedTask;
            },
            cancellation).ConfigureAwait(false);
        return versions.TrueForAll(version => version >= 0);
    }

    /// <summary>Whether the cluster adds replicas as brokers join. Kafka rejects the setting for that.</summary>
    private async Task<bool> SupportsGrowthAsync(string missingTopic, CancellationToken cancellation)
    {
        var settings = new Dictionary<string, string> { [TopicCopies.TargetSetting] = "1" };
        var probe = new NewTopic(missingTopic, Partitions: 1, ReplicationFactor: 1) { Configs = settings };
        var results = await admin.CreateTopicsAsync([probe], validateOnly: true, cancellation).ConfigureAwait(false);
        results.ThrowUnless(ErrorCode.InvalidConfig);
        return results.Errors.Count == 0;
    }

    /// <summary>False if the user may only write to the topic, or if another site is its active one.</summary>
    private async Task<bool> CanMarkAsync(string topic, ExistingTopic? existing, CancellationToken cancellation)
    {
        if (existing is null)
        {
            return true;
        }

        if (existing.Role is SiteRole.Mirrored or SiteRole.Superseded)
        {
            return false;
        }

        var changes = new Dictionary<ConfigResource, IReadOnlyCollection<ConfigChange>>
        {
            [ConfigResource.Topic(topic)] = [ConfigChange.Set(Standby.Setting, Standby.Restoring)],
        };
        var results = await admin.AlterConfigsAsync(changes, validateOnly: true, cancellation).ConfigureAwait(false);
        results.ThrowUnless(ErrorCode.TopicAuthorizationFailed);
        return results.Errors.Count == 0;
    }

    /// <param name="isInterrupted">Whether a restore of this backup has left other topics unfinished.</param>
    private bool IsComplete(BackupTopic saved, ExistingTopic existing, bool isInterrupted)
    {
        if (existing.Role == SiteRole.Restoring || !existing.IsRestoredFrom(saved))
        {
            return false;
        }

        var endsWithBackup = existing.Ends.SequenceEqual(saved.Partitions.Select(partition => partition.End));
        var wasEmptied = !existing.HasRecords && saved.Partitions.Any(partition => partition.Records > 0);
        var isAccepted = endsWithBackup || options.Append;
        return isInterrupted || (isAccepted && !wasEmptied);
    }

    private TopicRestorePlan PlanTopic(BackupTopic saved, ExistingTopic? existing, bool canMark)
    {
        var isIndexed = IsIndexed(saved, existing);
        if (isIndexed || saved.Settings.ContainsKey(Schedules.TargetSetting))
        {
            RequireSamePartitioner(saved, existing);
        }

        var needsDefinition = existing is null or { HasTemporarySettings: true };
        var plan = new TopicRestorePlan(saved, existing)
        {
            Definition = needsDefinition ? DefineTopic(saved, canMark) : null,
            IsIndexed = isIndexed,
            // A key's version is its offset, so an indexed topic keeps them even if its settings cannot be changed.
            KeepsOffsets = canMark || isIndexed,
            IsMarked = canMark,
            OmitsDeleted = (isIndexed || saved.IsPurgedByOwner) && !options.IncludeDeleted,
        };
        return existing is null ? plan : AdaptToExistingTopic(plan, existing);
    }

    /// <summary>Records keep their partitions, in which brokers would reject them under another partitioner.</summary>
    private void RequireSamePartitioner(BackupTopic saved, ExistingTopic? existing)
    {
        var original = saved.Settings.GetValueOrDefault(KeyPartitioner.Setting);
        var wanted = existing is null
            ? options.Settings.GetValueOrDefault(KeyPartitioner.Setting)
            : existing.FindSetting(KeyPartitioner.Setting);
        var differs = wanted is not null && KeyPartitioner.Parse(wanted) != KeyPartitioner.Parse(original);
        if (differs && saved.Partitions.Count > 1)
        {
            throw new BackupException(
                $"The topic '{saved.Name}' cannot be restored with {KeyPartitioner.Setting}={wanted}, because the "
                    + "backup has its keys in other partitions. Nothing was changed.");
        }
    }

    private static TopicRestorePlan AdaptToExistingTopic(TopicRestorePlan plan, ExistingTopic existing)
    {
        var isRestoring = existing.Role == SiteRole.Restoring;
        if (isRestoring && existing.IsRestoredFrom(plan.Saved))
        {
            return plan with { IsResumed = true, KeepsOffsets = true, IsMarked = true };
        }

        var conflict = FindOffsetConflict(plan, existing);
        if (conflict is null)
        {
            return plan;
        }

        if (existing.HasTemporarySettings && isRestoring)
        {
            throw new BackupException(
                $"The topic '{plan.Name}' is left from an interrupted restore of another backup, or of an earlier run "
                    + "of this one. Nothing was changed. Delete the topic, and restore again.");
        }

        // A restore that could not mark the topic, such as one into Kafka, has been interrupted.
        if (existing.HasTemporarySettings)
        {
            return plan with { IsResumed = true, KeepsOffsets = plan.IsIndexed, IsMarked = false };
        }

        if (plan.IsIndexed)
        {
            throw new BackupException(
                $"The topic '{plan.Name}' has a key index, so its records must keep their partitions and offsets, but "
                    + $"{conflict}. Nothing was changed. Delete the topic, and restore again.");
        }

        // The topic is in use, so its readers wait only if a part of the backup's state could mislead them.
        var mustWait = isRestoring || plan.Saved.Declaration is not null;
        return plan with { KeepsOffsets = false, IsMarked = plan.IsMarked && mustWait };
    }

    /// <returns>Why the topic cannot take the records at their offsets; null if it can.</returns>
    private static string? FindOffsetConflict(TopicRestorePlan plan, ExistingTopic existing)
    {
        var partitions = plan.Saved.Partitions;
        if (plan.IsIndexed && existing.Ends.Count != partitions.Count)
        {
            return $"it has {existing.Ends.Count} partitions, and {partitions.Count} in the backup";
        }

        foreach (var (number, partition) in partitions.Index())
        {
            if (existing.Ends[number] > plan.GetLogStartOffset(partition))
            {
                return $"its partition {number} already ends at offset {existing.Ends[number]}";
            }
        }

        return existing.HasRecords ? "it has records already" : null;
    }

    private bool IsIndexed(BackupTopic saved, ExistingTopic? existing)
    {
        if (!IsTrue(saved.Settings.GetValueOrDefault(KeyIndexes.Setting)))
        {
            return false;
        }

        if (existing is null)
        {
            return IsTrue(options.Settings.GetValueOrDefault(KeyIndexes.Setting, "true"));
        }

        var mayHaveIndex = existing.Settings.Count == 0;
        return mayHaveIndex || IsTrue(existing.FindSetting(KeyIndexes.Setting));
    }

    private static bool IsTrue(string? setting) => bool.TryParse(setting, out var isTrue) && isTrue;

    private NewTopic DefineTopic(BackupTopic topic, bool takesHiddenSettings)
    {
        var settings = new Dictionary<string, string>(topic.Settings);
        var hidden = takesHiddenSettings ? topic.HiddenSettings : null;
        var declared = hidden?.IntersectBy(StatefulFeatures.HiddenTopicSettings, setting => setting.Key) ?? [];
        foreach (var (name, value) in declared.Concat(options.Settings))
        {
            settings[name] = value;
        }

        var replicas = Math.Min(topic.Replicas, brokerCount);
        if (replicas < topic.Replicas)
        {
            notes.Add(
                $"{topic.Name} has {replicas} in place of {topic.Replicas} replicas, "
                    + "since the cluster has no more brokers.");
        }

        if (replicas < topic.Replicas && !CanGrow)
        {
            settings = settings.Where(setting => !ClusterSettings.NeedsMoreReplicas(setting, replicas)).ToDictionary();
        }

        var copy = new NewTopic(topic.Name, topic.Partitions.Count, replicas) { Configs = settings };
        var original = topic.HiddenSettings ?? ReadOnlyDictionary<string, string>.Empty;
        return CanGrow ? TopicCopies.Define(copy, topic.Replicas, original, brokerCount) : copy;
    }

    private void NoteDifferences(TopicRestorePlan plan)
    {
        if (plan.IsResumed || plan.Existing is { HasTemporarySettings: true })
        {
            notes.Add($"The interrupted restore of the topic '{plan.Name}' continues.");
        }

        var omitsRecords = plan.Saved.Partitions.Any(
            partition => partition.Files.Any(file => file.First < plan.GetLogStartOffset(partition)));
        if (plan.IsIndexed && omitsRecords)
        {
            notes.Add(
                $"Records that the cluster had deleted from the topic '{plan.Name}' are left out, so that its keys "
                    + "keep their versions. --include-deleted restores them too.");
        }
    }
}
