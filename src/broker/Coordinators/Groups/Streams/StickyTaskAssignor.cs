namespace Milena.Coordinators.Groups.Streams;

/// <summary>A member as the assignor sees it.</summary>
/// <param name="Current">The member's tasks in the last target assignment.</param>
internal sealed record TaskRunner(string Id, string ProcessId, TaskSet Current);

/// <summary>Divides tasks evenly, and leaves them where their state is. Without state of its own: the same input gives the same result.</summary>
/// <remarks>
/// State belongs to a process, so tasks are first divided among processes, by their numbers of threads, and then among the threads of each.
/// A process never gets two copies of one task.
/// </remarks>
internal static class StickyTaskAssignor
{
    /// <param name="standbyReplicas">The copies of each stateful task beside the active one; fewer if there are not enough processes.</param>
    /// <returns>The tasks of each member; a set may be empty.</returns>
    public static Dictionary<string, TaskSet> Assign(
        IEnumerable<(TaskId Id, bool IsStateful)> tasks, IReadOnlyList<TaskRunner> members, int standbyReplicas)
    {
        // Subtopologies alternate, so that a process that keeps only its first tasks keeps some of each.
        var byState = tasks.OrderBy(task => task.Id.Partition).ThenBy(task => task.Id).ToLookup(task => task.IsStateful, task => task.Id);
        var stateful = byState[true];
        var stateless = byState[false];
        var processes = members.OrderBy(member => member.Id, StringComparer.Ordinal).GroupBy(member => member.ProcessId, StringComparer.Ordinal)
            .Select(threads => new Place([.. threads])).ToList();
        var targets = new Dictionary<string, TaskSet>(StringComparer.Ordinal);
        if (processes.Count == 0)
        {
            return targets;
        }

        // Stateful tasks are the heavy ones, so they are balanced by themselves. Otherwise a new instance might get only stateless ones.
        PlaceActive([.. stateful], processes);
        PlaceActive([.. stateless], processes);
        PlaceStandby([.. stateful], Math.Min(standbyReplicas, processes.Count - 1), processes);
        foreach (var process in processes)
        {
            var threads = process.Members.ConvertAll(member => new Place([member]));
            PlaceActive([.. stateful.Where(process.Active.Contains)], threads);
            PlaceActive([.. stateless.Where(process.Active.Contains)], threads);
            PlaceStandby([.. process.Standby.Order()], 1, threads);
            threads.ForEach(thread => targets[thread.Members[0].Id] = new TaskSet([.. thread.Active], [.. thread.Standby]));
        }

        return targets;
    }

    /// <summary>Fills each place up to its exact share of these tasks and those placed before, rounded down or up.</summary>
    private static void PlaceActive(List<TaskId> tasks, List<Place> places)
    {
        var count = (long)tasks.Count + places.Sum(place => place.Active.Count);
        var weight = places.Sum(place => place.Weight);
        long MinTasks(Place place) => count * place.Weight / weight;
        var roundedUp = count - places.Sum(place => Math.Max(MinTasks(place), place.Active.Count));
        bool HasCapacity(Place place) =>
            place.Active.Count < MinTasks(place) || (place.Active.Count == MinTasks(place) && roundedUp > 0 && count * place.Weight % weight != 0);
        bool TryPlace(TaskId task, IEnumerable<Place> candidates)
        {
            if (candidates.Where(HasCapacity).MinBy(place => place.LoadWithOneMore) is not { } chosen)
            {
                return false;
            }

            roundedUp -= chosen.Active.Count == MinTasks(chosen) ? 1 : 0;
            return chosen.Active.Add(task);
        }

        var formerActive = Index(places, current => current.Active);
        var formerStandby = Index(places, current => current.Standby);
        tasks.RemoveAll(task => TryPlace(task, formerActive[task]));
        tasks.RemoveAll(task => TryPlace(task, formerStandby[task]));
        tasks.ForEach(task => TryPlace(task, places));
    }

    /// <summary>Copies stay where the task's state is, unless that place has more than its share of all tasks.</summary>
    private static void PlaceStandby(List<TaskId> tasks, int copies, List<Place> places)
    {
        var count = places.Sum(place => place.Active.Count) + ((long)tasks.Count * copies);
        var weight = places.Sum(place => place.Weight);
        var formerOwners = Index(places, current => current.All);
        var wanted = Enumerable.Repeat(tasks, copies).SelectMany(round => round).ToList();
        bool TryPlace(TaskId task, IEnumerable<Place> candidates) =>
            candidates.Where(place => !place.Has(task)).MinBy(place => place.LoadWithOneMore)?.Standby.Add(task) == true;
        wanted.RemoveAll(task => TryPlace(task, formerOwners[task].Where(place => (long)place.Count * weight < count * place.Weight)));
        // The first of equally loaded places is taken, so those with the state come first.
        wanted.ForEach(task => TryPlace(task, formerOwners[task].Concat(places)));
    }

    private static ILookup<TaskId, Place> Index(List<Place> places, Func<TaskSet, IEnumerable<TaskId>> tasksOf) => places
        .SelectMany(place => place.Members.SelectMany(member => tasksOf(member.Current)).Select(task => (task, place)))
        .ToLookup(pair => pair.task, pair => pair.place);

    /// <summary>A process, or one of its threads, with the tasks that it has got so far.</summary>
    private sealed class Place(List<TaskRunner> members)
    {
        public List<TaskRunner> Members { get; } = members;

        public HashSet<TaskId> Active { get; } = [];

        public HashSet<TaskId> Standby { get; } = [];

        public int Weight => Members.Count;

        public int Count => Active.Count + Standby.Count;

        public double LoadWithOneMore => (Count + 1.0) / Weight;

        public bool Has(TaskId task) => Active.Contains(task) || Standby.Contains(task);
    }
}
