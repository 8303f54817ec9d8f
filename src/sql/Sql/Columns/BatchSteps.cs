using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>
/// Filters and projections. They process column batches if the relation provides them, and otherwise fall back to
/// row-by-row evaluation (the row path).
/// </summary>
internal static class BatchSteps
{
    /// <summary>
    /// A step with more expressions than this is evaluated row by row, because each vectorized expression needs memory
    /// for its plan and its buffer.
    /// </summary>
    private const int MaxExpressions = 64;

    /// <summary>The rows that satisfy all conditions, which are applied in their order.</summary>
    public static Relation Where(
        this Relation rows, IReadOnlyList<Expression> conditions, FunctionCatalog functions, Run run)
    {
        Compiled[] compiled = [.. conditions.Select(functions.CreateCompiler(rows.Scope).Condition)];
        if (rows.Batches is null || compiled.Length is 0 or > MaxExpressions)
        {
            return compiled.Aggregate(rows, (result, condition) => result.Where(condition, run));
        }

        return MapBatches(rows, conditions, functions, run, (batch, vectors) => Filter(batch, vectors, compiled, run));
    }

    /// <summary>Projects each row to the given columns.</summary>
    /// <param name="values">The compiled expressions.</param>
    public static Relation Select(
        this Relation rows,
        IReadOnlyList<ScopeColumn> columns,
        IReadOnlyList<Expression> expressions,
        Compiled[] values,
        FunctionCatalog functions,
        Run run)
    {
        var mapped = rows.Map(columns, SelectRows);

        // Only the row path measures the size of rows that have many variable-length values.
        var variableLengthCount = values.Count(value => value.Type is { } type && !Sizes.IsFixed(type));
        if (rows.Batches is null || values.Length > MaxExpressions || variableLengthCount > Sizes.FewValues)
        {
            return mapped;
        }

        var batches = MapBatches(rows, expressions, functions, run, SelectBatch);
        return mapped.WithBatches(batches.Batches!, run);

        Batch SelectBatch(Batch batch, VectorFunction[] vectors) =>
            (Batch?)TryProject(batch, vectors) ?? new RowBatch(SelectRows(batch.ReadRows()));

        IAsyncEnumerable<object?[]> SelectRows(IAsyncEnumerable<object?[]> inputRows) =>
            inputRows.Select(row => Parts.EvaluateAll(values, row));
    }

    /// <returns>Null if no row is left.</returns>
    public static Batch? Filter(Batch batch, VectorFunction[] vectors, IReadOnlyList<Compiled> conditions, Run run)
    {
        var appliedCount = 0;
        if (batch is ColumnBatch columns)
        {
            var rentedBefore = columns.Scratch.RentedCount;
            while (appliedCount < vectors.Length && columns.Count > 0)
            {
                var matches = vectors[appliedCount](columns);
                if (matches is not { Layout.Kind: ValueKind.Boolean })
                {
                    break;
                }

                columns.KeepRowsWhere(matches);
                columns.Scratch.Release(rentedBefore);
                appliedCount++;
            }

            if (columns.Count == 0 || appliedCount == vectors.Length)
            {
                columns.RowPrefilter = null;
                return columns.Count == 0 ? null : columns;
            }
        }

        // The remaining conditions take the row path.
        var rows = batch.ReadRows();
        foreach (var condition in conditions.Skip(appliedCount))
        {
            rows = rows.Where(row => Planner.IsSatisfied(condition, row, run.Report));
        }

        return new RowBatch(rows);
    }

    /// <summary>Evaluates several expressions for a batch.</summary>
    /// <returns>Null if the batch must take the row path.</returns>
    public static ColumnVector[]? Evaluate(VectorFunction[] functions, ColumnBatch batch)
    {
        var results = new ColumnVector[functions.Length];
        for (var i = 0; i < results.Length; i++)
        {
            var rentedBefore = batch.Scratch.RentedCount;
            if (functions[i](batch) is not { } result)
            {
                return null;
            }

            results[i] = result;
            batch.Scratch.Release(rentedBefore, result.Codes);
        }

        return results;
    }

    private static Relation MapBatches(
        Relation rows,
        IReadOnlyList<Expression> expressions,
        FunctionCatalog functions,
        Run run,
        Func<Batch, VectorFunction[], Batch?> step)
    {
        // Compile lazily, because parameters have no values yet when a client only describes the statement.
        var compiled = new Lazy<VectorFunction[]>(
            () => [.. expressions.Select(new VectorCompiler(rows.Scope, functions).Compile)]);
        return rows.WithBatches(
            async (keepsPartitions, cancellation) =>
            {
                var vectors = compiled.Value;
                var parts = await rows.Batches!(keepsPartitions, cancellation);
                return [.. parts.Select(part => part.Select(batch => step(batch, vectors)).OfType<Batch>())];
            },
            run);
    }

    private static ColumnBatch? TryProject(Batch batch, VectorFunction[] vectors)
    {
        if (batch is not ColumnBatch input || Evaluate(vectors, input) is not { } results)
        {
            return null;
        }

        // Copy a column that is selected twice, because a later filter compacts the codes of each column in place.
        for (var i = 0; i < results.Length; i++)
        {
            if (Array.IndexOf(results, results[i]) < i)
            {
                var copy = input.Rent();
                results[i].Codes.AsSpan(0, input.Count).CopyTo(copy);
                results[i] = results[i] with { Codes = copy };
            }
        }

        return new ColumnBatch(results, input.Count, input.Scratch);
    }
}
