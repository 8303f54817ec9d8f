using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Broker.Keys;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;
using Header = System.Collections.Generic.KeyValuePair<string, byte[]?>;
using WrittenLetters = System.Collections.Generic.HashSet<(string Topic, long Offset)>;

namespace Milena.Broker.Sharing;

/// <summary>A range of records that a share group will not deliver again, because their processing failed.</summary>
/// <param name="IsRejected">
/// True if a consumer rejected the records; false if they reached the group's delivery limit.
/// </param>
public readonly record struct DeadLetter(long First, long Last, short Deliveries, bool IsRejected);

/// <summary>Writes the failed records of share groups to their dead-letter topics (KIP-1191).</summary>
/// <remarks>
/// A topic that a group names must opt in with <see cref="AllowSetting"/>; otherwise a group could write to any topic.
/// Records that cannot be written remain in the share partition, and raise an alert.
/// </remarks>
public sealed partial class DeadLetters(BrokerContext broker, BrokerRequests others)
{
    /// <summary>The topic setting that allows share groups to write dead letters.</summary>
    public const string AllowSetting = "errors.deadletterqueue.group.enable";

    private const string TopicPrefix = "dlq.";
    private const string HeaderPrefix = "__dlq.errors.";
    private const short AcksAll = -1;

    /// <summary>
    /// The maximum bytes to read or send at once. A single larger record is limited only by <c>max.message.bytes</c>.
    /// </summary>
    private const int BatchBytes = 512 << 10;

    /// <summary>An upper bound for the overhead of one record and its batch, beyond key, value and headers.</summary>
    private const int FramingBytes = 128;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long a write is retried: enough for a change of the topic's leader. The group's acknowledgements in the
    /// partition wait meanwhile.
    /// </summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly ILogger _logger = broker.Logs.CreateLogger<DeadLetters>();
    private readonly TopicAutoCreation _topicCreation = new(broker);

    /// <summary>The groups whose last dead letters were not written, with the time of the last warning.</summary>
    private readonly ConcurrentDictionary<string, long> _lastWarningByGroup = new();

    /// <param name="Codec">The compression of the batch that holds the record.</param>
    /// <param name="Headers">The record's own headers.</param>
    private sealed record Letter(long Offset, CompressionCodec Codec, byte[]? Key, byte[]? Value, List<Header> Headers)
    {
        /// <summary>An upper bound for the two lengths in front of a header's name and value.</summary>
        private const int HeaderFramingBytes = 10;

        /// <summary>The headers that say where and why the record has failed.</summary>
        public IReadOnlyList<Header> Context { get; init; } = [];

        /// <summary>The partition to write to, modulo the topic's partition count.</summary>
        public int Partition { get; init; }

        public int MaxBytes =>
            (Key?.Length ?? 0) + (Value?.Length ?? 0) + Headers.Concat(Context).Sum(MaxBytesOf) + FramingBytes;

        private static int MaxBytesOf(Header header) =>
            Encoding.UTF8.GetByteCount(header.Key) + (header.Value?.Length ?? 0) + HeaderFramingBytes;
    }

    /// <param name="letters">The dead letters, in order of offset.</param>
    /// <param name="written">
    /// The dead letters that each topic has already, which a retry does not write there again. This call adds to them.
    /// </param>
    /// <returns>
    /// The offset below which all records are handled. A record is handled if it was written, if it is no longer in the
    /// log, or if the group has no dead-letter topic.
    /// </returns>
    internal async Task<long> WriteAsync(
        SharePartitionId id, Replica source, IReadOnlyList<DeadLetter> letters, WrittenLetters written)
    {
        var hasAcls = broker.ReportAccess is not null;
        var targets = DeadLetterTarget.ListFor(broker.Image, id.Group, source.TopicPartition.Topic, hasAcls);
        foreach (var target in targets)
        {
            var (writtenEndOffset, problem) = await WriteToTargetAsync(target, id, source, letters, written);
            if (problem is not null)
            {
                ReportFailure(id, source, letters, writtenEndOffset, target.Topic, problem);
                return target == targets[^1] ? writtenEndOffset : letters[0].First;
            }
        }

        foreach (var letter in letters)
        {
            broker.DeadLetterFailures.ClearRange(id, letter.First, letter.Last);
        }

        _lastWarningByGroup.TryRemove(id.Group, out _);
        return letters[^1].Last + 1;
    }

    private async Task<(long WrittenEndOffset, string? Problem)> WriteToTargetAsync(
        DeadLetterTarget target,
        SharePartitionId id,
        Replica source,
        IReadOnlyList<DeadLetter> letters,
        WrittenLetters written)
    {
        var topicName = target.Topic;
        var writtenEndOffset = letters[0].First;
        var problem = target.IsDefault ? await CreateMissingTopicAsync(topicName) : ValidateTopic(topicName);
        if (problem is not null)
        {
            return (writtenEndOffset, problem);
        }

        try
        {
            var placement = new KeyPlacement(broker.Image, new TopicPartition(topicName, 0));
            var placed =
                from letter in ReadLetters(id, source, letters, target.CopiesRecords)
                where !written.Contains((topicName, letter.Offset))
                select letter with { Partition = placement.FindRequiredPartition(letter.Key) ?? id.Partition };
            foreach (var batch in SplitIntoBatches(GetMaxMessageBytes(topicName), placed))
            {
                problem = await SendBatchAsync(topicName, batch[0].Partition, BuildFittingBatch(topicName, batch));
                if (problem is not null)
                {
                    break;
                }

                written.UnionWith(batch.Select(letter => (topicName, letter.Offset)));
                writtenEndOffset = batch[^1].Offset + 1;
            }
        }
        catch (Exception e) when (e is LogIOException or InvalidDataException)
        {
            problem = e.Message;
        }

        return (writtenEndOffset, problem);
    }

    private void ReportFailure(
        SharePartitionId id,
        Replica source,
        IReadOnlyList<DeadLetter> letters,
        long writtenEndOffset,
        string topicName,
        string problem)
    {
        var unwritten = letters.FirstOrDefault(letter => letter.Last >= writtenEndOffset);
        var offset = Math.Max(unwritten.First, writtenEndOffset);
        broker.DeadLetterFailures.ReportFailure(id, new(id.Group, source.TopicPartition, offset, topicName, problem));
        if (!_lastWarningByGroup.TryGetValue(id.Group, out var lastWarning)
            || broker.Replicas.Time.GetElapsedTime(lastWarning) > WarningInterval)
        {
            _lastWarningByGroup[id.Group] = broker.Replicas.Time.GetTimestamp();
            NotWritten(_logger, id.Group, source.TopicPartition, writtenEndOffset, topicName, problem);
        }
    }

    /// <summary>Creates a default dead-letter topic, also where clients may not create topics.</summary>
    /// <returns>An error message, or null if the topic exists.</returns>
    private async Task<string?> CreateMissingTopicAsync(string topicName)
    {
        var hasAcls = broker.ReportAccess is not null;
        if (hasAcls && ReleaseFeatures.FindBrokerBelow(broker.Image, ReleaseLevels.Release06) is { } earlier)
        {
            return $"Broker {earlier.Id} runs an earlier release, which would not check the readers' right to the source.";
        }

        if (broker.Image.FindTopic(topicName) is not null)
        {
            return null;
        }

        var error = (await _topicCreation.CreateAsync([topicName]))[topicName];
        if (error == ErrorCode.None)
        {
            return null;
        }

        return $"the topic cannot be created ({error}); create it, or set the group's {DeadLetterTarget.TopicSetting}";
    }

    private string? ValidateTopic(string topicName)
    {
        if (!topicName.StartsWith(TopicPrefix, StringComparison.Ordinal))
        {
            return $"the names of dead-letter topics begin with {TopicPrefix}";
        }

        if (broker.Image.FindTopic(topicName) is null)
        {
            return "there is no such topic";
        }

        if (broker.Configs.TopicValue(broker.Image, topicName, AllowSetting) != "true")
        {
            return $"the topic does not allow it; set its {AllowSetting} to true";
        }

        return null;
    }

    private int GetMaxMessageBytes(string topicName) => int.Parse(
        broker.Configs.TopicValue(broker.Image, topicName, "max.message.bytes")!, CultureInfo.InvariantCulture);

    /// <summary>
    /// Splits records into batches of one partition that fit the topic's size limit. An oversized record goes alone.
    /// </summary>
    private static IEnumerable<List<Letter>> SplitIntoBatches(int maxMessageBytes, IEnumerable<Letter> letters)
    {
        var limit = Math.Min(BatchBytes, maxMessageBytes);
        var batch = new List<Letter>();
        var bytes = 0L;
        foreach (var letter in letters)
        {
            if (batch.Count > 0 && (bytes + letter.MaxBytes > limit || letter.Partition != batch[0].Partition))
            {
                yield return batch;
                batch = [];
                bytes = 0;
            }

            batch.Add(letter);
            bytes += letter.MaxBytes;
        }

        if (batch.Count > 0)
        {
            yield return batch;
        }
    }

    /// <summary>
    /// Fits a large record into the topic by the rule of <see cref="ForwardedSize"/>. If nothing fits, the topic's
    /// rejection names the sizes.
    /// </summary>
    private byte[] BuildFittingBatch(string topicName, List<Letter> batch)
    {
        if (batch is not [var letter])
        {
            return BuildBatch(batch, CompressionCodec.None);
        }

        var maxBytes = GetMaxMessageBytes(topicName);
        var candidates =
            from context in ForwardedSize.ShrinkContext(letter.Context)
            where context.Count > 0 || letter.Key is not null || letter.Value is not null || letter.Headers.Count > 0
            from codec in ListCodecs(topicName, letter)
            select BuildBatch([letter with { Context = context }], codec);
        return candidates.FirstOrDefault(bytes => bytes.Length <= maxBytes) ?? BuildBatch(batch, letter.Codec);
    }

    /// <summary>The codecs to try in turn. A topic that has its own codec measures the batch in that one.</summary>
    private IEnumerable<CompressionCodec> ListCodecs(string topicName, Letter letter) =>
        broker.Configs.TopicValue(broker.Image, topicName, "compression.type") switch
        {
            null or "producer" => new[] { letter.Codec, CompressionCodec.Zstd, CompressionCodec.None }.Distinct(),
            "uncompressed" => [CompressionCodec.None],
            var name => [Enum.Parse<CompressionCodec>(name, ignoreCase: true)],
        };

    private byte[] BuildBatch(List<Letter> batch, CompressionCodec codec)
    {
        using var builder = new RecordBatchBuilder { Codec = codec };
        var now = broker.Replicas.RecordTime.GetUtcNow().ToUnixTimeMilliseconds();
        foreach (var letter in batch)
        {
            builder.Add(now, letter.Key, letter.Value, [.. letter.Headers, .. letter.Context]);
        }

        return builder.Build();
    }

    private static IEnumerable<Letter> ReadLetters(
        SharePartitionId id, Replica source, IReadOnlyList<DeadLetter> letters, bool copiesRecords) =>
        from letter in letters
        from record in ReadRecords(source, letter, copiesRecords)
        select record with { Context = CreateContext(id, source.TopicPartition, record.Offset, letter) };

    /// <summary>
    /// Reads the records of a range that still exist after compaction and retention. Records of a damaged batch have
    /// neither key nor value.
    /// </summary>
    /// <exception cref="InvalidDataException">The log cannot be read at the moment.</exception>
    private static List<Letter> ReadRecords(Replica source, DeadLetter letter, bool copiesRecords)
    {
        var records = new List<Letter>();
        var nextOffset = letter.First;
        while (nextOffset <= letter.Last)
        {
            nextOffset = Math.Max(nextOffset, source.StartOffset);
            var readOffset = nextOffset;
            using var slice = ReadBatches(source, readOffset);
            if (slice is null)
            {
                break;
            }

            var batches = BatchEnumerator.ReadHeaders(slice).TakeWhile(batch => batch.Header.BaseOffset <= letter.Last);
            foreach (var (header, position) in batches)
            {
                nextOffset = Math.Max(nextOffset, header.BaseOffset);
                if (!BatchRecords.TryVisit(slice, position, header, AddRecord))
                {
                    AddDamagedRecords(Math.Min(header.LastOffset, letter.Last));
                }

                nextOffset = header.NextOffset;
            }

            if (nextOffset == readOffset)
            {
                break;
            }
        }

        return records;

        void AddRecord(in RecordBatchHeader header, in RecordView record, long offset)
        {
            if (offset < nextOffset || offset > letter.Last)
            {
                return;
            }

            var key = copiesRecords && record.HasKey ? record.Key.ToArray() : null;
            var value = copiesRecords && record.HasValue ? record.Value.ToArray() : null;
            records.Add(new(offset, header.Codec, key, value, copiesRecords ? CopyHeaders(record) : []));
            nextOffset = offset + 1;
        }

        void AddDamagedRecords(long lastOffset)
        {
            for (var offset = nextOffset; offset <= lastOffset; offset++)
            {
                records.Add(new(offset, CompressionCodec.None, Key: null, Value: null, Headers: []));
            }
        }
    }

    private static List<Header> CopyHeaders(in RecordView record)
    {
        var headers = new List<Header>(record.HeaderCount);
        var reader = record.Headers;
        while (reader.TryRead(out var name, out var hasValue, out var value))
        {
            headers.Add(new(Encoding.UTF8.GetString(name), hasValue ? value.ToArray() : null));
        }

        return headers;
    }

    /// <returns>The batches from the first that still exists at or after an offset; null at the log's end.</returns>
    /// <exception cref="InvalidDataException">The records cannot be read at the moment.</exception>
    private static IRecordsSource? ReadBatches(Replica source, long offset)
    {
        while (true)
        {
            var log = source.Log;
            var localStart = log.LogStartOffset;
            var isTiered = offset < localStart && log.Settings.RemoteStorageEnable;
            if (isTiered && ShareSlice.ReadTier(source, offset, localStart, BatchBytes, atLeastOneBatch: true)
                is { } tiered)
            {
                return tiered.Batches
                    ?? throw new InvalidDataException($"offset {offset} is still being read from tiered storage");
            }

            // Read up to the log end, because a read that ends inside a batch returns nothing of that batch.
            offset = Math.Max(offset, localStart);
            var slice = log.Read(offset, log.LogEndOffset, BatchBytes, atLeastOneBatch: true, out var info);
            if (info.Error == ErrorCode.None)
            {
                return slice;
            }

            // Retry if the replica has moved to another log directory, or if retention has deleted the offset.
            if (source.Log == log && offset >= log.LogStartOffset)
            {
                throw new InvalidDataException($"the record at offset {offset} cannot be read ({info.Error})");
            }
        }
    }

    private static List<Header> CreateContext(
        SharePartitionId id, TopicPartition source, long offset, DeadLetter letter)
    {
        return
        [
            CreateHeader("topic", source.Topic),
            CreateHeader("partition", source.Partition.ToString(CultureInfo.InvariantCulture)),
            CreateHeader("offset", offset.ToString(CultureInfo.InvariantCulture)),
            CreateHeader("group", id.Group),
            CreateHeader("delivery.count", letter.Deliveries.ToString(CultureInfo.InvariantCulture)),
            CreateHeader(
                "message",
                letter.IsRejected
                    ? "Offset rejected by client."
                    : "The record was delivered as often as the group allows."),
        ];

        static Header CreateHeader(string name, string value) =>
            new(HeaderPrefix + name, Encoding.UTF8.GetBytes(value));
    }

    /// <returns>An error message, or null if the batch was written.</returns>
    private async Task<string?> SendBatchAsync(string name, int partition, byte[] batch)
    {
        var started = broker.Replicas.Time.GetTimestamp();
        while (true)
        {
            var (problem, isRetriable) = await ProduceOnceAsync(name, partition, batch);
            if (!isRetriable || broker.Replicas.Time.GetElapsedTime(started) > RetryTimeout)
            {
                return problem;
            }

            await Task.Delay(RetryBackoff, broker.Replicas.Time);
        }
    }

    private async Task<(string? Problem, bool IsRetriable)> ProduceOnceAsync(
        string name, int partition, byte[] batch)
    {
        const string NoLeader = "the partition has no leader";
        if (broker.Image.FindTopic(name) is not { } topic)
        {
            return (NoLeader, IsRetriable: true);
        }

        var index = partition % topic.Partitions.Length;
        if (topic.Find(index) is not { Leader: >= 0 } registration)
        {
            return (NoLeader, IsRetriable: true);
        }

        var partitionData = new ProduceRequest.PartitionProduceData { Index = index, Records = new Records(batch) };
        var request = new ProduceRequest
        {
            Acks = AcksAll,
            TimeoutMs = (int)RequestTimeout.TotalMilliseconds,
            TopicData = [new() { Name = name, TopicId = topic.Id, PartitionData = [partitionData] }],
        };
        try
        {
            var response =
                await others.RequestAsync(registration.Leader, request, RequestTimeout, CancellationToken.None);
            var result = response.Responses[0].PartitionResponses[0];
            if (result.ErrorCode == ErrorCode.None)
            {
                return (Problem: null, IsRetriable: false);
            }

            return (result.ErrorMessage ?? result.ErrorCode.ToString(), IsRetriableError(result.ErrorCode));
        }
        catch (Exception e) when (BrokerRequests.IsNoResponse(e))
        {
            return (e.Message, IsRetriable: true);
        }
    }

    private static bool IsRetriableError(ErrorCode error) =>
        error is ErrorCode.NotLeaderOrFollower or ErrorCode.NotEnoughReplicas or ErrorCode.NotEnoughReplicasAfterAppend
            or ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId;

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Share group {Group} keeps the records of {Partition} that it gave up from offset {First} on, until {Topic} takes them: {Problem}")]
    private static partial void NotWritten(
        ILogger logger, string group, TopicPartition partition, long first, string topic, string problem);
}
