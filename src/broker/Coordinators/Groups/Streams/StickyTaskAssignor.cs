namespace Milena.Coordinators.Groups.Streams;

/// <summary>A member as the assignor sees it.</summary>
/// <param name="Current">The member's tasks in the last target assignment.</param>
internal sealed record TaskRunner(string Id, string ProcessId, TaskSet Current);

/// <summary>
/// Distributes tasks evenly, and prefers to leave a task on the member that already has its local state. The assignor
/// is deterministic: the same input gives the same result.
/// </summary>
/// <remarks>
/// State belongs to a process, so tasks are first divided among processes, by their numbers of threads, and then among
/// the threads of each. A process never gets two copies of one task.
/// </remarks>
internal static class StickyTaskAssignor
{
    /// <param name="standbyReplicas">
    /// The copies of each stateful task beside the active one; fewer if there are not enough processes.
    /// </param>
    /// <returns>The tasks of each member; a set may be empty.</returns>
    public static Dictionary<string, TaskSet> Assign(
        IEnumerable<(TaskId Id, bool IsStateful)> tasks, IReadOnlyList<TaskRunner> members, int standbyReplicas)
    {
        // Sorting by partition first interleaves the subtopologies. A process that has to give up its later tasks then
        // still keeps tasks of every subtopology.
        var byState = tasks.OrderBy(task => task.Id.Partition)
            .ThenBy(task => task.Id)
            .ToLookup(task => task.IsStateful, task => task.Id);
        var stateful = byState[true];
        var stateless = byState[false];
        var processes = members.OrderBy(member => member.Id, StringComparer.Ordinal)
            .GroupBy(member => member.ProcessId, StringComparer.Ordinal)
            .Select(threads => new Place([.. threads])).ToList();
        var targets = new Dictionary<string, TaskSet>(StringComparer.Ordinal);
        if (processes.Count == 0)
        {
            return targets;
        }

        // Stateful tasks are the heavy ones, so they are balanced by themselves. Otherwise a new instance might get
        // only stateless ones.
        AssignActiveTasks([.. stateful], processes);
        AssignActiveTasks([.. stateless], processes);
        AssignStandbyTasks([.. stateful], Math.Min(standbyReplicas, processes.Count - 1), processes);
        foreach (var process in processes)
        {
            var threads = process.Members.ConvertAll(member => new Place([member]));
            AssignActiveTasks([.. stateful.Where(process.Active.Contains)], threads);
            AssignActiveTasks([.. stateless.Where(process.Active.Contains)], threads);
            AssignStandbyTasks([.. process.Standby.Order()], copies: 1, threads);
            foreach (var thread in threads)
            {
                targets[thread.Members[0].Id] = new TaskSet([.. thread.Active], [.. thread.Standby]);
            }
        }

        return targets;
    }

    /// <summary>
    /// Assigns active tasks to places (processes or threads). A place's quota is its weighted share of all active
    /// tasks, including those assigned earlier, rounded down or up.
    /// </summary>
    private static void AssignActiveTasks(List<TaskId> tasks, List<Place> places)
    {
        var totalTasks = (long)tasks.Count + places.Sum(place => place.Active.Count);
        var totalWeight = places.Sum(place => place.Weight);

        // Rounding all quotas down leaves these tasks over. A place with a fractional quota may take one of them.
        var extraTasks = totalTasks - places.Sum(place => Math.Max(GetMinQuota(place), place.Active.Count));

        // Prefer the place that ran the task, then a place with a standby replica, then any place.
        var formerActive = IndexFormerOwners(places, current => current.Active);
        var formerStandby = IndexFormerOwners(places, current => current.Standby);
        tasks.RemoveAll(task => TryAssign(task, formerActive[task]));
        tasks.RemoveAll(task => TryAssign(task, formerStandby[task]));
        tasks.ForEach(task => TryAssign(task, places));

        long GetMinQuota(Place place) => totalTasks * place.Weight / totalWeight;

        bool HasCapacity(Place place)
        {
            var minQuota = GetMinQuota(place);
            if (place.Active.Count < minQuota)
            {
                return true;
            }

            var hasFractionalQuota = totalTasks * place.Weight % totalWeight != 0;
            return place.Active.Count == minQuota && extraTasks > 0 && hasFractionalQuota;
        }

        bool TryAssign(TaskId task, IEnumerable<Place> candidates)
        {
            var leastLoaded = candidates.Where(HasCapacity).MinBy(place => place.LoadWithOneMore);
            if (leastLoaded is null)
            {
                return false;
            }

            if (leastLoaded.Active.Count == GetMinQuota(leastLoaded))
            {
                extraTasks--;
            }

            return leastLoaded.Active.Add(task);
        }
    }

    /// <summary>
    /// Assigns standby replicas. A replica stays on a place that already has the task's state, unless that place has
    /// reached its quota of active and standby tasks.
    /// </summary>
    private static void AssignStandbyTasks(List<TaskId> tasks, int copies, List<Place> places)
    {
        var totalTasks = places.Sum(place => place.Active.Count) + ((long)tasks.Count * copies);
        var totalWeight = places.Sum(place => place.Weight);
        var formerOwners = IndexFormerOwners(places, current => current.All);
        var unassigned = Enumerable.Repeat(tasks, copies).SelectMany(round => round).ToList();
        unassigned.RemoveAll(task => TryAssign(task, formerOwners[task].Where(IsBelowQuota)));

        // MinBy picks the first of equally loaded places, so list the places that have the task's state first.
        unassigned.ForEach(task => TryAssign(task, formerOwners[task].Concat(places)));

        bool IsBelowQuota(Place place) => (long)place.TaskCount * totalWeight < totalTasks * place.Weight;

        static bool TryAssign(TaskId task, IEnumerable<Place> candidates)
        {
            var leastLoaded = candidates.Where(place => !place.Has(task)).MinBy(place => place.LoadWithOneMore);
            if (leastLoaded is null)
            {
                return false;
            }

            return leastLoaded.Standby.Add(task);
        }
    }

    private static ILookup<TaskId, Place> IndexFormerOwners(
        List<Place> places, Func<TaskSet, IEnumerable<TaskId>> tasksOf) => places
        .SelectMany(place => place.Members.SelectMany(member => tasksOf(member.Current)).Select(task => (task, place)))
        .ToLookup(pair => pair.task, pair => pair.place);

    /// <summary>A process or a single thread, with the tasks assigned to it so far.</summary>
    private sealed class Place(List<TaskRunner> members)
    {
        public List<TaskRunner> Members { get; } = members;

        public HashSet<TaskId> Active { get; } = [];

        public HashSet<TaskId> Standby { get; } = [];

        public int Weight => Members.Count;

        public int TaskCount => Active.Count + Standby.Count;

        public double LoadWithOneMore => (TaskCount + 1.0) / Weight;

        public bool Has(TaskId task) => Active.Contains(task) || Standby.Contains(task);
    }
}
