using System.Collections.Immutable;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>Identifies a task, which reads the same partition of each source topic of its subtopology.</summary>
internal readonly record struct TaskId(string Subtopology, int Partition) : IComparable<TaskId>
{
    public int CompareTo(TaskId other)
    {
        var order = string.CompareOrdinal(Subtopology, other.Subtopology);
        return order != 0 ? order : Partition.CompareTo(other.Partition);
    }

    public override string ToString() => $"{Subtopology}_{Partition}";
}

/// <summary>A member's active tasks, which it runs, and its standby tasks, whose state it only replicates.</summary>
internal sealed record TaskSet(ImmutableSortedSet<TaskId> Active, ImmutableSortedSet<TaskId> Standby)
{
    public static readonly TaskSet Empty = new([], []);

    public int Count => Active.Count + Standby.Count;

    public IEnumerable<TaskId> All => Active.Concat(Standby);

    /// <summary>Reads tasks that are grouped by subtopology, as messages and records list them.</summary>
    public static TaskSet Of<T>(
        IEnumerable<T> active, IEnumerable<T> standby, Func<T, (string Subtopology, List<int> Partitions)> read)
    {
        ImmutableSortedSet<TaskId> ReadTaskIds(IEnumerable<T> lists) =>
            [
                .. lists.Select(read)
                    .SelectMany(list => list.Partitions.Select(partition => new TaskId(list.Subtopology, partition))),
            ];
        return new TaskSet(ReadTaskIds(active), ReadTaskIds(standby));
    }

    /// <summary>Groups tasks by subtopology, as messages and records list them.</summary>
    public static List<T> GroupBySubtopology<T>(IEnumerable<TaskId> tasks, Func<string, List<int>, T> make) =>
        [
            .. tasks.GroupBy(task => task.Subtopology, task => task.Partition, StringComparer.Ordinal)
                .Select(list => make(list.Key, [.. list])),
        ];

    public bool Overlaps(TaskSet other) => Active.Overlaps(other.Active) || Standby.Overlaps(other.Standby);

    public bool IsSubsetOf(TaskSet other) => Active.IsSubsetOf(other.Active) && Standby.IsSubsetOf(other.Standby);

    public TaskSet Except(TaskSet other) => new(Active.Except(other.Active), Standby.Except(other.Standby));

    public TaskSet Union(TaskSet other) => new(Active.Union(other.Active), Standby.Union(other.Standby));

    public bool Equals(TaskSet? other) =>
        other is not null && Active.SetEquals(other.Active) && Standby.SetEquals(other.Standby);

    public override int GetHashCode() => HashCode.Combine(Active.Count, Standby.Count, Active.Min, Standby.Min);

    public override string ToString() => $"active [{string.Join(' ', Active)}] standby [{string.Join(' ', Standby)}]";
}
