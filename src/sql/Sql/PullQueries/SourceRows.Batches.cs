using Milena.Sql.Columns;

namespace Milena.Sql.PullQueries;

/// <summary>Reads a stream as batches of columns.</summary>
internal sealed partial class SourceRows
{
    /// <summary>
    /// A reader's column buffers may use at most 1/64 of the memory budget. A query that needs more reads row by row.
    /// </summary>
    private const int BufferBudgetDivisor = 64;

    /// <summary>
    /// Whether the source can be read as batches. Formats that use a schema registry cannot, because the interpretation
    /// of their records, and the permission to decrypt them, can change over time.
    /// </summary>
    private bool SupportsBatches
    {
        get
        {
            if (_run.Topics.Logs is null || _source.IsTable || _source.Window is not null)
            {
                return false;
            }

            return _source.Decoder is not null || ChunkDecoder.CanDecode(_source);
        }
    }

    private async Task<IReadOnlyList<IAsyncEnumerable<Batch>>> SplitBatchesAsync(
        bool keepsPartitions, CancellationToken cancellation)
    {
        if (await LookUpAsync(cancellation) is { } found)
        {
            return RowBatch.Of([found]);
        }

        var pruner = CreatePruner();
        var range = GetRecordRange(pruner);
        var logs = _run.Topics.Logs!;
        var slots = MapColumnsToSlots();
        int[] neededSlots = [.. slots.Where(slot => slot >= 0).Distinct()];
        var bufferBytes = (long)ChunkDecoder.BytesPerValue * ColumnBatch.MaxCount * (neededSlots.Length + 1);
        var needsRowDecoder = _source.Decoder is not null && neededSlots.Length > 0;
        if (needsRowDecoder || pruner.CanDropRecords || bufferBytes > _run.Topics.Memory.MaxBytes / BufferBudgetDivisor)
        {
            return RowBatch.Of(await ScanAsync(keepsPartitions, cancellation));
        }

        var plan = await logs.PlanAsync(_source, range, keepsPartitions, cancellation);
        var scan = new ChunkScan(_source, neededSlots, plan, logs, _functions.Dialect, _run);
        return
        [
            .. plan.Parts.Select(
                part => ReadBatchesAsync(scan.ReadAsync(part, cancellation), slots, pruner, range.Summaries)),
        ];
    }

    /// <summary>
    /// For each column of a row, the column of a <see cref="Chunk"/> that has its values; -1 if the query does not need
    /// it.
    /// </summary>
    private int[] MapColumnsToSlots()
    {
        // Rows and chunks both have the keys, the values, and then the record's time, partition and offset.
        var columns = Rows.Scope.Columns;
        var slots = new int[columns.Count];
        for (var index = 0; index < slots.Length; index++)
        {
            // WINDOW and WITHIN use ROWTIME without naming it.
            var isImplicitlyUsed = index == _rowTimeIndex && !_functions.Dialect.Rules.HasRecordColumns;
            var isNeeded = _isColumnUsed(columns[index].Name) || isImplicitlyUsed;
            slots[index] = isNeeded ? index : -1;
        }

        if (_timeColumn is not null && slots[_rowTimeIndex] >= 0)
        {
            slots[_rowTimeIndex] = ChunkDecoder.FindTimeSlot(_source);
        }

        return slots;
    }

    private async IAsyncEnumerable<Batch> ReadBatchesAsync(
        IAsyncEnumerable<Chunk> chunks, int[] slots, ScanPruner pruner, BlockSummaries? summaries)
    {
        using var scratch = new Scratch(_run.Memory);
        var learner = summaries?.CreateLearner();
        await foreach (var chunk in chunks)
        {
            learner?.ObserveChunk(chunk, slots);
            var from = 0;
            // Irregular records are those not stored as columns. They are emitted as row batches between the runs of
            // columnar rows. The empty entry appended at the end flushes the last run.
            foreach (var (row, records) in chunk.Irregular.Append(new IrregularRecords(chunk.Count, [])))
            {
                if (row > from)
                {
                    scratch.Reset();
                    var columns = Array.ConvertAll(
                        slots, slot => slot < 0 ? null : chunk.Columns[slot]!.Unpack(from, row - from, scratch));
                    yield return new ColumnBatch(columns, row - from, scratch)
                    {
                        RowPrefilter = pruner.HasConditions ? pruner.Admits : null,
                    };
                }

                if (records.Count > 0)
                {
                    yield return new RowBatch(ReadWithFormatsAsync(records.ToAsyncEnumerable(), pruner, learner));
                }

                from = row;
            }
        }
    }
}
