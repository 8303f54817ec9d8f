using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Commits results, changes of stores and positions of all tasks of a thread in one transaction. What fails ends the thread, which begins anew at the last commit, with the state of that time.</summary>
/// <remarks>
/// The group takes the positions, and with them the transaction, from its members alone: what an instance writes that has lost its tasks is never committed. A transaction is always open while tasks
/// may write. One without content costs nothing.
/// </remarks>
internal sealed class TransactionalCommits(
    ApplicationSetup setup, Consumer<byte[], byte[]> consumer, Producer producer, ProducerOutput output, ProcessedRecords processed, MembershipCheck membership)
    : Commits(setup, output, processed)
{
    /// <summary>How often to look whether calls of services have ended: some wait for the clock before another try.</summary>
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(5);

    private readonly StreamsOptions _options = setup.Options;
    private readonly ProducerOutput _output = output;
    private Transaction? _open;

    /// <summary>Whether an error ends a transaction and nothing else: it took too long, or the thread's tasks or its transactional id have moved on.</summary>
    public static bool IsPassing(Exception error)
    {
        var cause = error;
        while (cause.InnerException is ClientException inner)
        {
            cause = inner;
        }

        return cause is ClientException { IsRetriable: true } or ClientException
        {
            Code: ErrorCode.TransactionAbortable or ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch or ErrorCode.InvalidProducerIdMapping or ErrorCode.InvalidTxnState
                or ErrorCode.UnknownProducerId or ErrorCode.OutOfOrderSequenceNumber or ErrorCode.IllegalGeneration or ErrorCode.UnknownMemberId or ErrorCode.RebalanceInProgress
                or ErrorCode.StaleMemberEpoch or ErrorCode.FencedMemberEpoch,
        };
    }

    public override async Task BeginAsync(CancellationToken cancellation) => _open = await producer.BeginTransactionAsync(cancellation);

    public override async Task DropAsync(CancellationToken cancellation)
    {
        await _open!.DisposeAsync();
        _output.Clear();
        await BeginAsync(cancellation);
    }

    /// <remarks>Also for a few tasks alone all are committed: the transaction holds what each of them has written.</remarks>
    protected override async Task CommitNowAsync(IReadOnlyCollection<RunningTask> all, IReadOnlyCollection<RunningTask>? ending)
    {
        await EndCallsAsync(all);
        await WriteAsync([.. all.Where(running => running.IsAnnounced)]);
        // From the group's consent on, another instance may have the tasks, and fetches their state as far as it is written.
        await producer.FlushAsync(CancellationToken.None);
        var positions = all.SelectMany(running => running.Uncommitted()).ToDictionary();
        if (positions.Count == 0 && !_output.HasWritten)
        {
            return;
        }

        if (positions.Count == 0)
        {
            // What scheduled actions have written also needs the group's consent, which it gives with any position.
            positions = all.SelectMany(running => running.Task.Positions).Take(1).ToDictionary();
        }

        var sent = Moment.Now(_options.Time);
        if (positions.Count == 0)
        {
            await membership.EnsureAsync();
        }

        await _open!.AddPositionsAsync(consumer, positions, CancellationToken.None);
        await _open.CommitAsync(CancellationToken.None);
        if (positions.Count > 0)
        {
            membership.Confirm(sent);
        }

        await BeginAsync(CancellationToken.None);
        _output.Clear();
        Committed(all, positions);
    }

    /// <summary>In any order: nothing of it is seen before the commit.</summary>
    protected override async Task WriteAsync(List<RunningTask> tasks)
    {
        tasks.ForEach(running => running.Task.Tell());
        await _output.RoomAsync();
        tasks.ForEach(running => running.Task.WriteStores());
        await _output.RoomAsync();
    }

    /// <summary>Waits for services. Records behind one whose call runs are processed already, and would be processed again if the position of that one were committed with their results.</summary>
    private async Task EndCallsAsync(IReadOnlyCollection<RunningTask> tasks)
    {
        for (var since = _options.Time.GetTimestamp(); tasks.Any(running => running.Task.Context.Calls.HoldAny); await Task.Delay(Look, _options.Time))
        {
            foreach (var running in tasks.Where(running => running.IsAnnounced))
            {
                running.Task.GoOnWithCalls();
                running.Task.Punctuate();
                await MakeRoomAsync(running);
            }

            if (_options.Time.GetElapsedTime(since) > _options.Producer.TransactionTimeout)
            {
                throw new ClientException(ErrorCode.RequestTimedOut, $"A service has not answered within the {_options.Producer.TransactionTimeout} that a transaction may take.");
            }
        }
    }
}
