using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>Writes our batches to the source for one turn, each at the offset that it has here.</summary>
/// <remarks>
/// Every request is one that another supervisor at the same offset would send too, and that the source carries out
/// once. After any surprise, the source's log says how far the replay is.
/// </remarks>
/// <param name="gapsError">Why offsets that compaction has removed must not be filled; null if they may.</param>
internal sealed class PartitionReplay(
    SourceTail tail,
    TailCheck check,
    PartitionLink source,
    LocalLogReader own,
    SourceTransactions transactions,
    Pace pace,
    string? gapsError)
{
    /// <summary>Brokers recognize a repetition of a producer's last five batches.</summary>
    private const int MaxInFlight = 5;

    private static readonly TimeSpan MarkerWait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BusyPause = TimeSpan.FromMilliseconds(10);

    /// <summary>The writers of slots without an open transaction, as long as nobody else has moved the tail.</summary>
    private readonly Dictionary<Slot, Writer> _idle = [];

    /// <summary>The producer whose batch the source has just taken, so that it knows its sequence.</summary>
    private long? _lastWriter;

    /// <summary>Writes up to an offset, or until the turn is over.</summary>
    /// <exception cref="MirrorRejectedException">Equal offsets cannot be kept.</exception>
    /// <exception cref="ClientException">A cluster refuses or does not respond. A later turn may go on.</exception>
    public async Task RunAsync(long end, CancellationToken cancellation)
    {
        await AdvanceTailAsync(TimeSpan.Zero, 0, cancellation);
        while (tail.Next < end && await pace.MayProceedAsync(tail.HasOpenTransaction, cancellation)
            && await own.ReadBatchFromAsync(tail.Next, cancellation) is { } batch)
        {
            var isGap = batch.Header.BaseOffset > tail.Next;
            if ((isGap || batch.Header.IsTransactional) && !transactions.HasEpochs && !pace.IsAlone)
            {
                // Without epochs, the source cannot tell a late request of another supervisor from one about the slot's
                // next transaction.
                return;
            }

            try
            {
                var commits = batch.Header.IsControl ? batch.Outcome == ControlRecordType.Commit : !batch.IsAborted;
                if (isGap)
                {
                    await FillGapAsync(cancellation);
                }
                else if (batch.Header.IsControl)
                {
                    await WriteMarkerAsync(tail.WriterFor(batch.Header.ProducerId, commits), commits, cancellation);
                }
                else
                {
                    await WriteBatchesAsync(batch.Header, commits, end, cancellation);
                }
            }
            catch (ClientException e)
            {
                _lastWriter = null;
                var isBusy = e.Code == ErrorCode.ConcurrentTransactions;
                if (isBusy)
                {
                    await Task.Delay(BusyPause, pace.Time, cancellation);
                }

                var hasAdvanced = await AdvanceTailAsync(TimeSpan.Zero, 0, cancellation);
                if (!hasAdvanced && !isBusy)
                {
                    throw;
                }
            }
        }
    }

    /// <param name="expected">How many offsets our last request adds.</param>
    /// <returns>Whether the tail has moved.</returns>
    private async Task<bool> AdvanceTailAsync(TimeSpan wait, int expected, CancellationToken cancellation)
    {
        var before = tail.Next;
        await check.FollowAsync(wait, cancellation);
        if (tail.Next != before + expected)
        {
            _idle.Clear();
            pace.OnOtherSupervisor();
        }

        return tail.Next != before;
    }

    /// <returns>Null if another supervisor has gone on meanwhile.</returns>
    private async Task<Writer?> AcquireFreeWriterAsync(bool commits, CancellationToken cancellation)
    {
        var slot = tail.FreeSlot(commits);
        if (_idle.Remove(slot, out var writer))
        {
            return writer;
        }

        writer = await transactions.FindAsync(slot, cancellation);
        return await AdvanceTailAsync(TimeSpan.Zero, 0, cancellation) ? null : writer;
    }

    private Task FillGapAsync(CancellationToken cancellation)
    {
        if (gapsError is not null)
        {
            throw new MirrorRejectedException(gapsError);
        }

        return WriteMarkerAsync(null, commits: false, cancellation);
    }

    /// <summary>Makes the source write a marker.</summary>
    /// <param name="open">
    /// The writer of the transaction that it ends; null for a marker that only takes an offset.
    /// </param>
    private async Task WriteMarkerAsync(Writer? open, bool commits, CancellationToken cancellation)
    {
        if ((open ?? await AcquireFreeWriterAsync(commits, cancellation)) is not { } writer)
        {
            return;
        }

        if (open is null)
        {
            await transactions.AddAsync(writer, cancellation);
        }

        var offset = tail.Next;
        var next = await transactions.EndAsync(writer, commits, cancellation);
        await AdvanceTailAsync(MarkerWait, 1, cancellation);
        _lastWriter = null;
        if (tail.Next == offset + 1)
        {
            _idle[writer.Slot!.Value] = next;
        }
    }

    /// <summary>Writes the next batch, and with it those that follow from the same producer.</summary>
    private async Task WriteBatchesAsync(
        RecordBatchHeader first, bool commits, long end, CancellationToken cancellation)
    {
        if (first.BaseOffset != tail.Next)
        {
            throw new MirrorRejectedException(
                $"{source.Name}: the source's log ends at offset {tail.Next}, in the middle of a batch of ours.");
        }

        if (first.IsTransactional && source.IsConditionalOnly)
        {
            throw new MirrorRejectedException(
                $"{source.Name}: offset {first.BaseOffset} is in a transaction. Set {KeyIndexes.ConditionalOnlySetting}=false at the source.");
        }

        var known = first.IsTransactional ? tail.WriterFor(first.ProducerId, commits) : tail.PlainWriter;
        if ((known ?? await AcquireFreeWriterAsync(commits, cancellation)) is not { } writer)
        {
            return;
        }

        if (known is null && !transactions.HasEpochs)
        {
            await transactions.AddAsync(writer, cancellation);
        }

        // A source that does not know the producer takes any sequence, and so a second batch in place of a first that
        // has failed.
        List<(RecordBatchHeader Header, byte[] Bytes)> batches = [];
        var offset = first.BaseOffset;
        var maxBatches = _lastWriter == writer.Id ? MaxInFlight : 1;
        foreach (var (header, bytes, _) in own.GetBufferedBatches().Take(maxBatches))
        {
            var isNextDataBatch = header.BaseOffset == offset && offset < end && !header.IsControl;
            var isOtherTransaction = first.IsTransactional && header.ProducerId != first.ProducerId;
            if (!isNextDataBatch || header.IsTransactional != first.IsTransactional || isOtherTransaction)
            {
                break;
            }

            var sequence = RecordBatchHeader.AddSequence(writer.Sequence, (int)(offset - first.BaseOffset));
            batches.Add(
                (header with { ProducerId = writer.Id, ProducerEpoch = writer.Epoch, BaseSequence = sequence },
                    bytes.ToArray()));
            offset = header.NextOffset;
        }

        var transactionalId = writer.Slot is { } slot ? transactions.IdOf(slot) : null;
        var responses = await source.ProduceAsync(
            batches.Select(RewriteHeader), transactionalId, transactions.HasEpochs, cancellation);
        await ((Task)Task.WhenAll(responses)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var ((header, bytes), response) in batches.Zip(responses))
        {
            var assignedOffset = await response;
            if (assignedOffset != header.BaseOffset)
            {
                throw new ClientException(
                    ErrorCode.OffsetOutOfRange,
                    $"The source has put the batch of offset {header.BaseOffset} at {assignedOffset}.");
            }

            tail.Add(header, writer.Slot, first.ProducerId);
            pace.RecordSentBytes(bytes.Length);
        }

        _lastWriter = writer.Id;
    }

    private static byte[] RewriteHeader((RecordBatchHeader Header, byte[] Bytes) batch)
    {
        (batch.Header with { LeaderEpoch = RecordBatchHeader.None }).Write(batch.Bytes);
        RecordBatchHeader.SetCrc(batch.Bytes);
        return batch.Bytes;
    }
}
