using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>The offsets of partitions and groups to which a restore returns.</summary>
/// <param name="Starts">The log start offsets.</param>
/// <param name="Ends">The high watermarks.</param>
/// <param name="StableEnds">The last stable offsets.</param>
internal sealed record BackupMoment(
    IReadOnlyList<SourceTopic> Topics,
    IReadOnlyDictionary<TopicPartition, long> Starts,
    IReadOnlyDictionary<TopicPartition, long> Ends,
    IReadOnlyDictionary<TopicPartition, long> StableEnds,
    GroupSnapshot Groups)
{
    /// <summary>The producers whose transaction is known to have been open while all offsets were read.</summary>
    public IReadOnlySet<long> OpenProducers { get; init; } = new HashSet<long>();

    /// <summary>Whether transactions may have ended while the offsets were read.</summary>
    public bool MaySplitTransactions { get; init; }

    /// <summary>
    /// Reads the offsets in the order of <see cref="CopyStage"/>. So the moment has every record that a group or a
    /// connector wrote before it saved its position, with or without transactions.
    /// </summary>
    /// <param name="savedTopics">What earlier runs have copied.</param>
    public static async Task<BackupMoment> ReadAsync(
        AdminClient admin,
        IReadOnlyList<SourceTopic> topics,
        IEnumerable<BackupTopic> savedTopics,
        CancellationToken cancellation)
    {
        var partitions = topics.SelectMany(topic => topic.Partitions);
        var starts = await admin.FindOffsetsAsync(partitions, OffsetSpec.Earliest, readCommitted: false, cancellation)
            .ConfigureAwait(false);
        var byIsJobs = topics.ToLookup(topic => topic.Entry.Stage == CopyStage.Jobs);
        var ends = await ReadEndsInOrderAsync(admin, byIsJobs[true], cancellation).ConfigureAwait(false);
        var groups = await GroupSnapshot.ReadAsync(admin, savedTopics, cancellation).ConfigureAwait(false);
        ends.AddRange(await ReadEndsInOrderAsync(admin, byIsJobs[false], cancellation).ConfigureAwait(false));

        var existing = ends.Select(end => end.Key).Where(starts.ContainsKey);
        var stableEnds = await admin.FindOffsetsAsync(existing, OffsetSpec.Latest, readCommitted: true, cancellation)
            .ConfigureAwait(false);
        return new BackupMoment(topics, starts, ends.ToDictionary(), stableEnds, groups);
    }

    /// <summary>False for a topic that was deleted while the offsets were read.</summary>
    public bool HasOffsets(SourceTopic topic) => topic.Partitions.All(StableEnds.ContainsKey);

    private static async Task<List<KeyValuePair<TopicPartition, long>>> ReadEndsInOrderAsync(
        AdminClient admin, IEnumerable<SourceTopic> topics, CancellationToken cancellation)
    {
        // Compacted topics come first in a stage, because connectors store their positions in one of any name.
        var steps = topics.GroupBy(topic => (topic.Entry.Stage, topic.IsCompacted))
            .OrderBy(step => step.Key.Stage)
            .ThenByDescending(step => step.Key.IsCompacted);
        var ends = new List<KeyValuePair<TopicPartition, long>>();
        foreach (var step in steps)
        {
            var partitions = step.SelectMany(topic => topic.Partitions);
            var found = await admin.FindOffsetsAsync(partitions, OffsetSpec.Latest, readCommitted: false, cancellation)
                .ConfigureAwait(false);
            ends.AddRange(found);
        }

        return ends;
    }
}
