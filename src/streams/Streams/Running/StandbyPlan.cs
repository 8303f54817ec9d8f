namespace Milena.Streams;

/// <summary>Plans which instance keeps standby copies of which tasks. All instances compute the same plan from the group's description.</summary>
internal static class StandbyPlan
{
    /// <param name="instances">Each with the tasks that it runs and those that it copies already.</param>
    /// <param name="copies">The number of copies per task, if there are enough other instances.</param>
    /// <returns>The tasks that each instance is to copy.</returns>
    public static Dictionary<string, List<TaskId>> Of(
        IReadOnlyDictionary<string, (IReadOnlySet<TaskId> Runs, IReadOnlySet<TaskId> Copies)> instances, int copies)
    {
        var plan = instances.ToDictionary(instance => instance.Key, _ => new List<TaskId>());
        var tasks = instances.Values.SelectMany(instance => instance.Runs).Distinct().OrderBy(task => task.Part)
            .ThenBy(task => task.Partition).ToList();
        var perTask = Math.Min(copies, instances.Count - 1);
        var fairShare = (int)Math.Ceiling(tasks.Count * perTask / (double)instances.Count);
        foreach (var task in tasks)
        {
            // Prefer an instance that already has a copy, because it need not restore it. Then prefer the instance with the fewest copies.
            var chosen = plan.Where(one => !instances[one.Key].Runs.Contains(task))
                .OrderByDescending(one => instances[one.Key].Copies.Contains(task) && one.Value.Count < fairShare)
                .ThenBy(one => one.Value.Count).ThenBy(one => one.Key, StringComparer.Ordinal).Take(perTask).ToList();
            chosen.ForEach(one => one.Value.Add(task));
        }

        // Keep the copies of unassigned tasks. A moving task is unassigned for one rebalance, and its new owner is likely to be
        // an instance with a copy.
        var running = tasks.ToHashSet();
        foreach (var (instance, copied) in plan)
        {
            copied.AddRange(instances[instance].Copies.Where(task => !running.Contains(task)));
        }

        return plan;
    }
}
