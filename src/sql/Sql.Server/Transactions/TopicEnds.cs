using Milena.Model;

namespace Milena.Sql.Server.Transactions;

/// <summary>An end offset for each partition of a topic.</summary>
internal sealed record TopicEnds(string Topic, Guid Id, long[] Offsets)
{
    public IEnumerable<TopicPartition> Partitions =>
        Enumerable.Range(0, Offsets.Length).Select(partition => new TopicPartition(Topic, partition));

    /// <summary>0 for a partition that was added later.</summary>
    public long this[int partition] => Offsets.ElementAtOrDefault(partition);

    /// <summary>The offsets from these ends up to later ones. Some spans may be empty.</summary>
    public IEnumerable<LogSpan> GetSpansUntil(TopicEnds later) => later.Partitions
        .Select(partition => new LogSpan(partition, this[partition.Partition], later[partition.Partition]));
}

/// <summary>Consecutive offsets of a topic's partition.</summary>
/// <param name="EndOffset">Exclusive.</param>
internal readonly record struct LogSpan(TopicPartition Partition, long FromOffset, long EndOffset)
{
    public bool IsEmpty => EndOffset <= FromOffset;
}
