namespace Milena.Streams;

/// <summary>Which instance copies the state of which tasks. All instances reckon it from what the group says, and come to the same result.</summary>
internal static class StandbyPlan
{
    /// <param name="instances">Each with the tasks that it runs and those that it copies already.</param>
    /// <param name="copies">How many other instances have a copy of each task, as far as there are so many.</param>
    /// <returns>The tasks that each instance is to copy.</returns>
    public static Dictionary<string, List<TaskId>> Of(IReadOnlyDictionary<string, (IReadOnlySet<TaskId> Runs, IReadOnlySet<TaskId> Copies)> instances, int copies)
    {
        var plan = instances.ToDictionary(instance => instance.Key, _ => new List<TaskId>());
        var tasks = instances.Values.SelectMany(instance => instance.Runs).Distinct().OrderBy(task => task.Part).ThenBy(task => task.Partition).ToList();
        var perTask = Math.Min(copies, instances.Count - 1);
        var fairShare = (int)Math.Ceiling(tasks.Count * perTask / (double)instances.Count);
        foreach (var task in tasks)
        {
            // A copy that is there already need not be fetched. Otherwise the instance with the fewest gets it.
            var chosen = plan.Where(one => !instances[one.Key].Runs.Contains(task))
                .OrderByDescending(one => instances[one.Key].Copies.Contains(task) && one.Value.Count < fairShare)
                .ThenBy(one => one.Value.Count).ThenBy(one => one.Key, StringComparer.Ordinal).Take(perTask).ToList();
            chosen.ForEach(one => one.Value.Add(task));
        }

        // A task that moves has no instance between the share of the one that gives it up and that of the one that gets it, which is likely to be one with a copy.
        var running = tasks.ToHashSet();
        foreach (var (instance, copied) in plan)
        {
            copied.AddRange(instances[instance].Copies.Where(task => !running.Contains(task)));
        }

        return plan;
    }
}
