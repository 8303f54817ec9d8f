using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Platform;

namespace Milena.SchemaRegistry.Storage;

/// <summary>The decision on a request: its response, and the records that must be written for it.</summary>
internal readonly record struct WriteDecision<T>(T Result, IReadOnlyList<KeyValuePair<RecordKey, byte[]?>> Records);

/// <summary>Reads and changes the registry's state, which is stored in a topic. Thread-safe.</summary>
/// <remarks>
/// A write is acknowledged when this registry has read it back. Other registries may run on the same topic: see
/// <see cref="TopicReplay"/>. While the cluster does not respond, reads are served from memory, and writes fail. When
/// the topic is deleted, the registry creates it again and restores the contents from memory.
/// </remarks>
internal sealed partial class RegistryLog : IAsyncDisposable
{
    /// <summary>How long a read waits to learn whether other registries have written.</summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How often the registry checks its topic when there are no requests.</summary>
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(10);

    private static readonly Backoff RetryBackoff = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(5));

    /// <summary>The longest wait after losing a write race, multiplied by the number of races lost in a row.</summary>
    private const int MaxWaitAfterRaceMs = 5;

    private readonly RegistryOptions _options;
    private readonly SharedCall<RegistryState> _sharedCatchUp;
    private readonly SharedCall<RegistryState?> _sharedNewestRead;

    /// <summary>Bounded by the number of open requests, because each waits for its change.</summary>
    private readonly Channel<PendingChange> _changes = Channel.CreateUnbounded<PendingChange>(
        new UnboundedChannelOptions { SingleReader = true });

    /// <summary>Kept in a field so that pending changes survive a restart of the write loop.</summary>
    private readonly ChangeGroup _group = new();

    private readonly SemaphoreSlim _writeLock = new(1);
    private readonly SemaphoreSlim _readerSwitchLock = new(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly StartupGate _startup = new();
    private MilenaClient? _client;
    private Task _backgroundLoops = Task.CompletedTask;
    private bool _createsTopic;
    private Task _oldReaderDisposals = Task.CompletedTask;
    private volatile Source _source = new(Reader: null, Lost: null);
    private volatile TaskCompletionSource _watchWakeUp = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isClusterUnresponsive;

    public RegistryLog(RegistryOptions options, ILogger logger)
    {
        _options = options;
        Logger = logger;
        _sharedCatchUp = new(CatchUpWithTimeoutAsync);
        _sharedNewestRead = new(ReadIfClusterRespondsAsync);
    }

    public ILogger Logger { get; }

    public RegistryOptions Options => _options;

    /// <summary>
    /// The state in memory, which may be stale. Sufficient for facts that never change, such as the schema of an id.
    /// </summary>
    public RegistryState State => _source.State;

    /// <summary>The topic's forks at the beginning of the last write round.</summary>
    public TopicForks Forks { get; private set; } = TopicForks.None;

    /// <summary>Starts reading the topic. Reads and writes that were requested earlier wait for this call.</summary>
    /// <param name="createTopic">
    /// Whether a missing topic is created now. Otherwise the first write creates it, in this registry or in another
    /// one.
    /// </param>
    public void Open(MilenaClient client, bool createTopic)
    {
        _client = client;
        _createsTopic = createTopic;
        var loop = SupervisedLoop.Restarts((error, pause) => LoopFailed(Logger, error, _options.Topic, pause));
        _backgroundLoops = Task.WhenAll(
            loop.Start(WatchTopicAsync, _stopping.Token),
            loop.On(ServiceThreads.Scheduler).Start(WriteChangesAsync, _stopping.Token));
    }

    /// <summary>Waits until the registry is open.</summary>
    public async Task<MilenaClient> GetClientAsync(CancellationToken cancellation)
    {
        await _startup.WaitAsync(_options, cancellation);
        return _client!;
    }

    /// <returns>The id of the cluster that holds the topic.</returns>
    public async Task<string> GetClusterIdAsync(CancellationToken cancellation)
    {
        var client = await GetClientAsync(cancellation);
        var cluster = await client.Admin.DescribeClusterAsync(cancellation: cancellation);
        return cluster.Id ?? "";
    }

    /// <summary>A state with all changes that any registry has acknowledged before this call.</summary>
    /// <param name="neverFromMemory">
    /// Whether to fail if the cluster does not respond, instead of returning the last known state.
    /// </param>
    /// <exception cref="ClientException">The topic was never read, because no registry can use it.</exception>
    /// <exception cref="TimeoutException">
    /// The cluster does not respond, and has not done so since the start.
    /// </exception>
    public async ValueTask<RegistryState> ReadAsync(CancellationToken cancellation, bool neverFromMemory = false)
    {
        await _startup.WaitAsync(_options, cancellation);
        if (!neverFromMemory && _isClusterUnresponsive)
        {
            return State;
        }

        try
        {
            return await _sharedCatchUp.JoinAsync().WaitAsync(cancellation);
        }
        catch (Exception e)
            when (IsClusterFailure(e) && !cancellation.IsCancellationRequested && !_stopping.IsCancellationRequested)
        {
            var reason = e is OperationCanceledException ? "The cluster does not respond." : e.Message;
            if (!_isClusterUnresponsive)
            {
                _isClusterUnresponsive = true;
                ReadsFromMemory(Logger, _options.Topic, reason);
                _watchWakeUp.TrySetResult();
            }

            if (neverFromMemory)
            {
                throw new TimeoutException(reason, e);
            }

            return State;
        }
    }

    /// <summary>
    /// As <see cref="ReadAsync"/>, but null if the cluster does not respond. Concurrent callers share one task.
    /// </summary>
    public Task<RegistryState?> TryReadNewestAsync() => _sharedNewestRead.JoinAsync();

    /// <summary>
    /// Decides on the newest state and writes the resulting records. Decides again if another registry has written in
    /// the meantime.
    /// </summary>
    /// <param name="decide">
    /// May be called several times, on the writer's thread. If it throws on the final state, that ends the call, and
    /// nothing is written.
    /// </param>
    /// <param name="needsWrittenState">See <see cref="PendingChange.NeedsWrittenState"/>.</param>
    /// <exception cref="ClientException">The cluster refused the records.</exception>
    /// <exception cref="TimeoutException">
    /// The cluster did not respond in time. The message says whether the change may still take place.
    /// </exception>
    public async Task<T> WriteAsync<T>(
        Func<RegistryState, WriteDecision<T>> decide, CancellationToken cancellation, bool needsWrittenState = false)
    {
        await _startup.WaitAsync(_options, cancellation);
        using var deadline = new Deadline(_options.WriteTimeout, _options.Time, cancellation, _stopping.Token);
        T result = default!;
        var change = new PendingChange(state =>
        {
            var decision = decide(state);
            result = decision.Result;
            return decision.Records;
        })
        {
            NeedsWrittenState = needsWrittenState,
        };
        try
        {
            _changes.Writer.TryWrite(change);
            await change.Done.WaitAsync(deadline.Token);
            return result;
        }
        catch (Exception e)
            when (e is OperationCanceledException or TimeoutException
                or ClientException { Code: ErrorCode.RequestTimedOut }
                && !cancellation.IsCancellationRequested)
        {
            var reason = e.Message;
            if (e is OperationCanceledException)
            {
                reason = $"The cluster did not take the change within {_options.WriteTimeout.TotalSeconds} s.";
            }

            var wasSent = change.Withdraw();
            if (wasSent)
            {
                throw new TimeoutException($"{reason} The change may still take place: look before you repeat it.", e);
            }

            throw new TimeoutException($"{reason} Nothing was changed.", e);
        }
        finally
        {
            change.Withdraw();
        }
    }

    /// <summary>Queues a change without waiting for it.</summary>
    /// <returns>A task that completes with the change's round.</returns>
    public Task QueueWrite(Func<RegistryState, IReadOnlyList<KeyValuePair<RecordKey, byte[]?>>> decide)
    {
        var change = new PendingChange(decide);
        _changes.Writer.TryWrite(change);
        return change.Done;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _backgroundLoops;
        _startup.Cancel();
        await _oldReaderDisposals;
        if (_source.Reader is { } reader)
        {
            await reader.DisposeAsync();
        }
    }

    private static bool IsClusterFailure(Exception error) =>
        error is ClientException or TimeoutException or OperationCanceledException;

    private async Task<RegistryState?> ReadIfClusterRespondsAsync()
    {
        if (_isClusterUnresponsive)
        {
            return null;
        }

        try
        {
            return await ReadAsync(CancellationToken.None, neverFromMemory: true);
        }
        catch (Exception e) when (IsClusterFailure(e))
        {
            // The caller goes on with a read or a write, which reports the failure.
            return null;
        }
    }

    private async Task<RegistryState> CatchUpWithTimeoutAsync()
    {
        using var deadline = new Deadline(ReadTimeout, _options.Time, _stopping.Token);
        return await CatchUpAsync(deadline.Token);
    }

    /// <summary>
    /// The write loop. Each iteration (a round) commits one group of changes. Changes that arrive during a round are
    /// written together in the next round.
    /// </summary>
    private async Task WriteChangesAsync()
    {
        var lostRaces = 0;
        while (true)
        {
            var isIdle = lostRaces == 0 && _group.IsEmpty;
            if (isIdle && !await _changes.Reader.WaitToReadAsync(_stopping.Token))
            {
                return;
            }

            // Yield, so that requests still queued for a thread can add their changes to this round.
            await Task.Yield();
            _stopping.Token.ThrowIfCancellationRequested();
            _group.BeginRound(_changes.Reader);
            using var deadline = new Deadline(_options.WriteTimeout, _options.Time, _stopping.Token);
            try
            {
                var hasWonRace =
                    await ClusterDiagnosis.RunWithDiagnosisAsync(_client!, _options, WriteGroupAsync, deadline.Token);
                lostRaces = hasWonRace ? 0 : lostRaces + 1;
            }
            catch (Exception e)
            {
                _group.Fail(e);
                lostRaces = 0;
                if (e is not OperationCanceledException && RegistryErrors.FromException(e) is null)
                {
                    throw;
                }
            }

            // Wait a random time after a lost race, or two registries that retry at once would collide again.
            await Task.Delay(Random.Shared.Next(MaxWaitAfterRaceMs * lostRaces), _stopping.Token);
        }
    }

    /// <returns>False if another registry wrote first.</returns>
    private async Task<bool> WriteGroupAsync(CancellationToken cancellation)
    {
        await _writeLock.WaitAsync(cancellation);
        try
        {
            var reader = await GetOrReplaceReaderAsync(cancellation);
            if (reader is not null)
            {
                Forks = await SchemasTopic.ReadForksForWriteAsync(_client!, _options.Topic, cancellation);
            }

            var state = reader is null ? State : await CatchUpAndRestoreAsync(reader, cancellation);
            var records = _group.Decide(state, reader?.MaxGroupBytes);
            if (reader is null)
            {
                if (!_group.IsEmpty)
                {
                    // The remaining changes have records, which the next round writes.
                    await SchemasTopic.CreateAsync(_client!, _options, cancellation);
                }

                return true;
            }

            var effectiveRecords = await reader.AppendAsync(state, records, cancellation);
            _group.Respond(effectiveRecords);
            return effectiveRecords == records.Count;
        }
        catch (ClientException e)
            when (e.Code is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge && _group.WritingChangeCount == 1)
        {
            throw RegistryErrors.SchemaTooLarge(await FindMaxBytesAsync(cancellation), e);
        }
        finally
        {
            _writeLock.Release();
        }
    }

    private async Task<int> FindMaxBytesAsync(CancellationToken cancellation)
    {
        var topicLimit = await SchemasTopic.FindMaxBytesAsync(_client!, _options.Topic, cancellation);
        return Math.Min(topicLimit ?? int.MaxValue, _options.MaxRecordBytes);
    }

    private async Task<RegistryState> CatchUpAsync(CancellationToken cancellation)
    {
        if (await GetOrReplaceReaderAsync(cancellation) is not { } reader)
        {
            return State;
        }

        if (_source.Lost is null)
        {
            return await reader.CatchUpAsync(cancellation);
        }

        await _writeLock.WaitAsync(cancellation);
        try
        {
            return await CatchUpAndRestoreAsync(reader, cancellation);
        }
        finally
        {
            _writeLock.Release();
        }
    }

    /// <summary>
    /// Reads to the end, and writes back the contents of a deleted topic. The caller must hold
    /// <see cref="_writeLock"/>.
    /// </summary>
    private async Task<RegistryState> CatchUpAndRestoreAsync(
        SchemasTopicFollower reader, CancellationToken cancellation)
    {
        while (true)
        {
            var state = await reader.CatchUpAsync(cancellation);
            if (_source is not { Lost: { } lost } source || source.Reader != reader)
            {
                return state;
            }

            var missing = WriteBack.Compute(lost, state);
            var effectiveRecords = await reader.AppendAsync(state, missing.Records, cancellation);
            if (effectiveRecords != missing.Records.Count)
            {
                // Another registry wrote first.
                continue;
            }

            var previousSource = Interlocked.CompareExchange(ref _source, new Source(reader, Lost: null), source);
            if (previousSource == source)
            {
                WrittenBack(Logger, _options.Topic, missing.Records.Count, missing.Conflicts);
            }
        }
    }

    /// <returns>The reader of the current topic. Null if there is no topic, and nothing to write back to one.</returns>
    private async Task<SchemasTopicFollower?> GetOrReplaceReaderAsync(CancellationToken cancellation)
    {
        var topicId = await SchemasTopic.FindIdAsync(_client!, _options.Topic, cancellation);
        var currentReader = _source.Reader;
        if (IsReaderCurrent(currentReader, topicId))
        {
            return currentReader;
        }

        await _readerSwitchLock.WaitAsync(cancellation);
        try
        {
            topicId = await SchemasTopic.FindIdAsync(_client!, _options.Topic, cancellation);
            var reader = _source.Reader;
            var knownState = _options.RestoresTopic() ? _source.State : new RegistryState();
            if (topicId is null && !knownState.IsEmpty)
            {
                await SchemasTopic.CreateAsync(_client!, _options, cancellation);
                topicId = await SchemasTopic.FindIdAsync(_client!, _options.Topic, cancellation)
                    ?? throw StateTopics.CreateNotPropagatedError(_options.Topic);
            }

            if (IsReaderCurrent(reader, topicId))
            {
                return reader;
            }

            SchemasTopicFollower? newReader = null;
            if (topicId is { } id)
            {
                await SchemasTopic.RequireUsableAsync(
                    _client!, _options.Topic, isReplaced: reader is not null, cancellation);
                var maxBytes = await FindMaxBytesAsync(cancellation);
                newReader = new SchemasTopicFollower(
                    _client!, id, maxBytes, _options, Logger, RequestUnsettledKeyRewrite);
            }

            var lostState = knownState.IsEmpty ? null : knownState;
            _source = new Source(newReader, lostState);
            if (reader is not null)
            {
                if (topicId != reader.TopicId && _options.RestoresTopic())
                {
                    Replaced(Logger, _options.Topic, knownState.Subjects.Count);
                }

                _oldReaderDisposals = Task.WhenAll(_oldReaderDisposals, reader.DisposeAsync().AsTask());
            }

            return _source.Reader;
        }
        finally
        {
            _readerSwitchLock.Release();
        }
    }

    private static bool IsReaderCurrent(SchemasTopicFollower? reader, Guid? topicId) =>
        topicId == reader?.TopicId && reader?.Ended.IsCompleted != true;

    /// <summary>
    /// Opens the registry and then keeps checking its topic: periodically, and at once after a read got no response.
    /// </summary>
    private async Task WatchTopicAsync()
    {
        var failures = 0L;
        while (true)
        {
            _watchWakeUp = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var backoff = RetryBackoff.GetDelay(failures + 1);
            var isHealthy = await TryCatchUpAsync(_createsTopic, backoff);
            if (isHealthy)
            {
                _createsTopic = false;
                failures = 0;
                var nextCheck = Task.Delay(WatchInterval, _options.Time, _stopping.Token);
                await Task.WhenAny(nextCheck, _watchWakeUp.Task, _source.Reader?.Ended ?? nextCheck);
            }
            else
            {
                failures++;
                await Task.WhenAny(Task.Delay(backoff, _stopping.Token), _watchWakeUp.Task);
            }

            _stopping.Token.ThrowIfCancellationRequested();
        }
    }

    private async Task<bool> TryCatchUpAsync(bool createTopic, TimeSpan pause)
    {
        // Use a short timeout while the cluster is silent: this request may hang on a dead connection when new ones
        // would succeed.
        var timeout = _isClusterUnresponsive ? ReadTimeout : _options.WriteTimeout;
        using var deadline = new Deadline(timeout, _options.Time, _stopping.Token);
        try
        {
            var state = await ClusterDiagnosis.RunWithDiagnosisAsync(
                _client!,
                _options,
                async token =>
                {
                    if (createTopic && await SchemasTopic.FindIdAsync(_client!, _options.Topic, token) is null)
                    {
                        await SchemasTopic.CreateAsync(_client!, _options, token);
                    }

                    return await CatchUpAsync(token);
                },
                deadline.Token);
            if (_isClusterUnresponsive)
            {
                _isClusterUnresponsive = false;
                ReadsAgain(Logger, _options.Topic);
            }

            if (!_startup.IsDone)
            {
                Loaded(Logger, _options.Topic, state.Subjects.Count, state.NextOffset);
                _startup.Succeed();
            }

            return true;
        }
        catch (Exception e) when (IsClusterFailure(e) && !_stopping.IsCancellationRequested)
        {
            if (!_startup.IsDone)
            {
                // Report the reason to all requests, including those that are already waiting.
                var reason = e;
                if (e is OperationCanceledException)
                {
                    reason = new TimeoutException(
                        $"The topic {_options.Topic} could not be read within {_options.WriteTimeout.TotalSeconds} s.",
                        e);
                }

                NotOpen(Logger, _options.Topic, reason.Message, pause);
                _startup.Fail(reason);
            }

            return false;
        }
    }

    /// <summary>
    /// Queues an empty change to trigger a write round, which rewrites the <see cref="TopicReplay.UnsettledKeys"/>
    /// keys. The registry that lost the write race normally does that, but it may have stopped.
    /// </summary>
    private void RequestUnsettledKeyRewrite() => _ = QueueWrite(_ => []);

    /// <param name="Reader">Null while there is no topic.</param>
    /// <param name="Lost">The contents of a deleted topic, until they are written back to the current one.</param>
    private sealed record Source(SchemasTopicFollower? Reader, RegistryState? Lost)
    {
        private static readonly RegistryState EmptyState = new();

        public RegistryState State => Lost ?? Reader?.State ?? EmptyState;
    }

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "The schema registry has failed to use the topic {Topic}, and goes on in {Pause}")]
    private static partial void LoopFailed(ILogger log, Exception error, string topic, TimeSpan pause);

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "The schema registry has read the topic {Topic}: {Subjects} subjects, up to offset {Offset}")]
    private static partial void Loaded(ILogger log, string topic, int subjects, long offset);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The schema registry cannot use the topic {Topic} yet: {Reason} It tries again in {Pause}")]
    private static partial void NotOpen(ILogger log, string topic, string reason, TimeSpan pause);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The topic {Topic} was deleted. The schema registry writes back what it knows, {Subjects} subjects")]
    private static partial void Replaced(ILogger log, string topic, int subjects);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message =
            "The schema registry has written {Records} records back to the topic {Topic}. "
                + "It left out {Conflicts} versions whose number or id means another schema there")]
    private static partial void WrittenBack(ILogger log, string topic, int records, int conflicts);

    [LoggerMessage(Level = LogLevel.Information, Message = "The schema registry reads the topic {Topic} again")]
    private static partial void ReadsAgain(ILogger log, string topic);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The schema registry serves reads from memory until the topic {Topic} can be read again: {Reason}")]
    private static partial void ReadsFromMemory(ILogger log, string topic, string reason);
}
