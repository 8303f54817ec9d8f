using System.Text;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Writes the records of a source to their topics exactly once: each transaction holds records together with their
/// source offsets.
/// </summary>
/// <remarks>
/// On startup, the task takes over its transactional ID. That aborts any transaction that an earlier instance left
/// open, and the source resumes from the last committed offsets. Any failure ends the task: even if a commit's response
/// was lost, the restarted task can read which offsets were committed.
/// </remarks>
internal sealed class ExactlyOnceRunner : SourceRunner
{
    /// <summary>
    /// Ends an interval's transaction early at this many records, because all of them are held in memory until the
    /// commit.
    /// </summary>
    private const int MaxRecords = 100_000;

    private readonly ExactlyOnce _settings;
    private readonly SourceTransactions? _boundaryRequests;
    private readonly string _offsetTopic;
    private readonly Dictionary<string, SourceRecord> _lastRecordByPartition = [];
    private List<SourceRecord> _uncommittedRecords = [];
    private List<SourceRecord> _recordsToAcknowledge = [];
    private (IReadOnlyDictionary<string, object?> Partition, string Text)? _lastPartition;
    private Transaction? _transaction;
    private Task _offsetCopy = Task.CompletedTask;
    private long _intervalStart;

    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public ExactlyOnceRunner(TaskSetup setup, SourceConnector connector)
        : base(setup, connector, options => ConfigureForTransactions(setup, options))
    {
        _settings = ExactlyOnce.Of(Settings, setup.Parts.WorkerSettings);
        _offsetTopic = ConnectorOffsets.GetOffsetTopic(setup.Parts, Settings);
        _boundaryRequests = _settings.Boundary == TransactionBoundary.Connector ? new SourceTransactions() : null;
    }

    public override ISourceTransactions? Transactions => _boundaryRequests;

    protected override async Task WorkAsync(Action started, CancellationToken stopping)
    {
        await Setup.Parts.Fence!.WaitAsync(Setup, stopping);
        _transaction = await Producer.BeginTransactionAsync(stopping);
        await Setup.Parts.Fence.CheckAsync(Setup, stopping);
        await StartPluginAsync(stopping);
        started();
        _intervalStart = Setup.Parts.Time.GetTimestamp();
        try
        {
            await RunPollLoopAsync(stopping);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            StartShutdownTimer();
            await RunShutdownStepAsync("commit its last records", EndOpenTransactionAsync);
            await RunShutdownStepAsync("tell its plug-in what has arrived", ReportArrivedAsync);
            await RunShutdownStepAsync("copy its offsets to the workers' topic", () => _offsetCopy);
        }
    }

    protected override IReadOnlyList<SourceRecord> TakeArrived()
    {
        var arrived = _recordsToAcknowledge;
        if (arrived.Count > 0)
        {
            _recordsToAcknowledge = [];
        }

        return arrived;
    }

    protected override Task FlushRecordsAsync(CancellationToken cancellation) => CommitTransactionAsync();

    /// <remarks>
    /// Each batch has a transaction of its own, so that none times out. After a crash the source repeats the refresh,
    /// which finds only the keys that are left.
    /// </remarks>
    protected override async Task DeleteKeysAsync(
        string topic, IReadOnlyCollection<PlacedKey> keys, CancellationToken cancellation)
    {
        foreach (var batch in keys.Chunk(MaxRecords))
        {
            _transaction ??= await Producer.BeginTransactionAsync(cancellation);
            await base.DeleteKeysAsync(topic, batch, cancellation);
            await _transaction.CommitAsync(cancellation);
            _transaction = null;
        }
    }

    /// <summary>Transactions need an idempotent producer, whatever a connector's settings say.</summary>
    private static ProducerOptions ConfigureForTransactions(TaskSetup setup, ProducerOptions options)
    {
        var exactlyOnce = ExactlyOnce.Of(setup.AllSettings, setup.Parts.WorkerSettings);
        var offsetTopic = ConnectorOffsets.GetOffsetTopic(setup.Parts, setup.AllSettings);
        var partitioner = options.Partitioner;

        // A transaction that must last for the interval must not time out earlier.
        var timeout = options.TransactionTimeout;
        if (exactlyOnce.Boundary == TransactionBoundary.Interval && timeout <= exactlyOnce.Interval)
        {
            timeout += exactlyOnce.Interval;
        }

        return options with
        {
            TransactionalId = setup.Parts.Fence!.GetTransactionalId(setup.Connector, setup.Index),
            Idempotent = true,
            Acks = -1,
            MaxInFlight = Math.Min(options.MaxInFlight, new ProducerOptions().MaxInFlight),
            TransactionTimeout = timeout,
            Partitioner = (topic, key, hasKey, partitions) =>
            {
                // Compaction keeps the newest offset only if all records of a key are in one partition.
                var choosePartition = topic == offsetTopic ? Partitioners.Murmur2Random : partitioner;
                return choosePartition(topic, key, hasKey, partitions);
            },
        };
    }

    private async Task RunPollLoopAsync(CancellationToken stopping)
    {
        while (true)
        {
            if (Gate.IsClosed)
            {
                await PauseAsync(stopping);
            }

            stopping.ThrowIfCancellationRequested();
            await ReportArrivedAsync();
            var hasOpenInterval = _settings.Boundary == TransactionBoundary.Interval && _uncommittedRecords.Count > 0;
            var records = hasOpenInterval ? await PollUntilDueAsync(stopping) : await PollAsync(stopping);
            using var watch = WatchBatch(records.Count);
            foreach (var record in records)
            {
                // Send all polled records, even if the task is stopped meanwhile: not every source can deliver them
                // again.
                await SendRecordAsync(record);
                await ApplyBoundaryAsync(_boundaryRequests?.Take(record) ?? SourceTransactions.End.None);
            }

            var afterBatch = _settings.Boundary switch
            {
                TransactionBoundary.Poll => SourceTransactions.End.Commit,
                TransactionBoundary.Interval when IsCommitDue() => SourceTransactions.End.Commit,
                TransactionBoundary.Interval => SourceTransactions.End.None,
                _ => _boundaryRequests!.Take(),
            };
            await ApplyBoundaryAsync(afterBatch);
        }
    }

    /// <summary>Waits without an open transaction until the task is resumed.</summary>
    private async Task PauseAsync(CancellationToken stopping)
    {
        // End the transaction before pausing. Otherwise it would block consumers until it timed out.
        await EndOpenTransactionAsync();

        // If the plug-in defines the boundaries, some records may still be uncommitted. The plug-in will not return
        // them again, so abort the transaction now and resend them after the pause.
        var recordsToResend = _uncommittedRecords;
        if (recordsToResend.Count > 0)
        {
            if (_transaction is not null)
            {
                await _transaction.AbortAsync(Abandoned);
                _transaction = null;
            }

            _uncommittedRecords = [];
            Memory.Shrink(Memory.Bytes);
            _lastRecordByPartition.Clear();
        }

        await WaitWhilePausedAsync(stopping);
        foreach (var record in recordsToResend)
        {
            await SendRecordAsync(record);
        }
    }

    private TimeSpan GetRemainingInterval() => _settings.Interval - Setup.Parts.Time.GetElapsedTime(_intervalStart);

    private bool IsCommitDue() =>
        _uncommittedRecords.Count >= MaxRecords || Memory.IsBufferFull || GetRemainingInterval() <= TimeSpan.Zero;

    /// <summary>
    /// Polls the plug-in, and commits meanwhile when the interval ends, so that an idle source does not hold back its
    /// last records.
    /// </summary>
    private async Task<IReadOnlyList<SourceRecord>> PollUntilDueAsync(CancellationToken stopping)
    {
        using var polling = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var poll = PollAsync(polling.Token);
        try
        {
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            var remaining = TimeSpan.FromTicks(Math.Max(0, GetRemainingInterval().Ticks));
            var intervalEnd = Task.Delay(remaining, Setup.Parts.Time, waiting.Token);
            var firstCompleted = await Task.WhenAny(poll, intervalEnd);
            if (firstCompleted == intervalEnd && !stopping.IsCancellationRequested)
            {
                await CommitTransactionAsync();
            }

            await waiting.CancelAsync();
        }
        catch
        {
            // Wait for the poll, because the plug-in must not be called again before it has returned.
            StartShutdownTimer();
            await polling.CancelAsync();
            await ((Task)poll).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        return await poll;
    }

    private async ValueTask SendRecordAsync(SourceRecord record)
    {
        if (await PrepareAsync(record, Abandoned) is { } outgoing)
        {
            if (outgoing.Topic == _offsetTopic)
            {
                throw new ConnectException(
                    $"A source that delivers exactly once cannot write to {_offsetTopic}, where its offsets are: it would wait for itself.");
            }

            Memory.Overdraw(RecordMemory.Of(outgoing.Key, outgoing.Value));
            _transaction ??= await Producer.BeginTransactionAsync(Abandoned);
            try
            {
                await Producer.PostAsync(
                    outgoing.Topic, outgoing.Key, outgoing.Value, outgoing.Headers, outgoing.Partition,
                    outgoing.Timestamp, Abandoned);
                ConnectMetrics.CountWritten(Setup);
            }
            catch (ClientException e)
                when (Errors.IsTolerant && e.Code is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge)
            {
                // The record was never sent, so the transaction can continue without it.
                Errors.ReportSkippedRecord(
                    new RecordFailure(ErrorStage.Produce, JavaNames.Of(e), e), () => Describe(record));
            }
        }

        _lastRecordByPartition[GetPartitionKey(record.SourcePartition)] = record;
        _uncommittedRecords.Add(record);
    }

    private async Task ApplyBoundaryAsync(SourceTransactions.End end)
    {
        if (end == SourceTransactions.End.Abort && _transaction is { } transaction)
        {
            _transaction = null;
            await transaction.AbortAsync(Abandoned);
        }

        if (end != SourceTransactions.End.None)
        {
            // Commit the offsets after an abort too: the source continues after the records that it has aborted.
            await CommitTransactionAsync();
        }
    }

    /// <summary>
    /// Ends the transaction before a pause or a stop. If the plug-in defines the boundaries, records that it has not
    /// committed are aborted and delivered again.
    /// </summary>
    private Task EndOpenTransactionAsync() =>
        _boundaryRequests is null ? CommitTransactionAsync() : ApplyBoundaryAsync(_boundaryRequests.Take());

    private async Task CommitTransactionAsync()
    {
        var startedAt = Setup.Parts.Time.GetTimestamp();
        if (_lastRecordByPartition.Count == 0)
        {
            _intervalStart = startedAt;
            return;
        }

        try
        {
            using var watch = WatchWrite();
            _transaction ??= await Producer.BeginTransactionAsync(Abandoned);
            var offsets = _lastRecordByPartition.Values.Select(
                record => KeyValuePair.Create(
                    record.SourcePartition, (IReadOnlyDictionary<string, object?>?)record.SourceOffset)).ToList();
            var offsetRecords = await Offsets.RecordsOfAsync(Setup.Connector, offsets, Abandoned);
            foreach (var (key, value) in offsetRecords.Records)
            {
                await Producer.PostAsync(
                    offsetRecords.Topic, Encoding.UTF8.GetBytes(key), value, cancellation: Abandoned);
            }

            await _transaction.CommitAsync(Abandoned);
            // Copy the offsets to the workers' shared offsets topic in the background. Wait for the previous copy
            // first, so that an older offset cannot overwrite a newer one.
            await _offsetCopy;
            _offsetCopy = Offsets.CopyAsync(Setup.Connector, offsets, Abandoned);
        }
        catch
        {
            ConnectMetrics.RecordCommitFailed(Setup);
            throw;
        }

        // Start the interval after the commit, so that a slow commit does not shorten the next transaction.
        _intervalStart = Setup.Parts.Time.GetTimestamp();
        ReportCommit(Setup.Parts.Time.GetElapsedTime(startedAt));
        _transaction = null;
        _lastRecordByPartition.Clear();
        _recordsToAcknowledge.AddRange(_uncommittedRecords);
        _uncommittedRecords = [];
        Memory.Shrink(Memory.Bytes);
    }

    /// <summary>
    /// Caches the last result, because most sources use the same object for all records of a partition.
    /// </summary>
    private string GetPartitionKey(IReadOnlyDictionary<string, object?> partition)
    {
        if (_lastPartition is not { } last || !ReferenceEquals(last.Partition, partition))
        {
            last = (partition, SourceMap.ToCanonicalText(partition));
            _lastPartition = last;
        }

        return last.Text;
    }
}
