using Milena.Sql.Columns;

namespace Milena.Sql.PullQueries;

/// <summary>Reads a stream as batches of columns.</summary>
internal sealed partial class SourceRows
{
    /// <summary>A reader's buffers for columns may take this share of the budget. A query that needs more reads rows.</summary>
    private const int BudgetShare = 64;

    /// <summary>Formats with a registry are not among these: what their records mean, and whether they may be decrypted, can change.</summary>
    private bool HasBatches =>
        _run.Topics.Logs is not null && _source is { IsTable: false, Window: null } && (_source.Decoder is not null || ChunkDecoder.Reads(_source));

    private async Task<IReadOnlyList<IAsyncEnumerable<Batch>>> SplitBatchesAsync(bool keepsPartitions, CancellationToken cancellation)
    {
        if (await LookUpAsync(cancellation) is { } found)
        {
            return RowBatch.Of([found]);
        }

        var pruning = Prune();
        var range = RangeOf(pruning);
        var logs = _run.Topics.Logs!;
        var slots = NeededSlots();
        int[] needed = [.. slots.Where(slot => slot >= 0).Distinct()];
        var bufferBytes = (long)ChunkDecoder.BytesPerValue * ColumnBatch.MaxCount * (needed.Length + 1);
        if ((_source.Decoder is not null && needed.Length > 0) || pruning.MayDrop || bufferBytes > _run.Topics.Memory.MaxBytes / BudgetShare)
        {
            return RowBatch.Of(await ScanAsync(keepsPartitions, cancellation));
        }

        var plan = await logs.PlanAsync(_source, range, keepsPartitions, cancellation);
        var scan = new ChunkScan(_source, needed, plan, logs, _functions.Dialect, _run);
        return [.. plan.Parts.Select(part => ReadBatchesAsync(scan.ReadAsync(part, cancellation), slots, pruning, range.Summaries))];
    }

    /// <summary>For each column of a row, the column of a <see cref="Chunk"/> that has its values; -1 if the query does not need it.</summary>
    private int[] NeededSlots()
    {
        // Both have the keys, the values, and then the record's time, partition and offset. WINDOW and WITHIN use ROWTIME without naming it.
        var slots = Rows.Scope.Columns
            .Select((column, index) => _isNamed(column.Name) || (index == _rowTime && !_functions.Dialect.Rules.HasRecordColumns) ? index : -1)
            .ToArray();
        slots[_rowTime] = _time is null || slots[_rowTime] < 0 ? slots[_rowTime] : ChunkDecoder.TimeSlotOf(_source);
        return slots;
    }

    private async IAsyncEnumerable<Batch> ReadBatchesAsync(IAsyncEnumerable<Chunk> chunks, int[] slots, ScanPruner pruning, BlockSummaries? summaries)
    {
        using var scratch = new Scratch(_run.Memory);
        var learner = summaries?.Learn();
        await foreach (var chunk in chunks)
        {
            learner?.See(chunk, slots);
            var from = 0;
            foreach (var (row, records) in chunk.Irregular.Append(new IrregularRecords(chunk.Count, [])))
            {
                if (row > from)
                {
                    scratch.Reset();
                    var columns = Array.ConvertAll(slots, slot => slot < 0 ? null : chunk.Columns[slot]!.Unpack(from, row - from, scratch));
                    yield return new ColumnBatch(columns, row - from, scratch) { Admits = pruning.HasConditions ? pruning.Admits : null };
                }

                if (records.Count > 0)
                {
                    yield return new RowBatch(ReadAsync(records.ToAsyncEnumerable(), pruning, learner));
                }

                from = row;
            }
        }
    }
}
