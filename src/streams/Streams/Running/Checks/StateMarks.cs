using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>What the metadata of committed offsets says about the state that belongs to them.</summary>
/// <remarks>
/// The entries follow those of <see cref="TaskTimes"/>, in the same format:
/// <code>
/// fork       the id of the newest fork of an internal topic that the application has checked, or 0
/// out, in    the task's <see cref="RepartitionCounts"/>
/// STORE:log  the end offset of the task's partition of the store's changelog
/// </code>
/// </remarks>
/// <param name="ForkId">Null if no offset has marks, as after a reset, or after Kafka Streams has committed.</param>
internal sealed record StateMarks(long? ForkId, IReadOnlyDictionary<TopicPartition, long> ChangelogEnds)
{
    private const string Fork = "fork";
    private const string LogSuffix = ":log";

    public static StateMarks Read(IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets, TopicNames names)
    {
        var commits = offsets.Select(offset => ReadCommit(offset.Key.Partition, offset.Value.Metadata, names)).ToList();

        // A task commits only the partitions that have advanced, so its other offsets have older marks.
        var ends = commits.SelectMany(commit => commit.ChangelogEnds, (commit, end) => (commit.ForkId, End: end))
            .OrderByDescending(mark => (mark.ForkId, mark.End.Value))
            .Select(mark => mark.End)
            .DistinctBy(end => end.Key)
            .ToDictionary();
        return new StateMarks(commits.Max(commit => commit.ForkId), ends);
    }

    /// <summary>Adds the marks of a task to an offset, as far as they fit.</summary>
    public static CommittedOffset Append(
        CommittedOffset offset,
        long forkId,
        RepartitionCounts counts,
        IEnumerable<(string Store, long EndOffset)> changelogs)
    {
        var metadata = $"{offset.Metadata} {TaskTimes.FormatEntry(Fork, forkId)} {counts}";
        foreach (var (store, endOffset) in changelogs)
        {
            var extended = $"{metadata} {TaskTimes.FormatEntry(store + LogSuffix, endOffset)}";
            if (extended.Length <= TaskTimes.MaxLength)
            {
                metadata = extended;
            }
        }

        return offset with { Metadata = metadata };
    }

    private static StateMarks ReadCommit(int partition, string metadata, TopicNames names)
    {
        long? forkId = null;
        var ends = new Dictionary<TopicPartition, long>();
        foreach (var (name, value) in TaskTimes.ParseEntries(metadata))
        {
            if (name == Fork)
            {
                forkId = value;
            }
            else if (name.EndsWith(LogSuffix, StringComparison.Ordinal))
            {
                ends[new TopicPartition(names.GetChangelogTopic(name[..^LogSuffix.Length]), partition)] = value;
            }
        }

        return new StateMarks(forkId, ends);
    }
}
