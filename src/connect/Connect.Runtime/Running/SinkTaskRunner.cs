using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;
using Milena.Platform;
using Milena.Security;

namespace Milena.Connect.Runtime;

/// <summary>Delivers the records of topics to a sink, as a member of the connector's consumer group.</summary>
/// <remarks>
/// Rebalance callbacks run between two reads, possibly after this task has stopped waiting for records. So both the
/// callbacks and the task's loop take a lock before they call the plug-in.
/// </remarks>
internal sealed partial class SinkTaskRunner : TaskRunner, ISinkTaskContext
{
    /// <summary>How often an idle sink is called, so that it can do time-based work.</summary>
    private static readonly TimeSpan CallInterval = TimeSpan.FromSeconds(1);

    private readonly SinkTask _task;
    private readonly ConfigValues _config;
    private readonly SinkRecords _records;
    private readonly SinkHistories _histories;
    private readonly AdminClient _admin;
    private readonly StandbyWatch _standby;
    private readonly SinkGaps _gaps;
    private readonly Consumer<byte[], byte[]> _consumer;
    private readonly SinkConsumer _consumerControl;
    private readonly DeadLetters? _deadLetters;
    private readonly CallRetries _retries;
    private readonly SinkPositions _positions = new();
    private readonly SinkBatch _batch = new();
    private readonly SemaphoreSlim _mutex = new(1);
    private readonly ConcurrentDictionary<SinkPartition, long> _seeks = [];
    private readonly Lock _wakeLock = new();
    private CancellationTokenSource? _readCancellation;
    private volatile bool _mustCommit;

    /// <summary>
    /// The error after which records given to the sink may not have been written. From then on nothing is committed,
    /// and the task ends.
    /// </summary>
    private volatile Exception? _writeFailure;

    /// <summary>Whether the plug-in overrides the flush before a commit, and so may buffer records.</summary>
    private readonly bool _buffersRecords;
    private long _committedAt;

    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public SinkTaskRunner(TaskSetup setup, SinkConnector connector)
        : base(setup, connector)
    {
        _config = connector.Config.Parse(Settings);
        _retries = new CallRetries(this, Errors, setup.Parts.Time);
        var (names, pattern) = RunnerSettings.ReadTopics(Settings);
        var consumerOptions = ClientSettings.ReadConsumerOptions(
            Settings, setup.Parts.WorkerSettings, connector.WritesExactlyOnce(_config));
        var producerOptions = ClientSettings.ReadProducerOptions(Settings, setup.Parts.WorkerSettings);
        var consumerClient = GetOrCreateClient(ClientSettings.ConsumerPrefix);
        var producerClient = GetOrCreateClient(ClientSettings.ProducerPrefix);
        var converters =
            new RecordConverters(setup.Parts.Plugins, setup.Parts.Schemas, Settings, setup.Parts.WorkerSettings, this);
        var transforms = new TransformChain(setup.Parts.Plugins, Settings);
        // Create the objects that hold connections last, so that a wrong setting leaks none.
        _deadLetters = DeadLetters.Create(setup, RunnerSettings.Sink.Parse(Settings), producerClient, producerOptions);
        _gaps = new SinkGaps(Drops, _positions);
        _consumer = consumerClient.CreateConsumer<byte[], byte[]>(
            SinkGroup.Of(setup.Connector, Settings), consumerOptions with { OnSkipped = _gaps.Add });
        _admin = consumerClient.Admin;
        _standby = new StandbyWatch(this, _admin, isSink: true);
        _histories = new SinkHistories(setup, _admin, _consumer, _positions, this);
        _records = new SinkRecords(Errors, converters, transforms, _deadLetters, _histories);
        var callbacks = new RebalanceCallbacks
        {
            Assigned = OpenPartitionsAsync,
            Revoked = partitions => ClosePartitionsAsync(partitions, areLost: false),
            Lost = partitions => ClosePartitionsAsync(partitions, areLost: true)
        };
        _consumerControl = new SinkConsumer(_consumer);
        if (pattern is null)
        {
            _consumer.Subscribe(names, callbacks);
        }
        else
        {
            _consumer.Subscribe(pattern, callbacks);
        }

        _task = connector.CreateTask();
        _buffersRecords = _task.GetType().GetMethod(nameof(SinkTask.FlushAsync))!.DeclaringType != typeof(SinkTask);
    }

    public bool SkipsBadRecords => Errors.IsTolerant;

    public void Seek(SinkPartition partition, long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        _seeks[partition] = offset;
        InterruptRead();
    }

    public void RequestCommit()
    {
        _mustCommit = true;
        InterruptRead();
    }

    public async ValueTask RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation)
    {
        var failure = new RecordFailure(ErrorStage.Put, JavaNames.SinkTask, cause);
        Errors.ThrowIfNotTolerated(failure);
        var origin = _histories.ToLogOrigin(record.Origin);
        Errors.ReportSkippedRecord(failure, () => SinkRecords.Describe(origin, record.Timestamp), origin);
        if (_deadLetters is not null)
        {
            var original = _deadLetters.GetOriginal(record);
            try
            {
                await _deadLetters.AddAsync(original, failure, cancellation);

                // Flush now, because a sink that stores its own offsets may move past the record once this call
                // returns.
                await _deadLetters.FlushAsync(cancellation);
            }
            catch (Exception e)
            {
                // Remember the failure, in case the plug-in swallows the exception.
                _writeFailure = e;
                throw;
            }
        }
    }

    public override async ValueTask DisposeAsync()
    {
        // Leaving the group also commits and closes the partitions.
        await RunShutdownStepAsync("leave its group", () => _consumer.DisposeAsync().AsTask().WaitAsync(Abandoned));
        await RunShutdownStepAsync("end its plug-in", () => CallPluginAsync(_task.DisposeAsync));
        if (_deadLetters is not null)
        {
            await RunShutdownStepAsync(
                "close its producer", () => _deadLetters.DisposeAsync().AsTask().WaitAsync(Abandoned));
        }

        _records.Dispose();
        await base.DisposeAsync();
    }

    protected override async Task WorkAsync(Action started, CancellationToken stopping)
    {
        await CallPluginAsync(() => new ValueTask(_task.StartAsync(this, _config, stopping)));
        started();
        await WaitForActiveSiteAsync(stopping);
        _committedAt = Setup.Parts.Time.GetTimestamp();
        while (!stopping.IsCancellationRequested)
        {
            var records = await ReadBatchAsync(stopping);
            Memory.Overdraw(records.Sum(record => RecordMemory.Of(record.Key, record.Value)));
            await _mutex.WaitAsync(stopping);
            try
            {
                if (_writeFailure is { } writeFailure)
                {
                    throw new ConnectException(
                        $"The task could not write what it had kept: {writeFailure.Message}", writeFailure);
                }

                await CheckActiveSiteAsync(stopping);
                using (WatchBatch(records.Count))
                {
                    await _gaps.CountAsync(_consumer, stopping);
                    var deliverableRecords = await CheckHistoriesAsync(records, stopping);
                    await _records.AddAsync(_batch, deliverableRecords, _positions, stopping);
                }

                if (!Gate.IsClosed && !stopping.IsCancellationRequested)
                {
                    await PutBatchAsync();
                }

                ApplyRequestedSeeks();
                if (_mustCommit || Setup.Parts.Time.GetElapsedTime(_committedAt) >= FlushInterval)
                {
                    await FlushAndCommitAsync(_positions.Partitions);
                    // Restart the interval after the commit, so that a slow flush is not followed at once by another.
                    _committedAt = Setup.Parts.Time.GetTimestamp();
                    ApplyRequestedSeeks();
                }

                _consumerControl.SetPaused(Gate.IsClosed || _retries.IsFailing);
                if (!Gate.IsClosed && !_retries.IsFailing)
                {
                    Memory.Shrink(Memory.Bytes);
                }
            }
            finally
            {
                _mutex.Release();
            }
        }
    }

    /// <summary>Commits when a pause starts, so that no records stay buffered or uncommitted during it.</summary>
    protected override void PauseChanged() => RequestCommit();

    private static SinkPartition ToSinkPartition(TopicPartition partition) => new(partition.Topic, partition.Partition);

    private static TopicPartition ToTopicPartition(SinkPartition partition) =>
        new(partition.Topic, partition.Partition);

    /// <summary>The next records; empty if the wait was cut short for other work.</summary>
    private async Task<IReadOnlyList<ConsumedRecord<byte[], byte[]>>> ReadBatchAsync(CancellationToken stopping)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        lock (_wakeLock)
        {
            _readCancellation = waiting;
        }

        try
        {
            waiting.CancelAfter(GetReadTimeout());
            var records = await _consumer.NextBatchAsync(waiting.Token);
            SetFailure(FailureTracker.Reads, reason: null);
            Drops.AddRead(records.Count);
            Setup.Parts.Rates?.AddRead(Setup, records.Count);
            ConnectMetrics.CountRead(Setup, records.Count);
            foreach (var topic in records.Select(record => record.Topic).Distinct())
            {
                Setup.Owner.Require(Operation.Read, Resource.Topic(topic));
                Setup.Parts.UseTopic(Setup.Connector, topic);
            }

            return records;
        }
        catch (OperationCanceledException) when (waiting.IsCancellationRequested)
        {
            SetFailure(FailureTracker.Reads, reason: null);
            return [];
        }
        catch (ClientException e) when (e.InnerException is MemoryLimitException { IsRetriable: false })
        {
            throw new ConnectException($"Its topics cannot be read: {e.Message}", e);
        }
        catch (ClientException e) when (e.IsRetriable && e is not UnreadableRecordException)
        {
            SetFailure(FailureTracker.Reads, $"Its topics cannot be read: {e.Message}");
            ReadsAgain(Logger, $"{Setup.Connector}-{Setup.Index}", e.Message);
            await Task.Delay(CallInterval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return [];
        }
        finally
        {
            lock (_wakeLock)
            {
                _readCancellation = null;
            }
        }
    }

    private TimeSpan GetReadTimeout()
    {
        if (_mustCommit || !_seeks.IsEmpty)
        {
            return TimeSpan.Zero;
        }

        return _retries.IsFailing ? _retries.GetRemainingPause(CallInterval) : CallInterval;
    }

    private void InterruptRead()
    {
        lock (_wakeLock)
        {
            _readCancellation?.Cancel();
        }
    }

    private async Task PutBatchAsync()
    {
        var time = Setup.Parts.Time;
        if (_positions.Partitions.Count == 0)
        {
            // Another task has the partitions now, so this one no longer reports their failures.
            _retries.ResetFailures();
            SetFailure(FailureTracker.Commits, reason: null);
            return;
        }

        if (_retries.GetRemainingPause(CallInterval) > TimeSpan.Zero)
        {
            return;
        }

        try
        {
            var startedAt = time.GetTimestamp();
            await WatchPluginCallAsync(CallPluginAsync(() => _task.PutAsync([.. _batch.Records], Abandoned)));
            if (_batch.Records.Count > 0)
            {
                ConnectMetrics.RecordPut(Setup, _batch.Records.Count, time.GetElapsedTime(startedAt));
            }

            foreach (var (partition, next) in _batch.NextOffsets)
            {
                _positions.MarkDelivered(partition, next);
            }

            _batch.Clear();
            _retries.ResetFailures();
        }
        catch (RetriableException e)
        {
            // Retry later with the consumer paused: this task stays in its group, and the other tasks continue.
            if (!_retries.TryScheduleRetry(e))
            {
                if (_buffersRecords)
                {
                    _writeFailure = e;
                }

                throw;
            }

            PutsAgain(Logger, $"{Setup.Connector}-{Setup.Index}", _batch.Records.Count, _retries.Pause, e.Message);
        }
        catch (Exception e) when (_buffersRecords)
        {
            // The plug-in may have been writing records buffered in earlier calls, and may have dropped them.
            _writeFailure = e;
            throw;
        }
        finally
        {
            AdvancePastWrittenRecords();
        }
    }

    /// <summary>
    /// Lets the next commit cover what a failed put has written, so that a restart does not write it again.
    /// </summary>
    private void AdvancePastWrittenRecords()
    {
        // A call that was abandoned may still be running.
        if (_task is BatchSinkTask sink && !Abandoned.IsCancellationRequested)
        {
            foreach (var (partition, next) in _batch.FindResumeOffsets(sink.IsDone, _histories))
            {
                _positions.MarkDelivered(partition, next);
            }
        }
    }

    /// <summary>Waits for a call of the plug-in, and shows in the task's status when it hangs.</summary>
    private async Task WatchPluginCallAsync(Task call)
    {
        using var watch = WatchForStall(
            FailureTracker.Hangs, "The sink has waited for its other system for a minute or more.");
        await call;
    }

    /// <summary>Carries out the seeks that the plug-in has requested.</summary>
    private void ApplyRequestedSeeks()
    {
        var assignment = _consumer.Assignment;
        foreach (var (partition, _) in _seeks)
        {
            if (_seeks.TryRemove(partition, out var requestedOffset)
                && assignment.Contains(ToTopicPartition(partition)))
            {
                var offset = _histories.ResolveSeekOffset(partition, requestedOffset);
                SeekTo(partition, offset);
                _positions.MarkDelivered(partition, offset);
            }
        }
    }

    private void SeekTo(SinkPartition partition, long offset)
    {
        _batch.Remove([partition]);
        _consumerControl.Seek(ToTopicPartition(partition), offset);
    }

    private async Task FlushAndCommitAsync(IReadOnlyCollection<SinkPartition> partitions)
    {
        _mustCommit = false;
        var nextOffsets = _positions.GetNextOffsets(partitions);
        if (nextOffsets.Count == 0 || _writeFailure is not null)
        {
            return;
        }

        IReadOnlyDictionary<SinkPartition, long> flushedOffsets;
        try
        {
            var flushing = CallPluginAsync(
                () => _task.BeforeCommitAsync(_histories.ToSinkOffsets(nextOffsets), Abandoned));
            await WatchPluginCallAsync(flushing);
            flushedOffsets = _histories.ToLogOffsets(await flushing);
            if (_deadLetters is not null)
            {
                using var watch = WatchWrite();
                await _deadLetters.FlushAsync(Abandoned);
            }

            SetFailure(FailureTracker.Commits, reason: null);
        }
        catch (RetriableException e)
        {
            SetFailure(FailureTracker.Commits, e.Message);
            GoesBack(Logger, $"{Setup.Connector}-{Setup.Index}", e.Message);
            foreach (var (partition, offset) in _positions.Rewind())
            {
                SeekTo(partition, offset);
            }

            return;
        }
        catch (Exception e)
        {
            // The plug-in may have discarded records that it could not write, so the final flush during shutdown could
            // succeed and commit past them. Recording the failure prevents that commit.
            _writeFailure = e;
            throw;
        }

        var offsets = flushedOffsets.Where(
            pair => nextOffsets.ContainsKey(pair.Key) && _positions.MayCommit(pair.Key, pair.Value))
            .Where(pair => _histories.MatchesReadTopic(pair.Key))
            .ToDictionary(pair => ToTopicPartition(pair.Key), pair => new CommittedOffset(pair.Value));
        if (offsets.Count > 0)
        {
            await CommitGroupOffsetsAsync(offsets);
        }
    }

    private async Task CommitGroupOffsetsAsync(Dictionary<TopicPartition, CommittedOffset> offsets)
    {
        try
        {
            var startedAt = Setup.Parts.Time.GetTimestamp();
            await _consumer.CommitAsync(offsets, Abandoned);
            ReportCommit(Setup.Parts.Time.GetElapsedTime(startedAt));
            foreach (var (partition, offset) in offsets)
            {
                _positions.MarkCommitted(ToSinkPartition(partition), offset.Offset);
            }
        }
        catch (ClientException e) when (e.IsRetriable || e is CommitFailedException)
        {
            ConnectMetrics.RecordCommitFailed(Setup);
            NotCommitted(Logger, $"{Setup.Connector}-{Setup.Index}", e.Message);
        }
    }

    private async Task OpenPartitionsAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        await _mutex.WaitAsync(Abandoned);
        try
        {
            List<SinkPartition> opened = [.. partitions.Select(ToSinkPartition)];
            await WatchHistoryCallAsync(() => _histories.OpenAsync(opened, Abandoned));
            _positions.Open(opened);
            await WatchPluginCallAsync(CallPluginAsync(() => _task.OpenAsync(opened, Abandoned)));
            await WatchHistoryCallAsync(() => _histories.AdoptLogsAsync(opened, _seeks, Abandoned));
            _consumerControl.ApplyPauseState(partitions);
            ApplyRequestedSeeks();
        }
        finally
        {
            _mutex.Release();
        }
    }

    private async Task ClosePartitionsAsync(IReadOnlyCollection<TopicPartition> partitions, bool areLost)
    {
        await _mutex.WaitAsync(Abandoned);
        try
        {
            List<SinkPartition> closed = [.. partitions.Select(ToSinkPartition).Where(_positions.Partitions.Contains)];
            _batch.Remove(closed);
            if (!areLost)
            {
                await RunShutdownStepAsync("commit its offsets", () => FlushAndCommitAsync(closed));
            }

            await RunShutdownStepAsync(
                "close its partitions", () => CallPluginAsync(() => _task.CloseAsync(closed, areLost, Abandoned)));
            _positions.Close(closed);
        }
        finally
        {
            _mutex.Release();
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Task} cannot read its topics, and tries again: {Reason}")]
    private static partial void ReadsAgain(ILogger log, string task, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Task} could not take {Count} records, and gets them again in {Pause}: {Reason}")]
    private static partial void PutsAgain(ILogger log, string task, int count, TimeSpan pause, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Task} could not write what it had kept, and gets all again since the last commit: {Reason}")]
    private static partial void GoesBack(ILogger log, string task, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The offsets of {Task} are not committed, and are tried again: {Reason}")]
    private static partial void NotCommitted(ILogger log, string task, string reason);
}
