using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Plans which instance keeps standby copies of which tasks. All instances compute the same plan from the group's
/// description.
/// </summary>
internal static class StandbyPlan
{
    /// <returns>The tasks that each instance is to copy.</returns>
    public static Dictionary<string, List<TaskId>> Compute(
        ApplicationSetup setup, IEnumerable<MemberDescription> members)
    {
        var threadsByInstance = members
            .Select(member => (member.Partitions, Info: TaskAssignor.ReadSubscriptionInfo(member.UserData)))
            .Where(thread => thread.Info is not null)
            .GroupBy(thread => thread.Info!.Instance);
        var instances = new Dictionary<string, (IReadOnlySet<TaskId> Runs, IReadOnlySet<TaskId> Copies)>();
        var tags = new Dictionary<string, IReadOnlyCollection<string>>();
        foreach (var threads in threadsByInstance)
        {
            var activeTasks = threads.SelectMany(thread => thread.Partitions)
                .Select(setup.GetTaskId)
                .Where(IsStateful)
                .ToHashSet();
            var standbyTasks = threads.SelectMany(thread => thread.Info!.Copies).ToHashSet();
            instances.Add(threads.Key, (activeTasks, standbyTasks));
            tags.Add(threads.Key, threads.First().Info!.Tags);
        }

        return AssignCopies(instances, setup.Options.StandbyReplicas, tags);

        bool IsStateful(TaskId task) =>
            setup.HasState(setup.Subtopologies.First(subtopology => subtopology.Id == task.Subtopology));
    }

    /// <param name="instances">For each instance, its active tasks and its current standby copies.</param>
    /// <param name="copies">The number of copies per task, if there are enough other instances.</param>
    /// <param name="tags">The <see cref="SubscriptionInfo.Tags"/> of each instance; null if there are none.</param>
    /// <returns>The tasks that each instance is to copy.</returns>
    public static Dictionary<string, List<TaskId>> AssignCopies(
        IReadOnlyDictionary<string, (IReadOnlySet<TaskId> Runs, IReadOnlySet<TaskId> Copies)> instances, int copies,
        IReadOnlyDictionary<string, IReadOnlyCollection<string>>? tags = null)
    {
        IReadOnlyCollection<string> GetTags(string instance) => tags?.GetValueOrDefault(instance) ?? [];
        var plan = instances.ToDictionary(instance => instance.Key, _ => new List<TaskId>());
        var tasks = instances.Values.SelectMany(instance => instance.Runs).Distinct().OrderBy(task => task.Subtopology)
            .ThenBy(task => task.Partition).ToList();
        var copiesPerTask = Math.Min(copies, instances.Count - 1);
        var fairShare = (int)Math.Ceiling(tasks.Count * copiesPerTask / (double)instances.Count);
        foreach (var task in tasks)
        {
            var candidates = plan.Keys.Where(instance => !instances[instance].Runs.Contains(task)).ToList();
            var coveredTags = plan.Keys.Except(candidates).SelectMany(GetTags).ToHashSet();
            for (var remaining = Math.Min(copiesPerTask, candidates.Count); remaining > 0; remaining--)
            {
                // Choose by these criteria, in order:
                // 1. The most tags (such as zones) that lack the task's state, so that one outage cannot lose all
                // copies.
                // 2. An existing copy, which saves a restore, unless the instance already has its fair share.
                // 3. The fewest planned copies.
                var chosen = candidates
                    .OrderByDescending(instance => GetTags(instance).Count(tag => !coveredTags.Contains(tag)))
                    .ThenByDescending(
                        instance => instances[instance].Copies.Contains(task) && plan[instance].Count < fairShare)
                    .ThenBy(instance => plan[instance].Count)
                    .ThenBy(instance => instance, StringComparer.Ordinal)
                    .First();
                plan[chosen].Add(task);
                candidates.Remove(chosen);
                coveredTags.UnionWith(GetTags(chosen));
            }
        }

        // Keep the copies of unassigned tasks. A moving task is unassigned for one rebalance, and its new owner is
        // likely to be an instance with a copy.
        var running = tasks.ToHashSet();
        foreach (var (instance, copied) in plan)
        {
            copied.AddRange(instances[instance].Copies.Where(task => !running.Contains(task)));
        }

        return plan;
    }
}
