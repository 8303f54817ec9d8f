using System.Threading.Channels;
using Milena.Platform;
using Milena.Sql.Analysis;
using Milena.Sql.Columns;
using Milena.Sql.Execution;

namespace Milena.Sql.PullQueries;

/// <summary>
/// Divides rows into parts that can be read concurrently. Concatenating the parts gives the rows in their original
/// order.
/// </summary>
/// <param name="keepsPartitions">
/// Whether a partition must not be split across parts. A caller that interleaves the parts needs this to preserve the
/// order within each partition.
/// </param>
/// <param name="cancellation">Ends the reading of all parts.</param>
internal delegate Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> Split(
    bool keepsPartitions, CancellationToken cancellation);

/// <summary>
/// Reads the parts of a relation concurrently. If one part fails, the others are cancelled. All readers have finished
/// by the time the operation completes.
/// </summary>
internal static class Parts
{
    /// <summary>The capacity of the channel between the readers and the consumer, in slots.</summary>
    private const int MaxRowsAhead = 256;

    /// <summary>
    /// The bytes that one channel slot stands for. A larger row is followed by null entries in proportion to its size,
    /// so that the channel's capacity limits buffered bytes as well as rows.
    /// </summary>
    private const int SlotBytes = 4 << 10;

    /// <summary>Merges the rows of all parts in arrival order. Rows of one partition keep their order.</summary>
    public static async IAsyncEnumerable<object?[]> GatherAsync(Split split, Run run)
    {
        using var stopSource = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        var parts = await split(keepsPartitions: true, stopSource.Token);
        if (parts is [var onlyPart])
        {
            await foreach (var row in onlyPart)
            {
                yield return row;
            }

            yield break;
        }

        var rows = Channel.CreateBounded<object?[]?>(new BoundedChannelOptions(MaxRowsAhead) { SingleReader = true });
        var reading = FillChannelAsync(parts, rows.Writer, run, stopSource);
        try
        {
            await foreach (var row in rows.Reader.ReadAllAsync(CancellationToken.None))
            {
                if (row is not null)
                {
                    yield return row;
                }
            }

            await reading;
        }
        finally
        {
            await stopSource.CancelAsync();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Computes a result for each part.</summary>
    /// <returns>At least one result, in the order of the parts.</returns>
    public static Task<T[]> ReduceAsync<T>(Relation rows, Func<IAsyncEnumerable<object?[]>, Task<T>> reduce, Run run) =>
        ReducePartsAsync(cancellation => rows.SplitAsync(keepsPartitions: false, cancellation), reduce, run);

    /// <summary>Computes a result for each part of some batches.</summary>
    /// <returns>At least one result, in the order of the parts.</returns>
    public static Task<T[]> ReduceAsync<T>(
        BatchSplit batches, Func<IAsyncEnumerable<Batch>, Task<T>> reduce, Run run) =>
        ReducePartsAsync(cancellation => batches(keepsPartitions: false, cancellation), reduce, run);

    /// <summary>Reads all rows into memory.</summary>
    public static async Task<List<object?[]>> LoadAllRowsAsync(Relation rows, Run.Holding reservation, Run run)
    {
        var lists = await ReduceAsync(rows, LoadPartAsync, run);
        return lists is [var only] ? only : [.. lists.SelectMany(list => list)];

        async Task<List<object?[]>> LoadPartAsync(IAsyncEnumerable<object?[]> part)
        {
            var partRows = new List<object?[]>();
            await foreach (var row in part)
            {
                reservation.Add(row);
                partRows.Add(row);
            }

            return partRows;
        }
    }

    /// <summary>Evaluates expressions for a row.</summary>
    /// <param name="into">Null for a new array.</param>
    public static object?[] EvaluateAll(Compiled[] values, object?[] row, object?[]? into = null)
    {
        into ??= new object?[values.Length];
        var bytes = 0L;
        for (var i = 0; i < values.Length; i++)
        {
            var value = Planner.EvaluateOrNull(values[i], row);
            into[i] = values.Length > Sizes.FewValues ? Sizes.CountAgainstLimit(value, ref bytes) : value;
        }

        return into;
    }

    private static async Task<T[]> ReducePartsAsync<TItem, T>(
        Func<CancellationToken, Task<IReadOnlyList<IAsyncEnumerable<TItem>>>> split,
        Func<IAsyncEnumerable<TItem>, Task<T>> reduce,
        Run run)
    {
        using var stopSource = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        var parts = await split(stopSource.Token);
        if (parts.Count > 1)
        {
            return await ReadInParallelAsync(parts, reduce, stopSource);
        }

        var onlyPart = parts.Count == 0 ? AsyncEnumerable.Empty<TItem>() : parts[0];
        return [await reduce(onlyPart)];
    }

    private static async Task FillChannelAsync(
        IReadOnlyList<IAsyncEnumerable<object?[]>> parts,
        ChannelWriter<object?[]?> rows,
        Run run,
        CancellationTokenSource stopSource)
    {
        try
        {
            await ReadInParallelAsync(parts, CopyPartAsync, stopSource);
        }
        finally
        {
            rows.Complete();
        }

        async Task<bool> CopyPartAsync(IAsyncEnumerable<object?[]> part)
        {
            await foreach (var row in part)
            {
                var slots = Sizes.Of(row) / SlotBytes;
                if (slots == 0)
                {
                    await rows.WriteAsync(row, stopSource.Token);
                    continue;
                }

                run.Memory.Add(slots * SlotBytes);
                await rows.WriteAsync(row, stopSource.Token);
                for (var slot = 0; slot < Math.Min(slots, MaxRowsAhead); slot++)
                {
                    await rows.WriteAsync(null, stopSource.Token);
                }

                run.Memory.Add(-slots * SlotBytes);
            }

            return true;
        }
    }

    /// <remarks>
    /// Throws the error of the part that failed. The other parts end as cancelled, so they do not mask that error.
    /// </remarks>
    private static Task<T[]> ReadInParallelAsync<TItem, T>(
        IReadOnlyList<IAsyncEnumerable<TItem>> parts,
        Func<IAsyncEnumerable<TItem>, Task<T>> read,
        CancellationTokenSource stopSource) =>
        Task.WhenAll(parts.Select(part => ServiceThreads.Inherited.Run(async () =>
        {
            try
            {
                return await read(part);
            }
            catch
            {
                await stopSource.CancelAsync();
                throw;
            }
        })));
}
