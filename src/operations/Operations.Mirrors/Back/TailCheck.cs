using Milena.Model;
using Milena.Operations.Mirrors.Migrations;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Reads the source's batches after a <see cref="SourceTail"/>, and verifies that they are a replay of the local log.
/// </summary>
internal sealed class TailCheck(
    SourceTail tail, PartitionLink source, LocalLogReader own, SourceTransactions transactions)
{
    /// <exception cref="MirrorRejectedException">
    /// A transaction is open on the source that the replay cannot continue.
    /// </exception>
    public static void RejectStrays(SourceTail tail, TopicPartition name)
    {
        if (tail.OpenTransactions.FirstOrDefault(open => open.Writer.Slot is null) is { } stray)
        {
            throw CreateDivergenceError(
                tail, name, $"another writer has a transaction open on the source, from offset {stray.FirstOffset}.");
        }

        if (SlotsWithoutOutcome.FindObstacle(tail) is { } obstacle)
        {
            throw CreateDivergenceError(tail, name, obstacle);
        }
    }

    /// <summary>Moves the tail to the source's high watermark.</summary>
    /// <param name="wait">How long to wait for the first batch. If nonzero, only one fetch is made.</param>
    /// <exception cref="MirrorRejectedException">
    /// The source has something that is not our replay. The tail stays before it.
    /// </exception>
    public async Task FollowAsync(TimeSpan wait, CancellationToken cancellation)
    {
        List<StoredBatch> batches;
        do
        {
            batches = await source.FetchAsync(tail.NextOffset, wait, cancellation);
            foreach (var batch in batches)
            {
                await AcceptBatchAsync(batch, cancellation);
            }
        }
        while (batches.Count > 0 && wait == TimeSpan.Zero);

        tail.MarkVerified();
        RejectStrays(tail, source.Name);
    }

    private async Task AcceptBatchAsync(StoredBatch batch, CancellationToken cancellation)
    {
        var header = batch.Header;
        if (header.BaseOffset < tail.NextOffset)
        {
            throw CreateForeignWriterError();
        }

        // Compaction in the source leaves empty batches. An empty data batch that still has a producer id can be
        // verified below; any other empty batch cannot.
        if (header.RecordCount == 0 && (header.IsControl || !header.HasProducerId))
        {
            tail.AddUnverified(header);
            return;
        }

        var isPlainReplay = SourceTail.IsPlainReplay(header);
        if (!header.IsTransactional && !isPlainReplay)
        {
            throw CreateForeignWriterError();
        }

        // A missing local batch is acceptable only below the local end offset, where records may have been removed.
        var next = await own.ReadBatchFromAsync(header.BaseOffset, cancellation);
        if (next is null && header.LastOffset >= own.StableEnd)
        {
            throw CreateForeignWriterError();
        }

        var localBatch = next?.Header.BaseOffset <= header.LastOffset ? next : null;
        if (header.IsControl)
        {
            CheckMarker(batch, localBatch);
            tail.Add(header);
            return;
        }

        // Another cluster that fails back to this source uses the same producers.
        if (localBatch is { } local && !BatchComparison.HaveSameRecords(batch, local))
        {
            throw CreateForeignWriterError();
        }

        if (isPlainReplay)
        {
            tail.Add(header);
            return;
        }

        // A transactional id gets a new producer id when its epochs are exhausted. Batches with the former producer id
        // match no slot, so they are recognized by their offsets and timestamp.
        var slot = await transactions.SlotOfAsync(header.ProducerId, cancellation);
        var isOtherKindHere = localBatch is { Header.IsTransactional: false } or { Header.IsControl: true };
        var isUnknownProducer = slot is null && !HasSameOffsetsAndTimestamp(header, localBatch?.Header);
        if (isOtherKindHere || isUnknownProducer)
        {
            throw CreateForeignWriterError();
        }

        tail.Add(header, slot, localBatch?.Header.ProducerId);
    }

    private static bool HasSameOffsetsAndTimestamp(RecordBatchHeader batch, RecordBatchHeader? localHeader) =>
        (batch.BaseOffset, batch.LastOffset, batch.MaxTimestamp)
        == (localHeader?.BaseOffset, localHeader?.LastOffset, localHeader?.MaxTimestamp);

    private void CheckMarker(StoredBatch marker, StoredBatch? localBatch)
    {
        if (tail.FindOpenTransaction(marker.Header.ProducerId) is not { } open)
        {
            // The marker ends no open transaction, so it only fills an offset. That is valid unless the local log has
            // a record at this offset, or a marker that ends an open transaction.
            if (localBatch is { Header: var header }
                && (!header.IsControl || tail.FindOpenWriter(header.ProducerId) is not null))
            {
                throw CreateDivergenceError(
                    tail,
                    source.Name,
                    $"the source has a transaction marker at offset {marker.Header.BaseOffset} that is not here. Another writer leaves one, "
                    + "and so does a broker of the source that crashes while it ends a replayed transaction.");
            }

            return;
        }

        if (!IsReplayedMarker(marker, localBatch, open))
        {
            throw CreateDivergenceError(
                tail,
                source.Name,
                $"the source has ended the replayed transaction that begins at offset {open.FirstOffset} ({marker.Outcome}), with a marker at "
                + $"offset {marker.Header.BaseOffset} that is not here. It does so after the transaction's timeout. "
                + "Readers of committed records find that transaction here alone.");
        }
    }

    private static bool IsReplayedMarker(StoredBatch marker, StoredBatch? localBatch, SourceTail.OpenTransaction open)
    {
        if (localBatch is not { } batch)
        {
            return marker.Outcome == ControlRecordType.Commit || open.OwnProducer is null;
        }

        var matchesProducer = open.OwnProducer is null || open.OwnProducer == batch.Header.ProducerId;
        return batch.Outcome == marker.Outcome && matchesProducer;
    }

    private MirrorRejectedException CreateForeignWriterError() => CreateDivergenceError(
        tail,
        source.Name,
        $"the source has extra records from offset {tail.NextOffset}. "
        + "Either a failover left them behind, or another writer has written them since the cutover. "
        + "They do not come here.");

    private static MirrorRejectedException CreateDivergenceError(SourceTail tail, TopicPartition name, string reason) =>
        new($"{name}: {reason} Both clusters agree below offset {tail.VerifiedOffset}; from there on, only this one has all that was written here. "
            + TopicSetAside.Advice);
}
