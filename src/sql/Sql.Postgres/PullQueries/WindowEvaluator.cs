using Milena.Sql.Analysis;
using Milena.Sql.Dialects;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>
/// Evaluates window functions. All rows are loaded into memory and sorted once for each distinct combination of
/// PARTITION BY and ORDER BY.
/// </summary>
internal static class WindowEvaluator
{
    /// <exception cref="SqlException">A call is invalid.</exception>
    public static WindowColumns Compile(
        IReadOnlyList<Call> calls, Scope scope, PgContext context, FunctionCatalog functions, Run run)
    {
        var compiler = functions.CreateCompiler(scope);
        var inputColumnCount = scope.Columns.Count;
        var windowFunctions = calls.Select(call => WindowFunctions.Compile(call, scope, context, functions, run))
            .ToList();

        // Calls whose windows differ only in their frames share one sort.
        var orders = Enumerable.Range(0, calls.Count)
            .GroupBy(index => scope.GetWindowText(calls[index].Over!))
            .Select(callIndexes => new Order(
                calls[callIndexes.First()].Over!,
                compiler,
                functions.Dialect,
                [.. callIndexes.Select(index => (inputColumnCount + index, windowFunctions[index]))]))
            .ToList();
        return new WindowColumns(windowFunctions.ConvertAll(function => function.Type), ReadAsync);

        async IAsyncEnumerable<object?[]> ReadAsync(Relation rows)
        {
            using var memory = run.OpenReservation();
            var emptyResults = new object?[calls.Count];
            var widenedRows = rows.Map(read => read.Select(row => (object?[])[.. row, .. emptyResults]));
            var allRows = await Parts.LoadAllRowsAsync(widenedRows, memory, run);
            foreach (var order in orders)
            {
                allRows = order.SortAndEvaluate(allRows, memory, run);
            }

            foreach (var row in allRows)
            {
                yield return row;
            }
        }
    }

    /// <summary>
    /// Evaluates the window functions that have the same PARTITION BY and ORDER BY, using a single sort.
    /// </summary>
    private sealed class Order
    {
        private readonly Compiled[] _keys;
        private readonly RowOrder _partitionOrder;
        private readonly RowOrder _fullOrder;
        private readonly (int Column, WindowFunction Function)[] _functions;

        public Order(
            Over over,
            IExpressionCompiler compiler,
            IDialect dialect,
            (int Column, WindowFunction Function)[] functions)
        {
            List<Ordering> orderings =
            [
                .. over.PartitionBy.Select(value => new Ordering(value, IsDescending: false, NullsFirst: false)),
                .. over.OrderBy,
            ];
            var sorts = orderings.Select(
                (ordering, index) =>
                    new SortColumn(index, ordering.IsDescending, ordering.NullsFirst == true)).ToList();
            var values = orderings.Select(ordering => compiler.Compile(ordering.Value));
            _keys = [.. values.Select(value => ValueKeys.ConvertToSortKey(value, dialect))];
            _functions = functions;
            _partitionOrder = new RowOrder(sorts.Take(over.PartitionBy.Count), PgOrder.Compare);
            _fullOrder = new RowOrder(sorts, PgOrder.Compare);
            Array.ForEach(_keys, key => RowSorter.CheckIsSortable(key.Type ?? SqlType.String, dialect));
        }

        /// <summary>Sorts the rows and writes each function's result into its column.</summary>
        /// <returns>The sorted rows.</returns>
        public List<object?[]> SortAndEvaluate(List<object?[]> rows, Run.Holding resultMemory, Run run)
        {
            using var keyMemory = run.OpenReservation();
            var keys = rows.ConvertAll(row =>
            {
                var key = Parts.EvaluateAll(_keys, row);
                keyMemory.Grow(Sizes.Of(key) + Sizes.Entry);
                return key;
            });
            var order = Enumerable.Range(0, rows.Count).OrderBy(index => keys[index], _fullOrder).ToArray();
            List<object?[]> sorted = [.. order.Select(index => rows[index])];
            var start = 0;
            while (start < order.Length)
            {
                // Find the end of the partition, and note where each peer group begins.
                List<int> groupStarts = [0];
                var end = start + 1;
                while (end < order.Length && _partitionOrder.Compare(keys[order[start]], keys[order[end]]) == 0)
                {
                    if (_fullOrder.Compare(keys[order[end - 1]], keys[order[end]]) != 0)
                    {
                        groupStarts.Add(end - start);
                    }

                    end++;
                }

                var partition = new WindowPartition(sorted[start..end], [.. groupStarts, end - start]);
                EvaluatePartition(partition, resultMemory, run);
                start = end;
            }

            return sorted;
        }

        private void EvaluatePartition(WindowPartition partition, Run.Holding resultMemory, Run run)
        {
            foreach (var (column, function) in _functions)
            {
                using var stateMemory = run.OpenReservation();
                using var argumentMemory = run.OpenReservation();
                var valueAt = function.Begin(partition, stateMemory, argumentMemory);
                object? previous = null;
                for (var index = 0; index < partition.Count; index++)
                {
                    run.Cancellation.ThrowIfCancellationRequested();
                    var value = valueAt(index);
                    partition.Rows[index][column] = value;

                    // Rows with the same frame share one result object, which is counted once.
                    resultMemory.Grow(ReferenceEquals(value, previous) ? 0 : Sizes.Of(value));
                    previous = value;
                }
            }
        }
    }
}

/// <summary>
/// The sorted rows of one window partition. Rows with equal ORDER BY values are called peers and form a peer group.
/// </summary>
/// <param name="groupStarts">The index of each peer group's first row, followed by the row count.</param>
internal sealed class WindowPartition(List<object?[]> rows, int[] groupStarts)
{
    public List<object?[]> Rows => rows;

    public int Count => rows.Count;

    public int GetPeerGroup(int index)
    {
        var found = Array.BinarySearch(groupStarts, index);
        return found >= 0 ? found : ~found - 1;
    }

    /// <summary>
    /// Returns the index of a peer group's first row. A group number out of range yields 0 or the row count.
    /// </summary>
    public int GetGroupStart(Int128 group) => groupStarts[(int)Int128.Clamp(group, 0, groupStarts.Length - 1)];
}
