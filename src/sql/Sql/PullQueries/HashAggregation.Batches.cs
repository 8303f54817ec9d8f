using Milena.Sql.Columns;
using Milena.Sql.Parsing;
using Groups = System.Collections.Generic.Dictionary<object?[], Milena.Sql.PullQueries.Accumulator[]>;

namespace Milena.Sql.PullQueries;

/// <summary>Vectorized aggregation, for inputs that can be read as column batches.</summary>
internal sealed partial class HashAggregation
{
    /// <summary>Each key and argument needs a vector buffer. Above this count, aggregation runs row by row.</summary>
    private const int MaxVectors = 64;

    /// <summary>The vectorized keys and calls. The value is null if the aggregation has to work row by row.</summary>
    private readonly Lazy<(VectorFunction[] Keys, BatchCall[] Calls)?> _vectors;

    private static Reduction? FindReduction(Call call)
    {
        if (call.Arguments.Count > 1 || call.OrderBy.Count > 0)
        {
            return null;
        }

        return call.Name switch
        {
            "COUNT" or "SUM" or "AVG" or "MIN" or "MAX" when call.IsDistinct =>
                call.Arguments is [not Star] ? Reduction.Distinct : null,
            "COUNT" => Reduction.Count,
            "SUM" or "AVG" => Reduction.Sum,
            "MIN" => Reduction.Min,
            "MAX" => Reduction.Max,
            _ => null,
        };
    }

    private (VectorFunction[] Keys, BatchCall[] Calls)? CompileVectors(
        IReadOnlyList<Expression> groups, IReadOnlyList<Call> calls)
    {
        if (_input.Batches is null || _window is not null || _groupingSets is not null)
        {
            return null;
        }

        if (groups.Count + calls.Count > MaxVectors || calls.Any(call => FindReduction(call) is null))
        {
            return null;
        }

        var compiler = new VectorCompiler(_input.Scope, _functions);
        var keys = groups.Select(compiler.Compile).ToArray();
        var batchCalls = calls.Select(call => new BatchCall(FindReduction(call)!.Value, CompileArgument(call)))
            .ToArray();
        return (keys, batchCalls);

        VectorFunction CompileArgument(Call call)
        {
            var expression = call.Arguments is [not Star] ? call.Arguments[0] : new Literal(1);
            var argument = compiler.Compile(expression);
            if (call.Filter is null)
            {
                return argument;
            }

            var filter = compiler.Compile(call.Filter);
            return batch =>
            {
                if (filter(batch) is not { Layout.Kind: ValueKind.Boolean } mask || argument(batch) is not { } values)
                {
                    return null;
                }

                // Rows that FILTER excludes become null, which the aggregate ignores.
                return Kernels.Choose(mask, values, batch.CreateConstant(null, values.Layout), batch);
            };
        }
    }

    private Task<Groups[]> GroupPartsAsync(Run.Holding reservation)
    {
        if (_vectors.Value is not { } vectors)
        {
            return Parts.ReduceAsync(_input, part => GroupRowsAsync(part, reservation), _run);
        }

        return Parts.ReduceAsync(
            _input.Batches!, part => GroupBatchesAsync(part, vectors.Keys, vectors.Calls, reservation), _run);
    }

    private Task<Groups> GroupBatchesAsync(
        IAsyncEnumerable<Batch> batches, VectorFunction[] keys, BatchCall[] calls, Run.Holding reservation)
    {
        var groups = new Groups(_keyComparer);
        var aggregator = new BatchAggregator(keys, calls, GetOrCreateStates, reservation);
        return GroupRowsAsync(AggregateBatchesAndYieldRestAsync(), reservation, groups);

        Accumulator[] GetOrCreateStates(object?[] key)
        {
            if (!groups.TryGetValue(key, out var states))
            {
                reservation.Add(key, (_calls.Length + 1L) * Sizes.State);
                states = CreateAccumulators();
                groups[key] = states;
            }

            return states;
        }

        // Aggregates column batches directly. Rows of batches that cannot be vectorized go to the row-by-row path.
        async IAsyncEnumerable<object?[]> AggregateBatchesAndYieldRestAsync()
        {
            await foreach (var batch in batches)
            {
                if (batch is ColumnBatch columns && aggregator.TryAdd(columns))
                {
                    continue;
                }

                await foreach (var row in batch.ReadRows())
                {
                    aggregator.Flush();
                    yield return row;
                }
            }

            aggregator.Flush();
        }
    }
}
