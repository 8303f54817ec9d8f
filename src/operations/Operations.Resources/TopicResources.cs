using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Access;
using Milena.Operations.Topics;
using Milena.Settings;

namespace Milena.Operations.Resources;

/// <summary>Exports topics, and plans the changes that make them match a resource file.</summary>
internal sealed partial class TopicResources(ResourceServers servers)
{
    private const string Kind = "topic";

    private static readonly string[] DefaultWorkerTopics = ["connect-configs", "connect-offsets", "connect-status"];

    public async Task<IReadOnlyList<TopicResource>> ExportAsync(CancellationToken cancellation)
    {
        var names = (await ListUserTopicsAsync(cancellation)).ConvertAll(topic => topic.Name);
        var described = await servers.Admin.DescribeTopicsAsync(names, cancellation: cancellation);
        var settings = await ReadSettingsAsync(names, cancellation);
        var growing = await FindGrowingTopicsAsync(names, cancellation);
        return names.ConvertAll(name => new TopicResource(
            name,
            described[name].Partitions.Count,
            growing.Contains(name) ? null : GetReplicationFactor(described[name]),
            SettingDifference.Export(ConfigResource.Topic(name), settings[name])));
    }

    /// <returns>The topics that exist after the plan, with their numbers of partitions.</returns>
    public async Task<Dictionary<string, int>> PlanAsync(
        IReadOnlyList<TopicResource> wanted, ResourcePlan plan, CancellationToken cancellation)
    {
        var admin = servers.Admin;
        var names = (await admin.ListTopicsAsync(includeInternal: true, cancellation)).Select(topic => topic.Name);
        var existing = (await admin.DescribeTopicsAsync(names, cancellation: cancellation)).Values;
        var partitions = existing.ToDictionary(topic => topic.Key, topic => topic.Value.Partitions.Count);
        var settings =
            await ReadSettingsAsync([.. wanted.Select(topic => topic.Name).Where(existing.ContainsKey)], cancellation);
        var created = new List<NewTopic>();
        var grown = new List<NewPartitions>();
        var altered = new Dictionary<ConfigResource, IReadOnlyCollection<ConfigChange>>();
        foreach (var topic in wanted)
        {
            var owner = ConfigResource.Topic(topic.Name);
            var difference =
                new SettingDifference(topic, owner, topic.Settings, settings.GetValueOrDefault(topic.Name) ?? [], plan);
            if (!existing.TryGetValue(topic.Name, out var before))
            {
                created.Add(PlanCreation(topic, difference, plan));
                continue;
            }

            if (difference.Changes.Count > 0)
            {
                altered[owner] = difference.Changes;
                var indexLoss = await KeyIndexLoss.FindAsync(admin, owner, difference.Changes, cancellation);
                plan.Add(
                    new(ChangeAction.Update, Kind, topic.Name, difference.Details, stop =>
                        admin.AlterConfigsAsync(owner, difference.Changes, stop))
                    {
                        Loss = indexLoss is null ? difference.Loss : $"{indexLoss} {difference.Loss}".TrimEnd(),
                        IsSecretRenewal = difference.IsSecretRenewal,
                    });
            }

            if (CheckPartitions(topic, before, plan) is { } total)
            {
                var count = before.Partitions.Count;
                plan.Add(new(
                    ChangeAction.Update,
                    Kind,
                    topic.Name,
                    [$"partitions: {count} -> {total} (keys then go to other partitions than before)"],
                    stop => admin.CreatePartitionsAsync(topic.Name, total, stop))
                {
                    Loss = await CompactedKeyMove.FindAsync(admin, topic.Name, difference.Changes, cancellation),
                });
                grown.Add(new NewPartitions(topic.Name, total));
                partitions[topic.Name] = total;
            }
        }

        // Validate one topic per request, which is also how the plan creates them. Brokers limit the number of
        // partitions in a request.
        var byName = wanted.ToDictionary(topic => topic.Name);
        foreach (var topic in created)
        {
            var validation = await admin.CreateTopicsAsync([topic], validateOnly: true, cancellation);
            partitions[topic.Name] = topic.Partitions
                ?? Math.Max(1, validation.Values.GetValueOrDefault(topic.Name)?.Partitions ?? 1);
            RejectErrors(validation, name => name);
        }

        // Check for name collisions among the new topics, because brokers check only against existing topics.
        foreach (var collidingNames in created.GroupBy(
            topic => TopicNames.CollisionKey(topic.Name), topic => topic.Name))
        {
            foreach (var name in collidingNames.Skip(1))
            {
                plan.Reject(
                    byName[name],
                    $"The topic '{name}' collides with '{collidingNames.First()}': brokers do not tell '.' from '_'.");
            }
        }

        RejectErrors(await admin.CreatePartitionsAsync(grown, validateOnly: true, cancellation), name => name);
        RejectErrors(await admin.AlterConfigsAsync(altered, validateOnly: true, cancellation), owner => owner.Name);
        return partitions;

        void RejectErrors<T>(Results<T> results, Func<T, string> nameOf)
            where T : notnull
        {
            foreach (var (key, error) in results.Errors)
            {
                plan.Reject(byName[nameOf(key)], error.Message);
            }
        }
    }

    public async Task PruneAsync(ResourceSet wanted, ResourcePlan plan, CancellationToken cancellation)
    {
        var obsolete = (await ListUserTopicsAsync(cancellation))
            .ExceptBy(wanted.Topics!.Select(topic => topic.Name), topic => topic.Name)
            .Where(topic => !plan.UsedTopics.Contains(topic.Name))
            .ToList();
        var checksUse = obsolete.Count > 0 && plan.Options is { Prune: true, PrunesTopicsInUse: false };
        var names = obsolete.Select(topic => topic.Name).ToHashSet();
        var users = checksUse ? await ActiveTopicUsers.ReadAsync(servers.Admin, wanted, names, cancellation) : null;
        var written =
            checksUse ? await ActiveTopicUsers.FindWrittenTopicsAsync(servers.Admin, names, cancellation) : [];
        if (written is null)
        {
            plan.AddNote("A broker is slow, so the plan cannot tell whether producers use the topics that it deletes.");
        }

        foreach (var topic in obsolete)
        {
            plan.Delete(Kind, topic.Name, "All its records are deleted.", stop => DeleteTopicAsync(topic, stop));
            if (users?.FindRunningGroup(topic.Name) is { } group)
            {
                plan.Reject(
                    null,
                    $"The topic '{topic.Name}' cannot be pruned while the group '{group}' uses it. Add the topic to "
                        + "the file, stop the group, or add --prune-in-use.");
            }
            else if (users?.FindDependentGroup(topic.Name) is { } dependent)
            {
                // No rejection: the group of a retired application looks like that of one which runs at night.
                plan.AddNote($"The group '{dependent}' has unread records or state in the topic '{topic.Name}'.");
            }
            else if (written?.Contains(topic.Name) is true)
            {
                plan.AddNote($"The topic '{topic.Name}' has got records within a day. A producer may still use it.");
            }
        }
    }

    private Task DeleteTopicAsync(TopicListing topic, CancellationToken cancellation)
    {
        if (topic.Id == Guid.Empty)
        {
            return servers.Admin.DeleteTopicAsync(topic.Name, cancellation);
        }

        // Delete by id, to spare a topic that was recreated under this name after the plan was made.
        return servers.Admin.DeleteTopicAsync(topic.Id, cancellation);
    }

    /// <summary>The topics whose number of replicas follows the cluster's size, so a file must not fix it.</summary>
    private async Task<HashSet<string>> FindGrowingTopicsAsync(List<string> topics, CancellationToken cancellation)
    {
        const string setting = TopicSettingRules.TargetReplicationFactor;
        var described = await servers.Admin.DescribeConfigsAsync(
            topics.Select(ConfigResource.Topic), [setting], cancellation: cancellation);
        described.ThrowIfFailed();
        var defaultTarget = StaticSettings.Defaults.GetString("default.replication.factor");
        return described.Values.Where(topic => topic.Value.GetValueOrDefault(setting)?.Value == defaultTarget)
            .Select(topic => topic.Key.Name)
            .ToHashSet();
    }

    /// <summary>Uses the minimum, because a partition has extra replicas while it is being reassigned.</summary>
    private static int GetReplicationFactor(TopicDescription topic) =>
        topic.Partitions.Min(partition => partition.Replicas.Count);

    private NewTopic PlanCreation(TopicResource topic, SettingDifference settings, ResourcePlan plan)
    {
        var created = new NewTopic(topic.Name, topic.Partitions, topic.Replicas)
        {
            Configs = settings.Changes.ToDictionary(change => change.Name, change => change.Value!),
        };
        plan.Add(new(
            ChangeAction.Create,
            Kind,
            topic.Name,
            [
                $"partitions: {FormatCount(topic.Partitions)}",
                $"replicas: {FormatCount(topic.Replicas)}",
                .. settings.Details,
            ],
            async stop => (await servers.Admin.CreateTopicsAsync([created], cancellation: stop)).ThrowIfFailed()));
        return created;

        static string FormatCount(int? number) => number is null ? "(default)" : $"{number}";
    }

    /// <returns>The new number of partitions; null if it stays.</returns>
    private static int? CheckPartitions(TopicResource topic, TopicDescription before, ResourcePlan plan)
    {
        var name = topic.Name;
        var count = before.Partitions.Count;
        if (topic.Replicas is { } replicas && replicas != GetReplicationFactor(before))
        {
            plan.Reject(
                topic,
                $"The topic '{name}' has a replication factor of {GetReplicationFactor(before)}, not {replicas}. "
                    + "Changing it copies records: use 'milena partition reassign' first.");
        }

        if (topic.Partitions < count)
        {
            plan.Reject(topic, $"The topic '{name}' has {count} partitions, and cannot go down to {topic.Partitions}.");
        }

        return topic.Partitions > count ? topic.Partitions : null;
    }

    /// <summary>
    /// Lists user topics. The internal topics of brokers and services are neither exported nor pruned.
    /// </summary>
    private async Task<List<TopicListing>> ListUserTopicsAsync(CancellationToken cancellation)
    {
        var auditTopics = (await servers.Admin.ListPoliciesAsync(cancellation))
            .Select(entry => entry.Policy.AuditTopic)
            .ToList();
        var topics = (await servers.Admin.ListTopicsAsync(cancellation: cancellation))
            .Where(topic => !IsServiceTopic(topic.Name) && !auditTopics.Contains(topic.Name))
            .OrderBy(topic => topic.Name, StringComparer.Ordinal)
            .ToList();
        var workerTopics = await FindWorkerTopicsAsync(topics.Select(topic => topic.Name), cancellation);
        return topics.FindAll(topic => !workerTopics.Contains(topic.Name));
    }

    private static bool IsServiceTopic(string name) =>
        name.StartsWith('_')
        || DefaultWorkerTopics.Contains(name)
        || name.EndsWith("ksql_processing_log", StringComparison.Ordinal);

    /// <summary>
    /// Guesses the internal topics of Connect workers, which do not report them. Looks for three compacted topics whose
    /// names differ only in their role, such as <c>docker-connect-configs</c>, <c>docker-connect-offsets</c> and
    /// <c>docker-connect-status</c>.
    /// </summary>
    private async Task<HashSet<string>> FindWorkerTopicsAsync(
        IEnumerable<string> topics, CancellationToken cancellation)
    {
        var families = topics.Select(name => (Name: name, Word: JobInName().Match(name)))
            .Where(entry => entry.Word.Success)
            .GroupBy(entry => entry.Name.Remove(entry.Word.Index, entry.Word.Length))
            .Where(
                family =>
                    family.DistinctBy(entry => entry.Word.Groups["job"].Value).Count() == DefaultWorkerTopics.Length)
            .Select(family => family.Select(entry => entry.Name).ToList())
            .ToList();
        var settings = await ReadSettingsAsync([.. families.SelectMany(family => family)], cancellation);
        return
        [
            .. families.Where(
                family =>
                    family.TrueForAll(name => settings[name].GetValueOrDefault("cleanup.policy")?.Value == "compact"))
                .SelectMany(family => family)
        ];
    }

    /// <summary>Matches the last whole word "config", "offset" or "status", in singular or plural.</summary>
    [GeneratedRegex("(?<![a-z])(?<job>config|offset|status)(e?s)?(?![a-z])", RegexOptions.RightToLeft)]
    private static partial Regex JobInName();

    /// <summary>Reads all topic settings, including the topic note, which must be requested separately.</summary>
    private async Task<Dictionary<string, Dictionary<string, ConfigEntry>>> ReadSettingsAsync(
        List<string> topics, CancellationToken cancellation)
    {
        var described =
            await servers.Admin.DescribeConfigsAsync(topics.Select(ConfigResource.Topic), cancellation: cancellation);
        described.ThrowIfFailed();
        var settings = described.Values.ToDictionary(topic => topic.Key.Name, topic => topic.Value.ToDictionary());
        foreach (var (topic, note) in (await servers.Admin.ReadNotesAsync(topics, cancellation))
            .Where(pair => pair.Value.Length > 0))
        {
            settings[topic][TopicNotes.Setting] = new(
                TopicNotes.Setting, note, ConfigSource.Topic, ConfigType.String, false, false, [], null);
        }

        return settings;
    }
}
