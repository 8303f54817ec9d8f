using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// The topics of this cluster that keep what one <see cref="TopicSetAside"/> removes from the source. Records keep
/// their partition, order and content. Those of aborted transactions get a topic of their own.
/// </summary>
internal sealed class SetAsideTopics(MirrorTopic topic)
{
    /// <summary>Leaves room for the suffixes in a topic's name.</summary>
    private const int MaxStemLength = 200;

    /// <summary>Whatever the cluster's defaults, the topics take every record, flush it and keep it.</summary>
    private static readonly Dictionary<string, string> Settings = new()
    {
        [ClusterSide.CleanupPolicy] = "delete",
        [ClusterSide.RetentionTime] = "-1",
        [ClusterSide.RetentionBytes] = "-1",
        [ClusterSide.MaxMessageBytes] = $"{int.MaxValue}",
        [ClusterSide.TimestampType] = nameof(TimestampType.CreateTime),
        ["message.timestamp.before.max.ms"] = $"{long.MaxValue}",
        ["message.timestamp.after.max.ms"] = $"{long.MaxValue}",
        ["flush.messages"] = "1",
    };

    /// <summary>How far each tail is saved, so that a pass that failed is continued.</summary>
    private readonly Dictionary<(int Partition, int LeaderEpoch, long From), long> _savedEnds = [];

    /// <summary>Kept for later passes, because the search may read much of a partition.</summary>
    private readonly Dictionary<(int Partition, PartitionTruncation Tail), Dictionary<long, long>> _transactionStarts =
        [];

    public string Name { get; } = CreateName(topic);

    private string AbortedName => $"{Name}-aborted";

    /// <summary>Copies a tail, and the earlier records of committed transactions that its removal aborts.</summary>
    public async Task SaveAsync(
        int partition, PartitionTruncation tail, FailbackPass pass, int connectionSet, CancellationToken cancellation)
    {
        var name = new TopicPartition(topic.Name, partition);
        var source = pass.Source.CreateLink(name, connectionSet, tail.LeaderEpoch);
        var progressKey = (partition, tail.LeaderEpoch, tail.Offset);
        if (!_transactionStarts.TryGetValue((partition, tail), out var transactionStarts))
        {
            transactionStarts = await CutTransactions.FindStartsAsync(source, tail, cancellation);
            _transactionStarts[(partition, tail)] = transactionStarts;
        }

        var first = transactionStarts.Values.Append(tail.Offset).Min();
        var offset = Math.Max(_savedEnds.GetValueOrDefault(progressKey, first), pass.Source.GetStartOffset(name));
        var links = new Dictionary<string, PartitionLink>();
        while (offset < tail.SavedEndOffset)
        {
            var batches = await source.FetchStableAsync(offset, cancellation);
            if (batches.Count == 0)
            {
                throw new ClientException(ErrorCode.OffsetNotAvailable, $"{name} cannot be read at offset {offset}.");
            }

            foreach (var batch in batches.TakeWhile(batch => batch.Header.BaseOffset < tail.SavedEndOffset))
            {
                if (IsLostByTruncation(batch, tail.Offset, transactionStarts))
                {
                    await WriteBatchAsync(batch);
                }

                _savedEnds[progressKey] = batch.Header.NextOffset;
            }

            offset = batches[^1].Header.NextOffset;
        }

        async Task WriteBatchAsync(StoredBatch batch)
        {
            var target = batch.IsAborted ? AbortedName : Name;
            if (!links.TryGetValue(target, out var link))
            {
                var description = await EnsureTopicAsync(target, pass, cancellation);
                link = new PartitionLink(pass.Context.Own, description, partition, connectionSet);
                links[target] = link;
            }

            var runs = RecordRuns.Split(batch).Select(run => new OutgoingBatch(RemoveProducer(run)));
            await Task.WhenAll(await link.ProduceAsync(runs, transactionalId: null, hasEpochs: false, cancellation));
        }
    }

    /// <summary>Tells the operator where the records are, also if an earlier supervisor has saved them.</summary>
    public async Task<string> DescribeAsync(MirrorContext context, CancellationToken cancellation)
    {
        var topics = await context.Own.Admin.ListTopicsAsync(cancellation: cancellation);
        var names = topics.Select(listed => listed.Name).Intersect([Name, AbortedName]).Order(StringComparer.Ordinal);
        var list = string.Join("' and '", names);
        return list.Length == 0
            ? "The source had no extra records."
            : $"The source's extra records are in this cluster's '{list}'.";
    }

    private static string CreateName(MirrorTopic topic)
    {
        var stem = topic.Name.Length <= MaxStemLength ? topic.Name : topic.Id.ToString("N");
        return string.Create(
            CultureInfo.InvariantCulture, $"{stem}.set-aside-{topic.Since.UtcDateTime:yyyyMMdd-HHmmss}");
    }

    private static bool IsLostByTruncation(StoredBatch batch, long offset, Dictionary<long, long> transactionStarts)
    {
        var header = batch.Header;
        if (header.IsControl || header.RecordCount == 0)
        {
            return false;
        }

        if (header.NextOffset > offset)
        {
            return true;
        }

        return header.IsTransactional
            && !batch.IsAborted
            && header.BaseOffset >= transactionStarts.GetValueOrDefault(header.ProducerId, long.MaxValue);
    }

    private static byte[] RemoveProducer(StoredBatch batch)
    {
        var bytes = batch.Bytes.ToArray();
        var header = batch.Header with
        {
            Attributes = (short)(batch.Header.Attributes & ~RecordBatchHeader.TransactionalBit),
            LeaderEpoch = RecordBatchHeader.None,
            ProducerId = RecordBatchHeader.None,
            ProducerEpoch = RecordBatchHeader.None,
            BaseSequence = RecordBatchHeader.None,
        };
        header.Write(bytes);
        RecordBatchHeader.SetCrc(bytes);
        return bytes;
    }

    private async Task<TopicDescription> EnsureTopicAsync(
        string name, FailbackPass pass, CancellationToken cancellation)
    {
        var admin = pass.Local.Admin;
        var original = pass.Local.Topics[topic.Name];
        var wanted = new NewTopic(name, original.Partitions.Count) { Configs = Settings };
        try
        {
            await TopicCopies.CreateAsync(admin, wanted, original, cancellation);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAlreadyExists)
        {
            // Another partition or an earlier pass has created it.
        }

        return await admin.DescribeTopicAsync(name, cancellation: cancellation);
    }
}
