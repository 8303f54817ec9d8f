using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>Brings the records of topics into a sink, as a member of the connector's consumer group.</summary>
/// <remarks>The group calls back between two reads, perhaps while this task has stopped waiting for records: each side takes its turn before it calls the plug-in.</remarks>
internal sealed partial class SinkTaskRunner : TaskRunner, ISinkTaskContext
{
    /// <summary>How often a sink without new records is called, so that it does what is due with time.</summary>
    private static readonly TimeSpan CallEvery = TimeSpan.FromSeconds(1);

    private readonly SinkTask _task;
    private readonly ConfigValues _config;
    private readonly SinkRecords _records;
    private readonly Consumer<byte[], byte[]> _consumer;
    private readonly SinkConsumer _moves;
    private readonly DeadLetters? _deadLetters;
    private readonly SinkPositions _positions = new();
    private readonly SinkBatch _batch = new();
    private readonly SemaphoreSlim _turn = new(1);
    private readonly ConcurrentDictionary<SinkPartition, long> _seeks = [];
    private readonly Lock _waking = new();
    private CancellationTokenSource? _waiting;
    private volatile bool _mustCommit;

    /// <summary>Why something that the sink was given is perhaps not where it belongs. Nothing is committed from then on, and the task ends.</summary>
    private volatile Exception? _lost;

    /// <summary>Whether the plug-in has more to do before a commit than to say how far it has come.</summary>
    private readonly bool _keepsRecords;
    private int _failures;
    private long _failingSince;
    private long _triedAt;
    private long _committedAt;

    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public SinkTaskRunner(TaskSetup setup, SinkConnector connector)
        : base(setup, connector)
    {
        _config = connector.Config.Parse(Settings);
        var (names, pattern) = RunnerSettings.ReadTopics(Settings);
        var (reading, writing) = (ClientSettings.ConsumerOf(Settings, setup.Parts.WorkerSettings), ClientSettings.ProducerOf(Settings, setup.Parts.WorkerSettings));
        var converters = new RecordConverters(setup.Parts.Plugins, setup.Parts.Schemas, Settings, setup.Parts.WorkerSettings);
        var transforms = new TransformChain(setup.Parts.Plugins, Settings);
        // What holds connections comes last, so that a wrong setting leaves none behind.
        _deadLetters = DeadLetters.Create(setup, RunnerSettings.Sink.Parse(Settings), writing);
        _records = new SinkRecords(Errors, converters, transforms, _deadLetters);
        _consumer = setup.Parts.Client.CreateConsumer<byte[], byte[]>(SinkGroup.Of(setup.Connector, Settings), reading);
        var callbacks = new RebalanceCallbacks { Assigned = OpenAsync, Revoked = partitions => CloseAsync(partitions, areLost: false), Lost = partitions => CloseAsync(partitions, areLost: true) };
        _moves = new SinkConsumer(_consumer);
        if (pattern is null)
        {
            _consumer.Subscribe(names, callbacks);
        }
        else
        {
            _consumer.Subscribe(pattern, callbacks);
        }

        _task = connector.CreateTask();
        _keepsRecords = _task.GetType().GetMethod(nameof(SinkTask.FlushAsync))!.DeclaringType != typeof(SinkTask);
    }

    public void Seek(SinkPartition partition, long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        _seeks[partition] = offset;
        Wake();
    }

    public void RequestCommit()
    {
        _mustCommit = true;
        Wake();
    }

    public async ValueTask RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation)
    {
        var failure = new RecordFailure(ErrorStage.Put, JavaNames.SinkTask, cause);
        Errors.ThrowIfNotTolerated(failure);
        Errors.Log(failure, () => SinkRecords.Describe(record.Origin, record.Timestamp));
        if (_deadLetters is not null)
        {
            var original = _deadLetters.OriginalOf(record);
            try
            {
                await _deadLetters.AddAsync(original, failure, cancellation);
            }
            catch (Exception e)
            {
                // Also where the plug-in takes no notice.
                _lost = e;
                throw;
            }
        }
    }

    public override async ValueTask DisposeAsync()
    {
        // Its partitions are closed and committed on the way.
        await EndAsync("leave its group", () => _consumer.DisposeAsync().AsTask().WaitAsync(Abandoned));
        await EndAsync("end its plug-in", () => CallAsync(_task.DisposeAsync));
        if (_deadLetters is not null)
        {
            await EndAsync("close its producer", () => _deadLetters.DisposeAsync().AsTask().WaitAsync(Abandoned));
        }

        _records.Dispose();
        await base.DisposeAsync();
    }

    protected override async Task WorkAsync(Action started, CancellationToken stopping)
    {
        await CallAsync(() => new ValueTask(_task.StartAsync(this, _config, stopping)));
        started();
        _committedAt = Setup.Parts.Time.GetTimestamp();
        while (!stopping.IsCancellationRequested)
        {
            var records = await ReadAsync(stopping);
            await _turn.WaitAsync(stopping);
            try
            {
                if (_lost is { } lost)
                {
                    throw new ConnectException($"The task could not write what it had kept: {lost.Message}", lost);
                }

                await _records.AddAsync(_batch, records, _positions, stopping);
                if (!Gate.IsClosed && !stopping.IsCancellationRequested)
                {
                    await PutAsync();
                }

                Move();
                if (_mustCommit || Setup.Parts.Time.GetElapsedTime(_committedAt) >= FlushInterval)
                {
                    await CommitAsync(_positions.Partitions);
                    Move();
                }

                _moves.Hold(Gate.IsClosed || _failures > 0);
            }
            finally
            {
                _turn.Release();
            }
        }
    }

    /// <summary>A pause begins with a commit, so that nothing lies about meanwhile.</summary>
    protected override void PauseChanged() => RequestCommit();

    private static SinkPartition Of(TopicPartition partition) => new(partition.Topic, partition.Partition);

    private static TopicPartition Of(SinkPartition partition) => new(partition.Topic, partition.Partition);

    /// <summary>The next records; none where there is something else to do.</summary>
    private async Task<IReadOnlyList<ConsumedRecord<byte[], byte[]>>> ReadAsync(CancellationToken stopping)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        lock (_waking)
        {
            _waiting = waiting;
        }

        try
        {
            waiting.CancelAfter(_mustCommit || !_seeks.IsEmpty ? TimeSpan.Zero : _failures > 0 ? RestOfPause() : CallEvery);
            var records = await _consumer.NextBatchAsync(waiting.Token);
            ConnectMetrics.NoteRead(Setup, records.Count);
            foreach (var topic in records.Select(record => record.Topic).Distinct())
            {
                Setup.Parts.UseTopic(Setup.Connector, topic);
            }

            return records;
        }
        catch (OperationCanceledException) when (waiting.IsCancellationRequested)
        {
            return [];
        }
        catch (ClientException e) when (e.IsRetriable && e is not UnreadableRecordException)
        {
            ReadsAgain(Logger, $"{Setup.Connector}-{Setup.Index}", e.Message);
            await Task.Delay(CallEvery, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return [];
        }
        finally
        {
            lock (_waking)
            {
                _waiting = null;
            }
        }
    }

    private void Wake()
    {
        lock (_waking)
        {
            _waiting?.Cancel();
        }
    }

    /// <summary>Until the sink gets the same records again.</summary>
    private TimeSpan RestOfPause()
    {
        var rest = Errors.PauseAfter(_failures) - Setup.Parts.Time.GetElapsedTime(_triedAt);
        // Timers count whole milliseconds.
        return rest < TimeSpan.FromMilliseconds(1) ? TimeSpan.Zero : rest;
    }

    private async Task PutAsync()
    {
        var time = Setup.Parts.Time;
        if (_positions.Partitions.Count == 0 || (_failures > 0 && RestOfPause() > TimeSpan.Zero))
        {
            return;
        }

        try
        {
            var began = time.GetTimestamp();
            await CallAsync(() => _task.PutAsync([.. _batch.Records], Abandoned));
            if (_batch.Records.Count > 0)
            {
                ConnectMetrics.NotePut(Setup, _batch.Records.Count, time.GetElapsedTime(began));
            }

            foreach (var (partition, next) in _batch.Next)
            {
                _positions.Put(partition, next);
            }

            _batch.Clear();
            _failures = 0;
        }
        catch (RetriableException e)
        {
            // Those that have come meanwhile wait: the group hears from this task, and the others go on.
            _triedAt = time.GetTimestamp();
            _failingSince = _failures++ == 0 ? _triedAt : _failingSince;
            if (Errors.HasTriedLongEnough(time.GetElapsedTime(_failingSince)))
            {
                _lost = _keepsRecords ? e : _lost;
                throw;
            }

            PutsAgain(Logger, $"{Setup.Connector}-{Setup.Index}", _batch.Records.Count, Errors.PauseAfter(_failures), e.Message);
        }
        catch (Exception e) when (_keepsRecords)
        {
            // It may have been writing what it had kept of earlier calls, and have dropped that.
            _lost = e;
            throw;
        }
    }

    /// <summary>Goes on where the plug-in wants.</summary>
    private void Move()
    {
        var held = _consumer.Assignment;
        foreach (var (partition, _) in _seeks)
        {
            if (_seeks.TryRemove(partition, out var offset) && held.Contains(Of(partition)))
            {
                GoTo(partition, offset);
                _positions.Put(partition, offset);
            }
        }
    }

    private void GoTo(SinkPartition partition, long offset)
    {
        _batch.Remove([partition]);
        _moves.Seek(Of(partition), offset);
    }

    private async Task CommitAsync(IReadOnlyCollection<SinkPartition> partitions)
    {
        (_mustCommit, _committedAt) = (false, Setup.Parts.Time.GetTimestamp());
        var next = _positions.Next(partitions);
        if (next.Count == 0 || _lost is not null)
        {
            return;
        }

        IReadOnlyDictionary<SinkPartition, long> wanted;
        try
        {
            wanted = await CallAsync(() => _task.BeforeCommitAsync(next, Abandoned));
            await (_deadLetters?.FlushAsync(Abandoned) ?? Task.CompletedTask);
        }
        catch (RetriableException e)
        {
            GoesBack(Logger, $"{Setup.Connector}-{Setup.Index}", e.Message);
            foreach (var (partition, offset) in _positions.Rewind())
            {
                GoTo(partition, offset);
            }

            return;
        }
        catch (Exception e)
        {
            // The plug-in has perhaps dropped what it could not write. Asked again while the failed task leaves its group, it would agree to a commit.
            _lost = e;
            throw;
        }

        var offsets = wanted.Where(one => next.ContainsKey(one.Key) && _positions.MayCommit(one.Key, one.Value)).ToDictionary(one => Of(one.Key), one => new CommittedOffset(one.Value));
        if (offsets.Count == 0)
        {
            return;
        }

        try
        {
            var began = Setup.Parts.Time.GetTimestamp();
            await _consumer.CommitAsync(offsets, Abandoned);
            ConnectMetrics.NoteCommitted(Setup, Setup.Parts.Time.GetElapsedTime(began));
            foreach (var (partition, offset) in offsets)
            {
                _positions.Committed(Of(partition), offset.Offset);
            }
        }
        catch (ClientException e) when (e.IsRetriable || e is CommitFailedException)
        {
            ConnectMetrics.NoteCommitFailed(Setup);
            NotCommitted(Logger, $"{Setup.Connector}-{Setup.Index}", e.Message);
        }
    }

    private async Task OpenAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        await _turn.WaitAsync(Abandoned);
        try
        {
            List<SinkPartition> opened = [.. partitions.Select(Of)];
            _positions.Open(opened);
            await CallAsync(() => _task.OpenAsync(opened, Abandoned));
            _moves.Adopt(partitions);
            Move();
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task CloseAsync(IReadOnlyCollection<TopicPartition> partitions, bool areLost)
    {
        await _turn.WaitAsync(Abandoned);
        try
        {
            List<SinkPartition> closed = [.. partitions.Select(Of).Where(_positions.Partitions.Contains)];
            _batch.Remove(closed);
            if (!areLost)
            {
                await EndAsync("commit its offsets", () => CommitAsync(closed));
            }

            await EndAsync("close its partitions", () => CallAsync(() => _task.CloseAsync(closed, areLost, Abandoned)));
            _positions.Close(closed);
        }
        finally
        {
            _turn.Release();
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Task} cannot read its topics, and tries again: {Reason}")]
    private static partial void ReadsAgain(ILogger log, string task, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Task} could not take {Count} records, and gets them again in {Pause}: {Reason}")]
    private static partial void PutsAgain(ILogger log, string task, int count, TimeSpan pause, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Task} could not write what it had kept, and gets all again since the last commit: {Reason}")]
    private static partial void GoesBack(ILogger log, string task, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The offsets of {Task} are not committed, and are tried again: {Reason}")]
    private static partial void NotCommitted(ILogger log, string task, string reason);
}
