using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// Replays one topic into a state, and appends to that topic. A recreated topic needs a new instance.
/// </summary>
/// <remarks>Thread-safe, except for <see cref="AppendAsync"/>.</remarks>
internal sealed partial class SchemasTopicFollower : IAsyncDisposable
{
    private readonly ILogger _logger;
    private readonly Action _onUnsettledKey;
    private readonly TopicPartition _partition;
    private readonly TopicReplay _replay;
    private readonly Producer _producer;
    private readonly TopicFollower<byte[]> _follower;
    private volatile RegistryState _state = new();
    private int _unsettledKeyCount;

    /// <param name="topicId">Empty in clusters without topic ids.</param>
    /// <param name="maxBytes">The largest record that the topic takes.</param>
    /// <param name="onUnsettledKey">
    /// Called when compaction would keep a record that lost a write race. The next <see cref="AppendAsync"/> corrects
    /// that.
    /// </param>
    public SchemasTopicFollower(
        MilenaClient client, Guid topicId, int maxBytes, RegistryOptions options, ILogger logger, Action onUnsettledKey)
    {
        MaxGroupBytes = maxBytes / 4;
        _logger = logger;
        _onUnsettledKey = onUnsettledKey;
        _partition = new TopicPartition(options.Topic, 0);
        _replay = new TopicReplay(topicId);
        _producer = client.CreateProducer(
            new ProducerOptions
            {
                Linger = TimeSpan.Zero,
                MaxRequestBytes = options.MaxRecordBytes,
                DeliveryTimeout = options.WriteTimeout,
            });
        var followOptions = new FollowOptions<byte[]>(options.Topic, ApplyRecord)
        {
            Moved = positions => PublishState(positions[_partition]),
            Failed = (error, _) =>
                CannotRead(logger, error is ClientException ? null : error, _partition, error.Message),
            MaxBackoff = options.RetryBackoff,
            IsOrdered = true,
        };
        _follower = new TopicFollower<byte[]>(client, followOptions, topicId, partitions: 1);
    }

    public Guid TopicId => _follower.TopicId;

    /// <summary>
    /// The limit on the combined record size of a <see cref="ChangeGroup"/>. It is well below the topic's limit, so an
    /// oversized record is always sent without other changes, and its rejection fails only its own change.
    /// </summary>
    public int MaxGroupBytes { get; }

    /// <summary>Completes when the topic was replaced by another of the same name.</summary>
    public Task Ended => _follower.Ended;

    /// <summary>The state after the last record that was read.</summary>
    public RegistryState State => _state;

    /// <summary>Reads up to the end that the topic has now.</summary>
    /// <exception cref="ClientException">The topic is unavailable, or was deleted and recreated.</exception>
    public async Task<RegistryState> CatchUpAsync(CancellationToken cancellation)
    {
        var endOffsets = await _follower.GetEndOffsetsAsync(pastOpenTransactions: true, cancellation);
        await _follower.WaitAsync(endOffsets, cancellation);
        return _state;
    }

    /// <summary>Writes records that were decided on a state, and reads them back. One call at a time.</summary>
    /// <returns>
    /// The number of leading records that took effect. Records that land after another registry's write are ignored.
    /// Negative if even some of the preceding rewrites of <see cref="TopicReplay.UnsettledKeys"/> keys were ignored.
    /// </returns>
    /// <exception cref="ClientException">
    /// The cluster rejects the records, or the topic was deleted and recreated.
    /// </exception>
    public async Task<int> AppendAsync(
        RegistryState state, IReadOnlyList<KeyValuePair<RecordKey, byte[]?>> records, CancellationToken cancellation)
    {
        // First rewrite the true values of unsettled keys, unless one of the new records has the same key.
        var corrections = _replay.UnsettledKeys
            .Except(records.Select(record => record.Key))
            .Select(key => KeyValuePair.Create(key, state.SerializeValue(key)));
        var batch = corrections.Concat(records).ToList();
        if (batch.Count == 0)
        {
            return 0;
        }

        var positions = await _follower.RunUnlessEndedAsync(
            token => Task.WhenAll(
                batch.Select(
                    (record, index) => SendRecordAsync(record.Key, record.Value, state.NextOffset + index, token))),
            cancellation);
        await _follower.WaitAsync([new(_partition, positions[^1].Offset + 1)], cancellation);
        var atExpectedOffsets = positions.TakeWhile((position, index) => position.Offset == state.NextOffset + index);
        var correctionCount = batch.Count - records.Count;
        return atExpectedOffsets.Count() - correctionCount;
    }

    public async ValueTask DisposeAsync()
    {
        // Requests may still wait for a reader that is disposed because its topic is gone.
        _follower.End(new TopicReplacedException(_partition.Topic));
        await _follower.DisposeAsync();
        await _producer.DisposeAsync();
    }

    private Task<RecordPosition> SendRecordAsync(
        RecordKey key, byte[]? value, long expectedOffset, CancellationToken cancellation) =>
        _producer.SendAsync(
            _partition.Topic, _replay.GetKeyBytes(key), value, [_replay.CreateExpectedOffsetHeader(expectedOffset)],
            _partition.Partition, null, cancellation).AsTask();

    private void ApplyRecord(ConsumedRecord<byte[], byte[]> record)
    {
        var problem = _replay.Apply(record);
        if (problem is not null)
        {
            LeftOut(_logger, _partition, record.Offset, problem);
        }
    }

    private void PublishState(long nextOffset)
    {
        _replay.MoveTo(nextOffset);
        _state = _replay.State;
        var previousCount = _unsettledKeyCount;
        _unsettledKeyCount = _replay.UnsettledKeys.Count;
        if (_unsettledKeyCount > previousCount)
        {
            _onUnsettledKey();
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The schema registry leaves out the record at offset {Offset} of {Partition}: {Problem}")]
    private static partial void LeftOut(ILogger log, TopicPartition partition, long offset, string problem);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The schema registry cannot read {Partition}, and tries again: {Problem}")]
    private static partial void CannotRead(
        ILogger log, Exception? unexpected, TopicPartition partition, string problem);
}
