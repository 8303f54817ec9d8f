using System.Buffers.Text;
using System.Runtime.CompilerServices;
using System.Text;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Reads and appends the records of single keys, in topics with <c>milena.key.index=true</c>. Thread-safe.
/// </summary>
/// <remarks>
/// Calls retry until <see cref="ClientOptions.CallTimeout"/>, and never create a topic. Concurrent appends share
/// requests, and take effect in any order. A serde that is null stands for the default format: see
/// <see cref="ClientOptions.DefaultSerdes"/>.
/// </remarks>
public sealed class KeyClient
{
    private const long Latest = -1;
    private const int DefaultPageRecords = 1000;
    private const int PageBytes = 1 << 20;

    private readonly ClusterLink _cluster;
    private readonly KeyCalls _calls;

    internal KeyClient(ClusterLink cluster)
        : this(cluster, new KeyCalls(cluster), LogPins.None)
    {
    }

    private KeyClient(ClusterLink cluster, KeyCalls calls, LogPins pins)
    {
        _cluster = cluster;
        _calls = calls;
        Pins = pins;
    }

    internal LogPins Pins { get; }

    /// <summary>
    /// Reads the text, of at most 64 characters, that names the log to which the topic's key versions belong. It
    /// changes when versions may be used again: at a restore, at a forced cutover, and when the topic is created again.
    /// </summary>
    public async Task<string> GetLogVersionAsync(string topic, CancellationToken cancellation = default)
    {
        var history = await ReadHistoryAsync(topic, cancellation).ConfigureAwait(false);
        return history.Version.ToString();
    }

    /// <summary>
    /// Returns a client whose calls for the topic throw <see cref="LogChangedException"/> once its log has changed. So
    /// a key version that the application holds never matches by chance. This method sends no request.
    /// </summary>
    /// <param name="logVersion">What <see cref="GetLogVersionAsync"/> returned before the keys were read.</param>
    /// <exception cref="FormatException">The text is something else.</exception>
    public KeyClient WithLogVersion(string topic, string logVersion) => Pin(topic, LogVersion.Parse(logVersion));

    /// <summary>Appends one record if the key has the expected version.</summary>
    /// <inheritdoc cref="AppendRecordsAsync"/>
    public Task<long> AppendAsync<TKey, TValue>(
        string topic, TKey key, long expectedVersion, TValue? value, CancellationToken cancellation = default) =>
        AppendRecordsAsync(topic, key, expectedVersion, [new KeyRecord<TValue>(value)], cancellation: cancellation);

    /// <summary>Appends records to a key, all or none, if the key has the expected version.</summary>
    /// <param name="expectedVersion">
    /// What a read or append has returned, <see cref="KeyVersion.None"/>, or <see cref="KeyVersion.Any"/>.
    /// </param>
    /// <param name="appendId">
    /// If the key has an append with this id already, nothing is appended and that append's version is returned. Null
    /// for a random id, which deduplicates only the retries of this call.
    /// </param>
    /// <returns>
    /// The key's new version, once the records are committed. The records have consecutive versions that end there.
    /// </returns>
    /// <exception cref="VersionConflictException">The key has another version.</exception>
    /// <exception cref="AppendIdConflictException">The earlier append with this id has other values.</exception>
    /// <exception cref="ClientException">
    /// The append is refused or past a limit of <see cref="KeyIndexes"/>. If the error
    /// <see cref="ClientException.IsRetriable"/>, or the call is cancelled, the records may still be appended.
    /// </exception>
    public async Task<long> AppendRecordsAsync<TKey, TValue>(
        string topic,
        TKey key,
        long expectedVersion,
        IReadOnlyList<KeyRecord<TValue>> records,
        ISerde<TValue>? values = null,
        ISerde<TKey>? keys = null,
        string? appendId = null,
        CancellationToken cancellation = default)
    {
        var tag = await AppendTaggedAsync(
            topic, key, new KeyTag(expectedVersion), records, values, keys, appendId, cancellation)
            .ConfigureAwait(false);
        return tag.Version;
    }

    /// <summary>
    /// Reads the committed records of a key in their order, up to the version that the key had when the reading began.
    /// </summary>
    /// <param name="fromVersion">The lowest version to return.</param>
    /// <exception cref="UnreadableRecordException">A key or value is not what its serde expects.</exception>
    public async IAsyncEnumerable<ConsumedRecord<TKey, TValue>> ReadAsync<TKey, TValue>(
        string topic, TKey key, long fromVersion = 0, ISerde<TValue>? values = null, ISerde<TKey>? keys = null,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var endVersion = long.MaxValue;
        long? next = fromVersion;
        while (next is not null && next.Value <= endVersion)
        {
            var page = await ReadPageAsync(topic, key, next.Value, DefaultPageRecords, values, keys, cancellation)
                .ConfigureAwait(false);
            endVersion = Math.Min(endVersion, page.Version);
            next = page.NextVersion;
            foreach (var record in page.Records)
            {
                if (record.Offset > endVersion)
                {
                    yield break;
                }

                yield return record;
            }
        }
    }

    /// <summary>Reads a key's version and some of its committed records. A page ends early after 1 MiB.</summary>
    /// <param name="fromVersion">The lowest version to return.</param>
    /// <param name="maxRecords">0 reads only the version.</param>
    /// <exception cref="UnreadableRecordException">A key or value is not what its serde expects.</exception>
    public Task<KeyPage<TKey, TValue>> ReadPageAsync<TKey, TValue>(
        string topic,
        TKey key,
        long fromVersion = 0,
        int maxRecords = DefaultPageRecords,
        ISerde<TValue>? values = null,
        ISerde<TKey>? keys = null,
        CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(fromVersion);
        ArgumentOutOfRangeException.ThrowIfNegative(maxRecords);
        return FetchPageAsync(topic, key, fromVersion, maxRecords, values, keys, cancellation);
    }

    /// <summary>
    /// Reads a key's version and its last committed record, which may be a tombstone. The page is empty if the key has
    /// none.
    /// </summary>
    /// <exception cref="UnreadableRecordException">The key or value is not what its serde expects.</exception>
    public Task<KeyPage<TKey, TValue>> ReadLatestAsync<TKey, TValue>(
        string topic,
        TKey key,
        ISerde<TValue>? values = null,
        ISerde<TKey>? keys = null,
        CancellationToken cancellation = default) =>
        FetchPageAsync(topic, key, Latest, maxRecords: 1, values, keys, cancellation);

    /// <summary>As <see cref="AppendRecordsAsync"/>. A version that its log has lost is a conflict.</summary>
    internal async Task<KeyTag> AppendTaggedAsync<TKey, TValue>(
        string topic,
        TKey key,
        KeyTag expectedVersion,
        IReadOnlyList<KeyRecord<TValue>> records,
        ISerde<TValue>? values = null,
        ISerde<TKey>? keys = null,
        string? appendId = null,
        CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(expectedVersion.Version, KeyVersion.Any, nameof(expectedVersion));
        ArgumentOutOfRangeException.ThrowIfZero(records.Count);
        if (appendId is "")
        {
            throw new ArgumentException("The append id is empty. Give null for a random one.", nameof(appendId));
        }

        keys ??= GetDefaultSerde<TKey>();
        values ??= GetDefaultSerde<TValue>();
        var keyBytes = await SerializeKeyAsync(topic, key, keys, cancellation).ConfigureAwait(false);
        var id = appendId is null ? CreateRandomAppendId() : Encoding.UTF8.GetBytes(appendId);
        ThrowIfPastLimit(KeyIndexes.CheckLimits(keyBytes.Length, records.Count, id.Length));
        foreach (var record in records)
        {
            if (Preparation.StartForWrite(
                record.Value,
                values,
                new RecordPart(topic, isKey: false, record.Headers),
                cancellation) is { } preparing)
            {
                await preparing.ConfigureAwait(false);
            }
        }

        var batch = BuildBatch(topic, key, records, keys, values, id);
        var result = await _calls.AppendAsync(
            Pins, topic, keyBytes, expectedVersion, batch, isIdNew: appendId is null, cancellation)
            .ConfigureAwait(false);
        var hasOtherContent = result.HasOtherCount;
        if (result.HasOtherValues)
        {
            hasOtherContent = await new StoredValueCheck<TValue>(this, topic, values, cancellation)
                .HasOtherValuesAsync(keyBytes, records, result.Version).ConfigureAwait(false);
        }

        if (hasOtherContent)
        {
            throw new AppendIdConflictException(topic, appendId!, result.Version);
        }

        return new KeyTag(result.Version, new LogVersion(result.LogId, result.ForkId));
    }

    internal KeyClient Pin(string topic, LogVersion version) => new(_cluster, _calls, Pins.With(topic, version));

    internal Task<LogHistory> ReadHistoryAsync(string topic, CancellationToken cancellation) =>
        _calls.Logs.ReadHistoryAsync(new TopicPartition(topic, 0), cancellation);

    /// <summary>The topic's cached metadata, which tells the partition of each key.</summary>
    internal ValueTask<TopicView> GetTopicAsync(string topic, CancellationToken cancellation) =>
        _cluster.GetExistingTopicAsync(topic, cancellation);

    private ISerde<T> GetDefaultSerde<T>() => Serdes.For<T>(_cluster.Options.DefaultSerdes);

    private async Task<KeyPage<TKey, TValue>> FetchPageAsync<TKey, TValue>(
        string topic,
        TKey key,
        long fromVersion,
        int maxRecords,
        ISerde<TValue>? values,
        ISerde<TKey>? keys,
        CancellationToken cancellation)
    {
        keys ??= GetDefaultSerde<TKey>();
        var reader = new FetchedRecordReader<TKey, TValue>(keys, values ?? GetDefaultSerde<TValue>());
        var keyBytes = await SerializeKeyAsync(topic, key, keys, cancellation).ConfigureAwait(false);
        ThrowIfPastLimit(KeyIndexes.CheckLimits(keyBytes.Length));
        var request = new ReadKeyRequest
        {
            Key = keyBytes,
            FromVersion = fromVersion,
            MaxRecords = maxRecords,
            MaxBytes = PageBytes,
        };
        using var response = await _calls.ReadAsync(Pins, topic, request, cancellation).ConfigureAwait(false);
        var found = response.Message;
        var partition = new TopicPartition(topic, request.PartitionIndex);
        var records = new List<ConsumedRecord<TKey, TValue>>(found.Records.Count);
        while (records.Count < found.Records.Count)
        {
            var record = DeserializeRecord(
                reader, partition, keyBytes, found.Records[records.Count], out var preparing);
            if (preparing is null)
            {
                records.Add(record);
            }
            else
            {
                // The next iteration tries the same record again.
                await preparing.WaitAsync(cancellation).ConfigureAwait(false);
            }
        }

        long? nextVersion = found.NextVersion < 0 ? null : found.NextVersion;
        return new KeyPage<TKey, TValue>(records, found.Version, nextVersion)
        {
            Log = new LogVersion(found.LogId, found.ForkId),
        };
    }

    private static ConsumedRecord<TKey, TValue> DeserializeRecord<TKey, TValue>(
        FetchedRecordReader<TKey, TValue> reader,
        TopicPartition partition,
        byte[] key,
        ReadKeyResponse.KeyRecord found,
        out Task? preparing)
    {
        var header =
            default(RecordBatchHeader) with { BaseTimestamp = found.TimestampMs, LeaderEpoch = found.LeaderEpoch };
        var record = new RecordView
        {
            HasKey = true,
            Key = key,
            HasValue = found.HasValue,
            Value = found.Value.Span,
            HeaderCount = Math.Clamp(found.HeaderCount, 0, found.Headers.Length),
            RawHeaders = found.Headers.Span,
        };
        return reader.Read(partition, header, record, found.Offset, out preparing);
    }

    private static async ValueTask<byte[]> SerializeKeyAsync<TKey>(
        string topic, TKey key, ISerde<TKey> keys, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(key);
        if (Preparation.StartForWrite(key, keys, new RecordPart(topic, isKey: true), cancellation) is { } preparing)
        {
            await preparing.ConfigureAwait(false);
        }

        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null;
        using var serialized = SerializedRecord.Serialize(topic, key, null, keys, Serdes.For<byte[]>(), ref headers);
        return serialized.AsOutgoing(headers, partition: null, timestampMs: 0, isPosted: false).Key.ToArray();
    }

    private byte[] BuildBatch<TKey, TValue>(
        string topic,
        TKey key,
        IReadOnlyList<KeyRecord<TValue>> records,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        byte[] id)
    {
        var now = _cluster.Options.Time.GetUtcNow();
        using var builder = new RecordBatchBuilder();
        for (var i = 0; i < records.Count; i++)
        {
            var (value, headers, timestamp) = records[i];
            using var serialized = SerializedRecord.Serialize(topic, key, value, keys, values, ref headers);
            // Remove any old append id. Otherwise the broker would treat a record that was read and is appended again
            // as a retry of its original append.
            var part = new RecordPart(topic, isKey: false, headers);
            part.RemoveHeader(KeyIndexes.AppendIdHeader);
            headers = part.Headers;
            var isLastRecord = i == records.Count - 1;
            if (isLastRecord)
            {
                headers = [.. headers, new(KeyIndexes.AppendIdHeader, id)];
            }

            var record = serialized.AsOutgoing(
                headers, partition: null, RecordTimestamps.ToMilliseconds(timestamp ?? now), isPosted: false);
            builder.Add(record.TimestampMs, record.Key, isKeyNull: false, record.Value, !record.HasValue, headers);
            if (builder.UncompressedBytes > _cluster.Options.Producer.MaxRequestBytes)
            {
                throw new ClientException(
                    ErrorCode.MessageTooLarge,
                    $"The append is larger than {_cluster.Options.Producer.MaxRequestBytes} bytes, the limit of one request (MaxRequestBytes).");
            }
        }

        return builder.Build();
    }

    /// <summary>Creates 96 random bits as text. The id only needs to be unique among the appends of one key.</summary>
    private static byte[] CreateRandomAppendId()
    {
        Span<byte> random = stackalloc byte[12];
        Random.Shared.NextBytes(random);
        return Base64Url.EncodeToUtf8(random);
    }

    private static void ThrowIfPastLimit(string? problem)
    {
        if (problem is not null)
        {
            throw new ClientException(ErrorCode.InvalidRecord, problem);
        }
    }
}
