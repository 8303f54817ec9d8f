using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.SchemaRegistry.Storage;

/// <summary>Follows one topic from its first record on, and writes to it. Another topic of the same name needs another reader.</summary>
/// <remarks>Thread-safe, except for <see cref="AppendAsync"/>.</remarks>
internal sealed partial class TopicReader : IAsyncDisposable
{
    /// <summary>How often a waiting reader checks whether compaction has removed the records just before the end offset.</summary>
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(50);

    private readonly RegistryOptions _options;
    private readonly ILogger _logger;
    private readonly Action _unsettled;
    private readonly TopicPartition _partition;
    private readonly TopicReplay _replay;
    private readonly MilenaClient _client;
    private readonly Producer _producer;
    private readonly Consumer<byte[], byte[]> _consumer;
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _ended = new();
    private volatile RegistryState _state = new();
    private volatile bool _isApplying;
    private volatile TaskCompletionSource _moved = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="topicId">Empty in clusters without topic ids.</param>
    /// <param name="unsettled">
    /// Called when compaction would keep a record that does not count. The next <see cref="AppendAsync"/> corrects that.
    /// </param>
    public TopicReader(MilenaClient client, Guid topicId, RegistryOptions options, ILogger logger, Action unsettled)
    {
        (_client, TopicId, _options, _logger, _unsettled, _partition) =
            (client, topicId, options, logger, unsettled, new TopicPartition(options.Topic, 0));
        _replay = new TopicReplay(topicId);
        _producer = client.CreateProducer(
            new ProducerOptions { Linger = TimeSpan.Zero, MaxRequestBytes = options.MaxRecordBytes, DeliveryTimeout = options.WriteTimeout });
        _consumer = client.CreateConsumer<byte[], byte[]>();
        _consumer.Assign(new Dictionary<TopicPartition, long> { [_partition] = 0 });
        Ended = SupervisedLoop.Ends(error => Failed(_logger, error, _partition)).Start(FollowAsync, _stopping.Token);
    }

    public Guid TopicId { get; }

    /// <summary>
    /// Completes when the topic was replaced by another of the same name, or reading fails. A new reader then starts from the beginning.
    /// </summary>
    public Task Ended { get; }

    /// <summary>The state as far as the topic is read.</summary>
    public RegistryState State => _state;

    /// <summary>Reads up to the end that the topic has now.</summary>
    /// <exception cref="ClientException">The topic does not answer, or there is another one of its name.</exception>
    public Task<RegistryState> CatchUpAsync(CancellationToken cancellation) => WhileReadingAsync(
        async ending =>
        {
            var ends = await _consumer.EndOffsetsAsync([_partition], ending);
            return await WaitForAsync(ends[_partition], ending);
        },
        cancellation);

    /// <summary>Writes records that were decided on a state, and reads them back. One call at a time.</summary>
    /// <returns>False if another registry wrote first. None of the records that follow that registry's write count then.</returns>
    /// <exception cref="ClientException">The cluster refuses the records, or there is another topic of this name.</exception>
    public Task<bool> AppendAsync(RegistryState state, IReadOnlyList<KeyValuePair<RecordKey, byte[]?>> records, CancellationToken cancellation) =>
        WhileReadingAsync(
            async ending =>
            {
                // First rewrite the true values of unsettled keys, unless one of the new records has the same key.
                var corrections = _replay.Unsettled.Except(records.Select(record => record.Key))
                    .Select(key => KeyValuePair.Create(key, state.ValueOf(key)));
                var sent = corrections.Concat(records)
                    .Select((record, index) => SendAsync(record.Key, record.Value, state.NextOffset + index, ending))
                    .ToList();
                if (sent.Count == 0)
                {
                    return true;
                }

                var positions = await Task.WhenAll(sent);
                await WaitForAsync(positions[^1].Offset + 1, ending);
                return positions.Select((position, index) => position.Offset == state.NextOffset + index).All(isExpected => isExpected);
            },
        cancellation);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Ended;
        await _consumer.DisposeAsync();
        await _producer.DisposeAsync();
    }

    /// <summary>Runs work that waits for records, and fails it when this reader ends.</summary>
    private async Task<T> WhileReadingAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _ended.Token);
        try
        {
            return await work(ending.Token);
        }
        catch (OperationCanceledException e) when (_ended.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw new ClientException(ErrorCode.UnknownTopicId, $"The topic {_options.Topic} was deleted.", e);
        }
    }

    private Task<RecordPosition> SendAsync(RecordKey key, byte[]? value, long expectedOffset, CancellationToken cancellation) =>
        _producer.SendAsync(
            _options.Topic, _replay.BytesOf(key), value, [_replay.HeaderFor(expectedOffset)], _partition.Partition, null, cancellation).AsTask();

    private async Task<RegistryState> WaitForAsync(long offset, CancellationToken cancellation)
    {
        while (true)
        {
            var moved = _moved.Task;
            if (_state is var state && state.NextOffset >= offset)
            {
                return state;
            }

            await Task.WhenAny(moved, Task.Delay(LookEvery, cancellation));
            cancellation.ThrowIfCancellationRequested();
            if (!moved.IsCompleted && !_isApplying && _consumer.Position(_partition) >= offset)
            {
                // Compaction may have removed the records just before the end. Write a marker that never counts: when it is read back, all
                // earlier records are applied.
                offset = (await SendAsync(RecordKey.UsedIds, _state.ValueOf(RecordKey.UsedIds), expectedOffset: -1, cancellation)).Offset + 1;
            }
        }
    }

    private async Task FollowAsync()
    {
        IReadOnlyList<ConsumedRecord<byte[], byte[]>>? records = null;
        try
        {
            while (true)
            {
                try
                {
                    records ??= await _consumer.NextBatchAsync(_stopping.Token);
                    _isApplying = true;
                    // Check the topic id after each fetch, because consumers fetch by name. Ids are never reused, so if the id still matches, the
                    // records came from this topic.
                    if (await SchemasTopic.FindAsync(_client, _options.Topic, _stopping.Token) is { } topic)
                    {
                        if (topic != TopicId)
                        {
                            return;
                        }

                        Apply(records);
                        (records, _isApplying) = (null, false);
                    }
                    else
                    {
                        await Task.Delay(LookEvery, _stopping.Token);
                    }
                }
                catch (ClientException e)
                {
                    CannotRead(_logger, _partition, e.Message);
                    await Task.Delay(_options.RetryPause, _stopping.Token);
                }
            }
        }
        finally
        {
            await _ended.CancelAsync();
        }
    }

    private void Apply(IReadOnlyList<ConsumedRecord<byte[], byte[]>> records)
    {
        var unsettled = _replay.Unsettled;
        foreach (var record in records)
        {
            if (_replay.Apply(record) is { } problem)
            {
                LeftOut(_logger, _partition, record.Offset, problem);
            }
        }

        _state = _replay.State;
        Interlocked.Exchange(ref _moved, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
        if (_replay.Unsettled.Count > unsettled.Count)
        {
            _unsettled();
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The schema registry leaves out the record at offset {Offset} of {Partition}: {Problem}")]
    private static partial void LeftOut(ILogger log, TopicPartition partition, long offset, string problem);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The schema registry cannot read {Partition}, and tries again: {Problem}")]
    private static partial void CannotRead(ILogger log, TopicPartition partition, string problem);

    [LoggerMessage(Level = LogLevel.Error, Message = "The schema registry has failed to read {Partition}, and reads it again from its beginning")]
    private static partial void Failed(ILogger log, Exception error, TopicPartition partition);
}
