using Milena.Model;

namespace Milena.Sql.Server.Transactions;

/// <summary>The offsets at which a commit has written its records.</summary>
internal sealed class WrittenOffsets
{
    private readonly Dictionary<TopicPartition, List<LogSpan>> _spans = [];

    /// <summary>The offset after the last record in each partition that has one.</summary>
    public Dictionary<TopicPartition, long> Ends =>
        _spans.ToDictionary(spans => spans.Key, spans => spans.Value[^1].EndOffset);

    /// <summary>Adds the next record of a partition.</summary>
    public void Add(TopicPartition partition, long offset)
    {
        if (!_spans.TryGetValue(partition, out var spans))
        {
            spans = [];
            _spans[partition] = spans;
        }

        if (spans is [.., var last] && last.EndOffset == offset)
        {
            spans[^1] = last with { EndOffset = offset + 1 };
        }
        else
        {
            spans.Add(new LogSpan(partition, offset, offset + 1));
        }
    }

    /// <returns>Null if the partition has no record.</returns>
    public long? FindEnd(TopicPartition partition) => _spans.GetValueOrDefault(partition)?[^1].EndOffset;

    public bool Contains(TopicPartition partition, long offset) => FindSpan(partition, offset) is not null;

    /// <summary>Leaves out the written records at both ends of a span.</summary>
    public LogSpan Trim(LogSpan span) => span with
    {
        FromOffset = FindSpan(span.Partition, span.FromOffset)?.EndOffset ?? span.FromOffset,
        EndOffset = FindSpan(span.Partition, span.EndOffset - 1)?.FromOffset ?? span.EndOffset,
    };

    private LogSpan? FindSpan(TopicPartition partition, long offset)
    {
        var spans = _spans.GetValueOrDefault(partition) ?? [];
        var low = 0;
        var high = spans.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (offset < spans[middle].FromOffset)
            {
                high = middle;
            }
            else if (offset >= spans[middle].EndOffset)
            {
                low = middle + 1;
            }
            else
            {
                return spans[middle];
            }
        }

        return null;
    }
}
