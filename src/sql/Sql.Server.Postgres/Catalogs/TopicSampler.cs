using System.Collections.Concurrent;
using Milena.Client;
using Milena.Model;
using Milena.Schemas;
using Milena.Sql.Postgres.Catalogs.Topics;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Catalogs;

/// <summary>
/// Samples the first and last records of topics to infer their columns. The results are cached for all sessions of a
/// node.
/// </summary>
/// <param name="schemas">Null if there is no schema registry.</param>
internal sealed class TopicSampler(MilenaClient client, ISchemaRegistry? schemas)
{
    /// <summary>How many offsets are read at each end of a partition.</summary>
    public const int Records = 100;

    private const int MaxPartitions = 8;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <summary>
    /// How long a sample is reused by statements that describe several topics. A statement about a single topic always
    /// samples its new records.
    /// </summary>
    private static readonly TimeSpan MaxSampleAge = TimeSpan.FromMinutes(1);

    private static readonly ConsumerOptions Options =
        QueryOptions.Reading with { MaxPartitionBytes = 64 << 10, MaxWait = TimeSpan.FromMilliseconds(20) };

    private readonly ConcurrentDictionary<string, Sample> _samples = [];

    public ISchemaRegistry? Schemas => schemas;

    /// <summary>The names of all topics but Kafka's internal ones. Guesses for deleted topics are dropped.</summary>
    public async Task<IReadOnlyCollection<string>> ListAsync(CancellationToken cancellation)
    {
        var names = (await client.Admin.ListTopicsAsync(cancellation: cancellation))
            .Select(topic => topic.Name)
            .ToHashSet();
        foreach (var deleted in _samples.Where(sample => !names.Contains(sample.Key)))
        {
            _samples.TryRemove(deleted);
        }

        return names;
    }

    /// <param name="mayRead">Topics for which this is false are not read, and get an empty guess.</param>
    /// <returns>Only the topics that exist.</returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    /// <exception cref="SqlException">The records do not arrive in time.</exception>
    public async Task<IReadOnlyDictionary<string, TopicGuess>> GuessAsync(
        IReadOnlyCollection<string> topics, Func<string, bool> mayRead, CancellationToken cancellation)
    {
        var guesses = new Dictionary<string, TopicGuess>();
        var topicsToSample = new Dictionary<string, (Sample Sample, TopicDescription Topic)>();
        if (topics.Count == 0)
        {
            return guesses;
        }

        var found = await client.Admin.DescribeTopicsAsync(topics, cancellation: cancellation);
        var failure = found.Errors.Values.FirstOrDefault(
            error => error.Code is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException));
        if (failure is not null)
        {
            throw failure;
        }

        foreach (var (name, topic) in found.Values.Where(pair => !pair.Value.IsInternal))
        {
            if (!mayRead(name))
            {
                guesses[name] = new TopicGuess();
                continue;
            }

            var sample = GetOrCreateSample(name, topic.Id);
            guesses[name] = sample.Guess;
            if (topics.Count == 1 || IsStale(sample))
            {
                topicsToSample[name] = (sample, topic);
            }
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        try
        {
            await SampleTopicsAsync(topicsToSample, timeout.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw SqlError.Of(
                "57014",
                $"The records from which the columns of topics are guessed did not arrive in {Timeout.TotalSeconds} s.");
        }

        return guesses;
    }

    private static bool IsStale(Sample sample) =>
        sample.SampledEndOffsets.IsEmpty
        || TimeProvider.System.GetElapsedTime(sample.LastSampledTimestamp) > MaxSampleAge;

    /// <summary>A topic that was deleted and created again has another ID, and starts with a new guess.</summary>
    private Sample GetOrCreateSample(string topic, Guid id) =>
        _samples.AddOrUpdate(
            topic, _ => new Sample(id), (_, existing) => existing.Id == id ? existing : new Sample(id));

    private async Task SampleTopicsAsync(
        Dictionary<string, (Sample Sample, TopicDescription Topic)> topics, CancellationToken cancellation)
    {
        // Skip partitions without a leader, so that one unavailable topic does not prevent sampling the others.
        var partitions = topics.Values.SelectMany(
            entry => entry.Topic.Partitions.Where(partition => partition.Leader is not null)
                .Select(partition => new TopicPartition(entry.Topic.Name, partition.Partition))).ToList();
        if (partitions.Count == 0)
        {
            return;
        }

        var starts = await ListOffsetsAsync(partitions, OffsetSpec.Earliest, cancellation);
        var ends = await ListOffsetsAsync(partitions, OffsetSpec.Latest, cancellation);
        var allUnread = partitions.Where(partition => starts.ContainsKey(partition) && ends.ContainsKey(partition))
            .Select(partition => (
                Partition: partition,
                Start: Math.Max(
                    starts[partition],
                    topics[partition.Topic].Sample.SampledEndOffsets.GetValueOrDefault(partition.Partition)),
                End: ends[partition]))
            .Where(span => span.Start < span.End);
        var unread = allUnread
            .GroupBy(span => span.Partition.Topic)
            .SelectMany(topic => topic.OrderBy(span => span.Partition.Partition).Take(MaxPartitions))
            .ToList();
        var payloads = new Payloads(schemas);
        void LearnFromRecord(ConsumedRecord<byte[], byte[]> record) =>
            topics[record.Topic].Sample.Guess.Learn(record.ToStoredRecord(), payloads);
        var heads = unread.Select(span => span with { End = Math.Min(span.End, span.Start + Records) });
        var tails = unread.Select(span => span with { Start = Math.Max(span.Start + Records, span.End - Records) });
        await ReadSpansAsync(heads, LearnFromRecord, cancellation);
        await ReadSpansAsync(tails, LearnFromRecord, cancellation);
        foreach (var (partition, _, end) in unread)
        {
            topics[partition.Topic].Sample.SampledEndOffsets[partition.Partition] = end;
        }

        foreach (var (sample, _) in topics.Values)
        {
            sample.LastSampledTimestamp = TimeProvider.System.GetTimestamp();
        }
    }

    /// <returns>The offsets by partition. Topics that were deleted in the meantime are omitted.</returns>
    private async Task<Dictionary<TopicPartition, long>> ListOffsetsAsync(
        List<TopicPartition> partitions, OffsetSpec spec, CancellationToken cancellation)
    {
        var found = await client.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => spec), readCommitted: true, cancellation);
        if (found.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition) is { } failure)
        {
            throw failure;
        }

        return found.Values.ToDictionary(pair => pair.Key, pair => pair.Value.Offset ?? 0);
    }

    private async Task ReadSpansAsync(
        IEnumerable<(TopicPartition Partition, long Start, long End)> spans,
        Action<ConsumedRecord<byte[], byte[]>> onRecord,
        CancellationToken cancellation)
    {
        var remaining = spans.Where(span => span.Start < span.End).ToDictionary(span => span.Partition);
        if (remaining.Count == 0)
        {
            return;
        }

        await using var consumer = client.CreateConsumer<byte[], byte[]>(null, Options);
        consumer.Assign(remaining.ToDictionary(span => span.Key, span => span.Value.Start));
        var seen = new HashSet<TopicPartition>();
        while (remaining.Count > 0)
        {
            try
            {
                foreach (var record in await consumer.PollAsync(cancellation))
                {
                    if (!remaining.TryGetValue(record.TopicPartition, out var span))
                    {
                        continue;
                    }

                    // Compaction may have removed every record in the span, so the first record is used even if it lies
                    // past the span's end.
                    var isFirstOfPartition = seen.Add(span.Partition);
                    if (isFirstOfPartition || record.Offset < span.End)
                    {
                        onRecord(record);
                    }
                }
            }
            catch (UnreadableRecordException e)
            {
                // Drivers read the catalog when they connect, so a corrupt batch must not fail the catalog query. A
                // query on the topic itself still reports the corruption.
                consumer.Seek(e.Partition, e.NextOffset);
            }

            foreach (var (partition, _) in remaining.Where(span => consumer.Position(span.Key) >= span.Value.End)
                .ToList())
            {
                remaining.Remove(partition);
                consumer.Unassign(partition);
            }
        }
    }

    private sealed class Sample(Guid id)
    {
        public Guid Id => id;

        public TopicGuess Guess { get; } = new();

        /// <summary>For each partition, the end offset at the last sampling. The next sampling starts there.</summary>
        public ConcurrentDictionary<int, long> SampledEndOffsets { get; } = [];

        public long LastSampledTimestamp { get; set; }
    }
}
