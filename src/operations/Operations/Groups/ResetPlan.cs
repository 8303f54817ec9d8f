using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>A topic whose offsets are to be reset.</summary>
/// <param name="Partitions">Null for all.</param>
public sealed record ResetScope(string Topic, IReadOnlyCollection<int>? Partitions = null);

/// <summary>What a reset changes in a partition.</summary>
/// <param name="From">The committed offset; null if there is none.</param>
/// <param name="To">The new offset.</param>
/// <param name="Start">The log start offset.</param>
/// <param name="End">The offset after the last record.</param>
public sealed record ResetStep(TopicPartition Partition, long? From, long To, long Start, long End)
{
    /// <summary>How many records the group will read again.</summary>
    public long ReadAgain => From is { } from ? Math.Max(0, Math.Min(from, End) - To) : 0;

    /// <summary>How many unread records the group will skip.</summary>
    public long PassedOver => From is { } from ? Math.Max(0, To - Math.Max(from, Start)) : 0;

    /// <summary>The metadata to commit with the new offset.</summary>
    internal string Metadata { get; init; } = "";
}

/// <summary>
/// What a reset of a group's offsets will do: made by <c>PlanResetAsync</c>, shown, and carried out by
/// <c>ResetAsync</c>.
/// </summary>
/// <param name="Members">
/// The number of members. The group must have none when the plan is executed, because they would not notice the reset.
/// </param>
public sealed record ResetPlan(string Group, int Members, IReadOnlyList<ResetStep> Steps)
{
    /// <summary>The group's type as brokers name it; empty if the group does not exist yet.</summary>
    public string Type { get; init; } = "";

    public long ReadAgain { get; } = Steps.Sum(step => step.ReadAgain);

    public long PassedOver { get; } = Steps.Sum(step => step.PassedOver);

    /// <summary>Whether the group already has the planned offsets.</summary>
    public bool ChangesNothing { get; } = Steps.All(step => step.From == step.To);
}
