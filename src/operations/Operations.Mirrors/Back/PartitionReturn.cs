using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>Runs the failback of one partition, and keeps its progress between copy passes (rounds).</summary>
/// <param name="switchOffset">Where the partition ended at the cutover.</param>
/// <param name="checkpoint">
/// An offset up to which a supervisor has found both logs to agree, with no transaction open.
/// </param>
/// <param name="isForced">Whether the cutover has aborted the transactions that were open.</param>
internal sealed class PartitionReturn(
    TopicPartition name, long switchOffset, long checkpoint, Pace pace, bool isForced = false)
{
    private SourceTail? _tail;

    /// <summary>
    /// Limits the data loss checks to once per round, because the replay may advance past the round's offset snapshot.
    /// </summary>
    private FailbackRound? _lastCheckedRound;

    public TopicPartition Name => name;

    /// <summary>The first offset that is not known to be on the source.</summary>
    public long NextOffset => _tail?.NextOffset ?? Math.Max(switchOffset, checkpoint);

    /// <summary>The offset up to which both logs are known to match, with no transaction open.</summary>
    public long VerifiedOffset => _tail?.VerifiedOffset ?? NextOffset;

    /// <summary>Determines how much of the local log the source already has. Writes nothing.</summary>
    /// <param name="finalEnd">The local end offset, if final. The source may have new records after it.</param>
    /// <exception cref="MirrorRejectedException">The records cannot get the same offsets in the source.</exception>
    public async Task CheckAsync(FailbackRound round, int lane, long? finalEnd, CancellationToken cancellation)
    {
        var start = round.Source.GetStartOffset(name);
        var end = round.Source.GetEndOffset(name);
        if (round != _lastCheckedRound)
        {
            var ownEnd = round.Local.GetEndOffset(name);
            if (ownEnd < NextOffset)
            {
                throw new MirrorRejectedException(
                    $"{name}: it ends at offset {ownEnd} here, and has lost records that the source has, up to {NextOffset}.");
            }

            if (end < NextOffset)
            {
                // The source has lost records, which can be replayed again.
                _tail = null;
                checkpoint = 0;
            }
        }

        _lastCheckedRound = round;
        if (end < switchOffset)
        {
            throw new MirrorRejectedException(
                $"{name}: the source ends at offset {end}, and the cutover was at {switchOffset}. It has lost records, or has yet to abort a "
                + "transaction that the cutover has aborted here.");
        }

        if (start > NextOffset && NextOffset != finalEnd)
        {
            throw new MirrorRejectedException(
                $"{name}: the source has got records from offset {NextOffset} on and deleted them, so it is unknown whether they were ours.");
        }

        _tail ??= await CreateTailAsync(round, lane, cancellation);
        try
        {
            if (end > NextOffset && VerifiedOffset != finalEnd)
            {
                pace.OnOtherSupervisor();
                await OpenLinks(round, lane).Check.FollowAsync(TimeSpan.Zero, cancellation);
            }
        }
        catch (MirrorRejectedException) when (VerifiedOffset == finalEnd)
        {
            // Applications moved back to the source early. That is harmless: their records follow all local records.
        }

        TailCheck.RejectStrays(_tail, name);
    }

    /// <summary>Replays pending records to the source for one time slice.</summary>
    public async Task ReplayAsync(
        FailbackRound round, int lane, FailbackBlockers obstacles, CancellationToken cancellation)
    {
        var end = round.Local.GetEndOffset(name);
        if (NextOffset >= end || (round.IsExpired && !_tail!.HasOpenTransaction))
        {
            return;
        }

        var (check, source, own, transactions) = OpenLinks(round, lane);
        pace.BeginTurn();
        await new PartitionReplay(_tail!, check, source, own, transactions, pace, obstacles.CompactionGapError)
            .RunAsync(end, cancellation);
    }

    public Task<(long Missing, int LargestBytes)> SurveyAsync(
        FailbackRound round, int lane, CancellationToken cancellation) =>
        OpenLocalLog(round, lane).SurveyAsync(NextOffset, round.Local.GetEndOffset(name), cancellation);

    private async Task<SourceTail> CreateTailAsync(FailbackRound round, int lane, CancellationToken cancellation)
    {
        var tail = new SourceTail(NextOffset);
        var source = round.Source.CreateLink(name, lane);
        var start = round.Source.GetStartOffset(name);
        if (NextOffset == switchOffset)
        {
            var first = Math.Max(start, round.Local.GetStartOffset(name));
            await TailCheck.CompareEndsAsync(
                source, round.Local.CreateLink(name, lane), first, NextOffset, isForced, cancellation);
        }

        if (NextOffset > start && await source.FindBatchAtAsync(NextOffset - 1, cancellation) is { } last)
        {
            tail.BeginAfter(last.Header);
        }

        return tail;
    }

    private LocalLogReader OpenLocalLog(FailbackRound round, int lane) =>
        new(round.Local.CreateLink(name, lane), round.Local.GetStartOffset(name), round.Local.GetEndOffset(name));

    private (TailCheck Check, PartitionLink Source, LocalLogReader Own, SourceTransactions Transactions) OpenLinks(
        FailbackRound round, int lane)
    {
        var source = round.Source.CreateLink(name, lane);
        var own = OpenLocalLog(round, lane);
        var transactions = new SourceTransactions(round.Source.Admin, source, round.HasEpochs);
        return (new TailCheck(_tail!, source, own, transactions), source, own, transactions);
    }
}
