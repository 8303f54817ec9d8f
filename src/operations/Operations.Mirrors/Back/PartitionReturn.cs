using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>Runs the failback of one partition, and keeps its progress between passes.</summary>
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
    /// Limits the data loss checks to once per pass, because the replay may advance past the pass's offset snapshot.
    /// </summary>
    private FailbackPass? _lastCheckedPass;

    /// <summary>Where the last records of both logs were last found equal, and under which local leader.</summary>
    private (long EndOffset, int LeaderEpoch)? _lastComparison;

    public TopicPartition Name => name;

    /// <summary>The first offset that is not known to be on the source.</summary>
    public long NextOffset => _tail?.NextOffset ?? Math.Max(switchOffset, checkpoint);

    /// <summary>The offset up to which both logs are known to match, with no transaction open.</summary>
    public long VerifiedOffset => _tail?.VerifiedOffset ?? NextOffset;

    /// <summary>Whether the last pass had no time left for this partition's records.</summary>
    public bool HasMissedTurn { get; private set; }

    /// <summary>Determines how much of the local log the source already has. Writes nothing.</summary>
    /// <param name="finalEnd">The local end offset, if final. The source may have new records after it.</param>
    /// <exception cref="MirrorRejectedException">The records cannot get the same offsets in the source.</exception>
    public async Task CheckAsync(FailbackPass pass, int connectionSet, long? finalEnd, CancellationToken cancellation)
    {
        var start = pass.Source.GetStartOffset(name);
        var end = pass.Source.GetEndOffset(name);
        if (pass != _lastCheckedPass)
        {
            var ownEnd = pass.Local.GetEndOffset(name);
            if (ownEnd < NextOffset)
            {
                throw new MirrorRejectedException(
                    $"{name}: it ends at offset {ownEnd} here, and has lost records that the source has, up to {NextOffset}. "
                    + TopicSetAside.Advice);
            }

            if (end < NextOffset)
            {
                // The source has lost records, which can be replayed again.
                _tail = null;
                checkpoint = 0;
            }
        }

        _lastCheckedPass = pass;
        if (end < switchOffset)
        {
            throw new MirrorRejectedException(
                $"{name}: the source ends at offset {end}, and the cutover was at {switchOffset}. It has lost records, or has yet to abort a "
                + "transaction that the cutover has aborted here.");
        }

        if (start > NextOffset && NextOffset != finalEnd)
        {
            throw new MirrorRejectedException(
                $"{name}: the source has got records from offset {NextOffset} on and deleted them, so it is unknown whether they were ours. "
                + TopicSetAside.Advice);
        }

        _tail ??= await CreateTailAsync(pass, connectionSet, cancellation);
        await CompareLastRecordsAsync(pass, connectionSet, cancellation);
        try
        {
            if (end > NextOffset && VerifiedOffset != finalEnd)
            {
                pace.OnOtherSupervisor();
                await OpenLinks(pass, connectionSet).Check.FollowAsync(TimeSpan.Zero, cancellation);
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
        FailbackPass pass, int connectionSet, FailbackBlockers obstacles, CancellationToken cancellation)
    {
        var end = pass.Local.GetEndOffset(name);
        HasMissedTurn = NextOffset < end && !pass.TryTakeTurn() && !_tail!.HasOpenTransaction;
        if (NextOffset >= end || HasMissedTurn)
        {
            return;
        }

        var (check, source, own, transactions) = OpenLinks(pass, connectionSet);
        var start = pass.Local.GetStartOffset(name);
        if (NextOffset < start)
        {
            // The owner has purged these records. A batch in which the log starts is still whole.
            var first = await own.ReadBatchFromAsync(start, cancellation);
            await source.SkipOffsetsAsync(NextOffset, Math.Min(start, first?.Header.BaseOffset ?? start), cancellation);
            await check.FollowAsync(TimeSpan.Zero, cancellation);
        }

        await new PartitionReplay(_tail!, check, source, own, transactions, pace, obstacles.CompactionGapError)
            .RunAsync(end, cancellation);
        await CompareLastRecordsAsync(pass, connectionSet, cancellation);
    }

    public Task<(long Missing, int LargestBytes)> SurveyAsync(
        FailbackPass pass, int connectionSet, CancellationToken cancellation) =>
        pass.OpenLocalLog(name, connectionSet).SurveyAsync(NextOffset, pass.Local.GetEndOffset(name), cancellation);

    /// <summary>Finds the offset from which the source's log must go, so that the replay can continue it.</summary>
    /// <param name="sourceEnd">The source's end offset, at which no transaction is open.</param>
    /// <exception cref="MirrorRejectedException">The logs differ before the cutover.</exception>
    public async Task<long> FindCommonEndAsync(
        FailbackPass pass, int connectionSet, long sourceEnd, CancellationToken cancellation)
    {
        var comparison = CreateComparison(pass, connectionSet);
        var from = checkpoint;
        if (checkpoint <= switchOffset || !await IsCommonAsync(checkpoint))
        {
            from = await comparison.FindMissingAbortAsync(switchOffset, sourceEnd, isForced, cancellation)
                ?? switchOffset;
            if (!await IsCommonAsync(from))
            {
                throw new MirrorRejectedException(
                    $"{name}: one of the clusters has lost records from before the cutover at offset {switchOffset}.");
            }
        }

        if (from < switchOffset || from < pass.Source.GetStartOffset(name))
        {
            return from;
        }

        _tail = new SourceTail(from);
        try
        {
            await OpenLinks(pass, connectionSet).Check.FollowAsync(TimeSpan.Zero, cancellation);
            return _tail.VerifiedOffset;
        }
        catch (MirrorRejectedException)
        {
            // The tail has stopped before the first batch that differs.
            return _tail.VerifiedOffset;
        }

        async Task<bool> IsCommonAsync(long end) =>
            end <= Math.Min(sourceEnd, pass.Local.GetEndOffset(name))
            && await comparison.HaveSameLastRecordsAsync(end, cancellation);
    }

    /// <summary>
    /// Notices records that one cluster has lost and replaced, and a batch that the source took for a duplicate of
    /// another cluster's.
    /// </summary>
    private async Task CompareLastRecordsAsync(FailbackPass pass, int connectionSet, CancellationToken cancellation)
    {
        var position = (NextOffset, pass.Local.GetLeaderEpoch(name));
        if (position == _lastComparison)
        {
            return;
        }

        if (!await CreateComparison(pass, connectionSet).HaveSameLastRecordsAsync(NextOffset, cancellation))
        {
            throw new MirrorRejectedException(
                $"{name}: the clusters have different records just below offset {NextOffset}. One has lost records, "
                + $"or another cluster fails back to the source too. {TopicSetAside.Advice}");
        }

        _lastComparison = position;
    }

    private LogComparison CreateComparison(FailbackPass pass, int connectionSet) =>
        new(pass.Source.CreateLink(name, connectionSet), pass.Local.CreateLink(name, connectionSet), pass);

    private async Task<SourceTail> CreateTailAsync(FailbackPass pass, int connectionSet, CancellationToken cancellation)
    {
        var tail = new SourceTail(NextOffset);
        var source = pass.Source.CreateLink(name, connectionSet);
        var start = pass.Source.GetStartOffset(name);
        if (NextOffset == switchOffset)
        {
            var missingAbort = await CreateComparison(pass, connectionSet)
                .FindMissingAbortAsync(switchOffset, pass.Source.GetEndOffset(name), isForced, cancellation);
            if (missingAbort is not null)
            {
                throw new MirrorRejectedException(
                    $"{name}: the cutover has aborted a transaction at offset {missingAbort}, "
                    + $"and the source has something else there. {TopicSetAside.Advice}");
            }
        }

        if (NextOffset > start && await source.FindBatchAtAsync(NextOffset - 1, cancellation) is { } last)
        {
            tail.BeginAfter(last.Header);
        }

        return tail;
    }

    private (TailCheck Check, PartitionLink Source, LocalLogReader Own, SourceTransactions Transactions) OpenLinks(
        FailbackPass pass, int connectionSet)
    {
        var source = pass.Source.CreateLink(name, connectionSet);
        var own = pass.OpenLocalLog(name, connectionSet);
        var transactions = new SourceTransactions(pass.Source.Admin, source, pass.HasEpochs);
        return (new TailCheck(_tail!, source, own, transactions), source, own, transactions);
    }
}
