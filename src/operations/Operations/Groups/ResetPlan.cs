using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>A topic whose offsets are to be reset.</summary>
/// <param name="Partitions">Null for all.</param>
public sealed record ResetScope(string Topic, IReadOnlyCollection<int>? Partitions = null);

/// <summary>What a reset changes in a partition.</summary>
/// <param name="From">Where the group is; null where it has not read yet.</param>
/// <param name="To">Where it will go on.</param>
/// <param name="Start">The first record that is left.</param>
/// <param name="End">Behind the last record.</param>
public sealed record ResetStep(TopicPartition Partition, long? From, long To, long Start, long End)
{
    /// <summary>How many records the group will read again.</summary>
    public long ReadAgain => From is { } from ? Math.Max(0, Math.Min(from, End) - To) : 0;

    /// <summary>How many records the group has not read, and will not.</summary>
    public long PassedOver => From is { } from ? Math.Max(0, To - Math.Max(from, Start)) : 0;
}

/// <summary>What a reset of a group's offsets will do: made by <c>PlanResetAsync</c>, shown, and carried out by <c>ResetAsync</c>.</summary>
/// <param name="Members">How many members the group has. It must have none when the plan is carried out, since they would not notice.</param>
public sealed record ResetPlan(string Group, int Members, IReadOnlyList<ResetStep> Steps)
{
    /// <summary>The group's, as brokers name it; empty where it does not exist yet.</summary>
    public string Type { get; init; } = "";

    public long ReadAgain { get; } = Steps.Sum(step => step.ReadAgain);

    public long PassedOver { get; } = Steps.Sum(step => step.PassedOver);

    /// <summary>Whether the group is already where it would go on.</summary>
    public bool ChangesNothing { get; } = Steps.All(step => step.From == step.To);
}
