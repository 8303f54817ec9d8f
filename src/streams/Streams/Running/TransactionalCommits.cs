using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Commits the output, state changes and offsets of all tasks of a thread in one transaction. A failure ends the
/// thread, which restarts from the last committed offsets and state.
/// </summary>
/// <remarks>
/// The group accepts the offsets, and so the transaction, only from its members. So an instance that has lost its tasks
/// can commit nothing. A transaction is always open while tasks may write; an empty one costs nothing.
/// </remarks>
internal sealed class TransactionalCommits(
    ApplicationSetup setup,
    Consumer<ArraySegment<byte>, ArraySegment<byte>> consumer,
    Producer producer,
    ProducerOutput output,
    ProcessedRecords processed,
    MembershipCheck membership,
    TransactionTimeouts timeouts)
    : Commits(setup, output, processed)
{
    private readonly ApplicationSetup _setup = setup;
    private readonly StreamsOptions _options = setup.Options;
    private readonly ProducerOutput _output = output;
    private Transaction? _transaction;

    /// <summary>
    /// Whether an error ends only the transaction: it timed out, or the thread's tasks or transactional id have a new
    /// owner.
    /// </summary>
    public static bool IsTransient(Exception error)
    {
        var cause = error;
        while (cause.InnerException is ClientException inner)
        {
            cause = inner;
        }

        if (cause is not ClientException clientError)
        {
            return false;
        }

        var isTransactionError = clientError.Code is ErrorCode.TransactionAbortable
            or ErrorCode.ProducerFenced
            or ErrorCode.InvalidProducerEpoch
            or ErrorCode.InvalidProducerIdMapping
            or ErrorCode.InvalidTxnState
            or ErrorCode.UnknownProducerId
            or ErrorCode.OutOfOrderSequenceNumber;
        var isMembershipError = clientError.Code is ErrorCode.IllegalGeneration
            or ErrorCode.UnknownMemberId
            or ErrorCode.RebalanceInProgress
            or ErrorCode.StaleMemberEpoch
            or ErrorCode.FencedMemberEpoch;
        return clientError.IsRetriable || isTransactionError || isMembershipError;
    }

    public override async Task BeginAsync(CancellationToken cancellation) =>
        _transaction = await producer.BeginTransactionAsync(cancellation);

    public override async Task DropAsync(CancellationToken cancellation)
    {
        await _transaction!.DisposeAsync();
        _output.Clear();
        await BeginAsync(cancellation);
    }

    /// <remarks>
    /// Always commits all tasks, even if only some are ending, because the transaction holds the output of all of them.
    /// </remarks>
    protected override async Task CommitNowAsync(
        IReadOnlyCollection<RunningTask> all, IReadOnlyCollection<RunningTask>? ending)
    {
        // Finish all service calls first. A running call holds the offset back, although later records are already
        // processed. Committing that offset together with their output would let them be processed twice.
        var openTasks = all.Where(running => running.HasStartedProcessing).ToList();
        var haveCallsFinished = await TryFinishCallsAsync(openTasks, timeouts.Current);
        timeouts.UncommittedWork = TimeSinceCommit;
        if (!haveCallsFinished)
        {
            throw new ClientException(ErrorCode.RequestTimedOut,
                $"A service has not responded within the {timeouts.Current} that a transaction may take.");
        }

        await WriteAsync(openTasks);
        // Flush before sending the offsets. Once the group has accepted them, another instance may get the tasks, and
        // it restores only what is written by then.
        await producer.FlushAsync(CancellationToken.None);
        var positions = all.SelectMany(running => running.GetUncommittedOffsets()).ToDictionary();
        var cuts = openTasks.Select(running => running.Cuts).OfType<TaskCuts>().SingleOrDefault();
        var hasNewCut = cuts?.TryNameCut() == true;
        if (_options.Tables is not null)
        {
            await MissedTombstones.CheckAsync(_setup, openTasks, positions);
        }

        if (positions.Count == 0 && !_output.HasWritten && !hasNewCut)
        {
            timeouts.UncommittedWork = TimeSpan.Zero;
            ResumePurging();
            return;
        }

        if (positions.Count == 0)
        {
            // Output of scheduled actions also needs the group's membership check, so send one unchanged offset.
            positions = all.SelectMany(running => running.GetOffsets()).Take(1).ToDictionary();
        }

        var sentAt = Moment.Now(_options.Time);
        if (positions.Count == 0)
        {
            await membership.EnsureMembershipAsync();
        }

        var sent = cuts?.AddTo(positions, openTasks.SelectMany(running => running.GetOffsets())) ?? positions;
        await _transaction!.AddPositionsAsync(consumer, sent, CancellationToken.None);
        await _transaction.CommitAsync(CancellationToken.None);
        timeouts.UncommittedWork = TimeSpan.Zero;
        if (positions.Count > 0)
        {
            membership.Confirm(sentAt);
        }

        await BeginAsync(CancellationToken.None);
        _output.Clear();
        OnCommitted(all, positions);
    }

    /// <summary>
    /// Writes updates and stores. Their order is irrelevant, as nothing is visible before the commit.
    /// </summary>
    protected override async Task WriteAsync(List<RunningTask> tasks)
    {
        tasks.ForEach(running => running.Task.EmitHeldUpdates());
        await _output.WaitForCapacityAsync();
        tasks.ForEach(running => running.Task.WriteStores());
        await _output.WaitForCapacityAsync();
    }
}
