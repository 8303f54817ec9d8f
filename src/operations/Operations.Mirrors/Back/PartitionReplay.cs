using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Writes local batches to the source at the same offsets, for one time slice (see <see cref="Pace"/>).
/// </summary>
/// <remarks>
/// Requests are deterministic and idempotent: a concurrent supervisor at the same offset sends the same request, and
/// the source applies it once. After an unexpected result, the replay reads the source's log to find its position.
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
    /// <summary>Brokers detect duplicates only among a producer's last five batches.</summary>
    private const int MaxInFlight = 5;

    private static readonly TimeSpan MarkerWait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BusyPause = TimeSpan.FromMilliseconds(10);

    /// <summary>Cached producers without an open transaction. Cleared when anyone else writes to the source.</summary>
    private readonly Dictionary<Slot, Writer> _idleWriters = [];

    /// <summary>The producer of the last accepted batch. The source is sure to know this producer's sequence.</summary>
    private long? _lastProducerId;

    /// <summary>Writes up to an offset, or until the turn is over.</summary>
    /// <exception cref="MirrorRejectedException">The records cannot get the same offsets in the source.</exception>
    /// <exception cref="ClientException">A request failed or timed out. A later turn may succeed.</exception>
    public async Task RunAsync(long end, CancellationToken cancellation)
    {
        await AdvanceTailAsync(TimeSpan.Zero, expectedOffsets: 0, cancellation);
        pace.BeginTurn();
        while (tail.NextOffset < end && await pace.MayProceedAsync(tail.HasOpenTransaction, cancellation)
            && await own.ReadBatchFromAsync(tail.NextOffset, cancellation) is { } batch)
        {
            var isGap = batch.Header.BaseOffset > tail.NextOffset;
            if ((isGap || batch.Header.IsTransactional) && !transactions.HasEpochs && !pace.IsOnlySupervisor)
            {
                // Without per-transaction epochs, the source could apply another supervisor's delayed request to the
                // next transaction with the same transactional id. Wait until the other supervisor has stopped.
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
                    await WriteMarkerAsync(
                        tail.FindWriterToContinue(batch.Header.ProducerId, commits), commits, cancellation);
                }
                else
                {
                    await WriteBatchesAsync(batch.Header, commits, end, cancellation);
                }
            }
            catch (ClientException e)
            {
                _lastProducerId = null;
                var isBusy = e.Code == ErrorCode.ConcurrentTransactions;
                if (isBusy)
                {
                    await Task.Delay(BusyPause, pace.Time, cancellation);
                }

                var hasAdvanced = await AdvanceTailAsync(TimeSpan.Zero, expectedOffsets: 0, cancellation);
                if (!hasAdvanced && !isBusy)
                {
                    throw;
                }
            }
        }
    }

    /// <param name="expectedOffsets">How many offsets our last request adds.</param>
    /// <returns>Whether the tail has moved.</returns>
    private async Task<bool> AdvanceTailAsync(TimeSpan wait, int expectedOffsets, CancellationToken cancellation)
    {
        var before = tail.NextOffset;
        await check.FollowAsync(wait, cancellation);
        if (tail.NextOffset != before + expectedOffsets)
        {
            _idleWriters.Clear();
            pace.OnOtherSupervisor();
        }

        return tail.NextOffset != before;
    }

    /// <returns>Null if another supervisor has written to the source in the meantime.</returns>
    private async Task<Writer?> AcquireFreeWriterAsync(bool commits, CancellationToken cancellation)
    {
        var slot = tail.FindFreeSlot(commits);
        if (_idleWriters.Remove(slot, out var writer))
        {
            return writer;
        }

        writer = await transactions.FindAsync(slot, cancellation);
        return await AdvanceTailAsync(TimeSpan.Zero, expectedOffsets: 0, cancellation) ? null : writer;
    }

    private Task FillGapAsync(CancellationToken cancellation)
    {
        if (gapsError is not null)
        {
            throw new MirrorRejectedException(gapsError);
        }

        // Fill the compacted offset with the abort marker of an empty transaction.
        return WriteMarkerAsync(openWriter: null, commits: false, cancellation);
    }

    /// <summary>Makes the source write a marker.</summary>
    /// <param name="openWriter">
    /// The producer whose transaction the marker ends; null to end an empty transaction that only occupies an offset.
    /// </param>
    private async Task WriteMarkerAsync(Writer? openWriter, bool commits, CancellationToken cancellation)
    {
        if ((openWriter ?? await AcquireFreeWriterAsync(commits, cancellation)) is not { } writer)
        {
            return;
        }

        if (openWriter is null)
        {
            await transactions.AddAsync(writer, cancellation);
        }

        var offset = tail.NextOffset;
        var next = await transactions.EndAsync(writer, commits, cancellation);
        await AdvanceTailAsync(MarkerWait, expectedOffsets: 1, cancellation);
        _lastProducerId = null;
        if (tail.NextOffset == offset + 1)
        {
            _idleWriters[writer.Slot!.Value] = next;
        }
    }

    /// <summary>Writes the next batch, and with it those that follow from the same producer.</summary>
    private async Task WriteBatchesAsync(
        RecordBatchHeader first, bool commits, long end, CancellationToken cancellation)
    {
        if (first.BaseOffset != tail.NextOffset)
        {
            throw new MirrorRejectedException(
                $"{source.Name}: the source's log ends at offset {tail.NextOffset}, in the middle of a batch of ours.");
        }

        if (first.IsTransactional && source.IsConditionalOnly)
        {
            throw new MirrorRejectedException(
                $"{source.Name}: offset {first.BaseOffset} is in a transaction. Set {KeyIndexes.ConditionalOnlySetting}=false at the source.");
        }

        var existingWriter = first.IsTransactional
            ? tail.FindWriterToContinue(first.ProducerId, commits)
            : tail.PlainWriter;
        if ((existingWriter ?? await AcquireFreeWriterAsync(commits, cancellation)) is not { } writer)
        {
            return;
        }

        if (existingWriter is null && !transactions.HasEpochs)
        {
            await transactions.AddAsync(writer, cancellation);
        }

        // The source accepts any sequence from an unknown producer. If the first pipelined batch failed, the second
        // would take its offset. So send a single batch until the source knows the producer.
        List<(RecordBatchHeader Header, OutgoingBatch Batch)> batches = [];
        var offset = first.BaseOffset;
        var maxBatches = _lastProducerId == writer.Id ? MaxInFlight : 1;
        foreach (var (header, bytes, _) in own.GetBufferedBatches().Take(maxBatches))
        {
            var isNextDataBatch = header.BaseOffset == offset && offset < end && !header.IsControl;
            var isOtherTransaction = first.IsTransactional && header.ProducerId != first.ProducerId;
            if (!isNextDataBatch || header.IsTransactional != first.IsTransactional || isOtherTransaction)
            {
                break;
            }

            var sequence = RecordBatchHeader.AddSequence(writer.Sequence, (int)(offset - first.BaseOffset));
            var replayed = header with
            {
                ProducerId = writer.Id,
                ProducerEpoch = writer.Epoch,
                BaseSequence = sequence,
            };
            batches.Add((replayed, new OutgoingBatch(bytes.ToArray(), FailbackReplay.GetOriginalCrc(header))));
            offset = header.NextOffset;
        }

        var transactionalId = writer.Slot is { } slot ? transactions.IdOf(slot) : null;
        var responses = await source.ProduceAsync(
            batches.Select(RewriteHeader), transactionalId, transactions.HasEpochs, cancellation);
        await ((Task)Task.WhenAll(responses)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var ((header, batch), response) in batches.Zip(responses))
        {
            var assignedOffset = await response;
            if (assignedOffset != header.BaseOffset)
            {
                throw new ClientException(
                    ErrorCode.OffsetOutOfRange,
                    $"The source has put the batch of offset {header.BaseOffset} at {assignedOffset}.");
            }

            tail.Add(header, writer.Slot, first.ProducerId);
            pace.RecordSentBytes(batch.Bytes.Length);
        }

        _lastProducerId = writer.Id;
    }

    private static OutgoingBatch RewriteHeader((RecordBatchHeader Header, OutgoingBatch Batch) replay)
    {
        replay.Header.Write(replay.Batch.Bytes);
        RecordBatchHeader.SetCrc(replay.Batch.Bytes);
        return replay.Batch;
    }
}
