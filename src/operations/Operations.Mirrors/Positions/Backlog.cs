using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Positions;

/// <summary>A partition in which the source has records that this cluster lacks.</summary>
/// <param name="Required">
/// The offsets that the local log must reach to contain everything committed in the source when the backlog was read.
/// </param>
/// <param name="IsLost">Whether the records will never arrive.</param>
internal sealed record MissingRecords(TopicPartition Partition, LogEnds Required, bool IsLost);

/// <summary>Reads which records of the source have arrived in this cluster, and which have not.</summary>
internal static class Backlog
{
    /// <summary>
    /// Finds the partitions whose records are not fully mirrored. Call it after reading an application's position, so
    /// that the result covers all output that the application wrote up to that position.
    /// </summary>
    /// <param name="topics">
    /// The topics to check, or null for all. Topics that the mirror does not select are ignored.
    /// </param>
    public static async Task<List<MissingRecords>> ReadAsync(
        MirrorContext context, IReadOnlyCollection<string>? topics, CancellationToken cancellation)
    {
        var mirrored = context.Topics.ToDictionary(topic => topic.Name);
        var source = context.Source.Admin;
        topics ??=
        [
            .. (await source.ListTopicsAsync(cancellation: cancellation))
                .Select(topic => topic.Name)
                .Except(context.RejectedTopics),
        ];
        var described = await source.DescribeTopicsAsync(topics.Where(IsCopiedFromSource), cancellation: cancellation);
        if (described.Errors.Values.Any(
            error => error.Code is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.TopicAuthorizationFailed)))
        {
            described.ThrowIfFailed();
        }

        var partitions = (
            from topic in described.Values.Values
            let id = mirrored.GetValueOrDefault(topic.Name)?.SourceTopicId ?? Guid.Empty
            where id == Guid.Empty || id == topic.Id
            from partition in topic.Partitions
            select (Name: new TopicPartition(topic.Name, partition.Partition),
                HasLeader: partition.Leader is not null)).ToList();
        var withLeader = partitions.Where(partition => partition.HasLeader).Select(partition => partition.Name);
        var ends = await ListEndOffsetsAsync(source, withLeader, readCommitted: false, cancellation);
        var arrived = await ReadArrivedAsync(context, partitions.Select(partition => partition.Name), cancellation);
        var behind = ends.Where(end => end.Value > arrived.GetValueOrDefault(end.Key).Stable)
            .Select(end => end.Key)
            .ToList();
        var producers = (await source.DescribeProducersAsync(behind, cancellation)).Values;
        var ongoing =
            await FindOngoingProducersAsync(source, producers.Values.SelectMany(states => states), cancellation);

        // A transaction's group offsets can become visible before its markers reach the output partitions. Unless the
        // producer's transaction is still open, those markers are written by now, so read the end offsets again.
        var transactional = behind.Where(
            partition => producers.GetValueOrDefault(partition)?.Any(IsTransactional) ?? true).ToHashSet();
        var endsAfterMarkers = await ListEndOffsetsAsync(source, transactional, readCommitted: false, cancellation);
        return
        [
            .. from partition in partitions.Select(partition => partition.Name).Except(ends.Keys).Concat(behind)
               let required = GetRequiredEnds(partition)
               where !arrived.GetValueOrDefault(partition).Covers(required)
               select new MissingRecords(
                   partition,
                   required,
                   IsLost: mirrored.GetValueOrDefault(partition.Topic)?.HasLeftSource() == true),
        ];

        bool IsCopiedFromSource(string name)
        {
            if (mirrored.TryGetValue(name, out var topic))
            {
                return !topic.IsFailingBack();
            }

            return context.Settings.TakesTopic(name) && !context.Stored.Deleted.Contains(name);
        }

        LogEnds GetRequiredEnds(TopicPartition partition)
        {
            var sourceEnds = transactional.Contains(partition) ? endsAfterMarkers : ends;
            if (!sourceEnds.TryGetValue(partition, out var end))
            {
                return LogEnds.Unknown;
            }

            var states = producers.GetValueOrDefault(partition);
            var mayBeCommitting = states is null
                || states.Any(
                    producer => producer.TransactionStart is not null && !ongoing.Contains(producer.ProducerId));
            return new LogEnds(end, Stable: mayBeCommitting ? end : 0);
        }
    }

    /// <summary>
    /// Reads the offsets up to which local partitions hold the source's records. Omits partitions with unknown offsets.
    /// </summary>
    public static async Task<Dictionary<TopicPartition, LogEnds>> ReadArrivedAsync(
        MirrorContext context, IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
    {
        var wanted = partitions.ToLookup(partition => partition.Topic);
        var following = context.Topics.Where(topic => wanted.Contains(topic.Name) && !topic.HasLeftSource()).ToList();
        var described = await context.Own.Admin.DescribeTopicsAsync(
            following.Select(topic => topic.Name), cancellation: cancellation);
        var partitionsWithLeader = described.Values.Values
            .SelectMany(topic => topic.Partitions.Where(partition => partition.Leader is not null)
                .Select(partition => new TopicPartition(topic.Name, partition.Partition)).Intersect(wanted[topic.Name]))
            .ToList();
        var stable =
            await ListEndOffsetsAsync(context.Own.Admin, partitionsWithLeader, readCommitted: true, cancellation);
        var ends =
            await ListEndOffsetsAsync(context.Own.Admin, partitionsWithLeader, readCommitted: false, cancellation);

        // Check the state again. A forced cutover that started meanwhile appends markers and admits local writers, so
        // the offsets just read might include records that are not from the source.
        var latest = context.FindLatestTopics();
        var stillFollowing = latest.Where(topic => !topic.HasLeftSource()).Select(topic => topic.Name).ToHashSet();
        return ends.Where(end => stillFollowing.Contains(end.Key.Topic) && stable.ContainsKey(end.Key))
            .Select(end => (end.Key, new LogEnds(end.Value, stable[end.Key])))
            .Concat(
                latest.Where(topic => wanted.Contains(topic.Name) && topic.HasLeftSource())
                    .SelectMany(topic => GetFinalEnds(context, topic)))
            .ToDictionary();
    }

    /// <summary>Names the records that a position waits for: "orders-0 up to offset 299".</summary>
    public static string Describe(IReadOnlyDictionary<TopicPartition, LogEnds> results)
    {
        var sorted = results.OrderBy(result => result.Key.Topic, StringComparer.Ordinal)
            .ThenBy(result => result.Key.Partition);
        return Diagnostics.Checks.Names([.. sorted.Select(result => DescribePartition(result.Key, result.Value))]);

        static string DescribePartition(TopicPartition partition, LogEnds ends)
        {
            if (ends == LogEnds.Unknown)
            {
                return $"{partition} (no leader at the source)";
            }

            return $"{partition} up to offset {ends.End - 1}";
        }
    }

    private static bool IsTransactional(ProducerState producer) =>
        producer.CoordinatorEpoch is not null || producer.TransactionStart is not null;

    private static IEnumerable<(TopicPartition, LogEnds)> GetFinalEnds(MirrorContext context, MirrorTopic topic)
    {
        var atForcedSwitch = topic.IsForced && !topic.HasFlowedBack() ? ForcedEnds.Find(topic) : null;
        var ends = atForcedSwitch ?? (context.CommonEnds(topic) ?? []).Select(end => new LogEnds(end, end));
        return ends.Select((end, index) => (new TopicPartition(topic.Name, index), end));
    }

    /// <summary>
    /// The producers whose open transactions have not begun to commit. The source lists only those that the mirror may
    /// describe.
    /// </summary>
    private static async Task<HashSet<long>> FindOngoingProducersAsync(
        AdminClient source, IEnumerable<ProducerState> producers, CancellationToken cancellation)
    {
        if (producers.All(producer => producer.TransactionStart is null))
        {
            return [];
        }

        try
        {
            return
            [
                .. (await source.ListTransactionsAsync(["Ongoing"], cancellation: cancellation))
                    .Select(transaction => transaction.ProducerId),
            ];
        }
        catch (ClientException)
        {
            // Positions then wait for the end of all open transactions, which is safe.
            return [];
        }
    }

    private static async Task<Dictionary<TopicPartition, long>> ListEndOffsetsAsync(
        AdminClient admin, IEnumerable<TopicPartition> partitions, bool readCommitted, CancellationToken cancellation)
    {
        var specs = partitions.ToDictionary(partition => partition, _ => OffsetSpec.Latest);
        var ends = await admin.ListOffsetsAsync(specs, readCommitted, cancellation);
        return ends.Values.Where(end => end.Value.Offset is not null)
            .ToDictionary(end => end.Key, end => end.Value.Offset!.Value);
    }
}
