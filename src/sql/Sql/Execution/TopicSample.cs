using Milena.Sql.PullQueries;

namespace Milena.Sql.Execution;

/// <summary>Some of the newest records of a topic that have values.</summary>
/// <param name="Records">The oldest first, by timestamp.</param>
internal sealed record TopicSample(IReadOnlyList<StoredRecord> Records)
{
    public static TopicSample Empty { get; } = new([]);

    /// <summary>Why records could not be read; null if nothing failed.</summary>
    public string? Failure { get; init; }

    /// <summary>Whether retention or a user has deleted the first records of a partition.</summary>
    public bool HasDeletedStart { get; init; }
}
