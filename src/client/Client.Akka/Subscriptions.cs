using System.Text.RegularExpressions;
using Milena.Model;

namespace Milena.Client.Akka;

/// <summary>What a source reads. Made by <see cref="Subscriptions"/>.</summary>
public sealed record Subscription
{
    internal Subscription()
    {
    }

    /// <summary>
    /// Called with newly assigned partitions, and returns their start offsets. Omitted partitions start at the group's
    /// committed offset.
    /// </summary>
    public Func<IReadOnlyCollection<TopicPartition>, Task<IReadOnlyDictionary<TopicPartition, long>>>? OffsetsOnAssign { get; init; }

    /// <summary>
    /// Called with revoked partitions, after their last record was emitted.
    /// </summary>
    public Func<IReadOnlyCollection<TopicPartition>, Task>? OnRevoke { get; init; }

    internal IReadOnlyCollection<string> Names { get; init; } = [];

    internal Regex? Pattern { get; init; }

    /// <summary>
    /// Manually assigned partitions with their start offsets. A null offset means the group's committed offset.
    /// </summary>
    internal IReadOnlyDictionary<TopicPartition, long?>? Partitions { get; init; }
}

/// <summary>Creates a <see cref="Subscription"/> to topics or partitions.</summary>
public static class Subscriptions
{
    /// <summary>These topics. The members of the group share their partitions.</summary>
    public static Subscription Topics(params string[] topics) => new() { Names = topics };

    /// <summary>All topics whose names match, including topics created later.</summary>
    public static Subscription TopicPattern(Regex pattern) => new() { Pattern = pattern };

    /// <summary>
    /// These partitions, regardless of other members of the group. They start at the group's committed offsets.
    /// </summary>
    public static Subscription Assignment(params TopicPartition[] partitions) =>
        new() { Partitions = partitions.ToDictionary(partition => partition, _ => (long?)null) };

    /// <summary>These partitions from these offsets on.</summary>
    public static Subscription AssignmentWithOffset(IReadOnlyDictionary<TopicPartition, long> offsets) =>
        new() { Partitions = offsets.ToDictionary(offset => offset.Key, offset => (long?)offset.Value) };
}
