using Milena.Sql.Columns;
using Milena.Sql.Parsing;
using Groups = System.Collections.Generic.Dictionary<object?[], Milena.Sql.PullQueries.Accumulator[]>;

namespace Milena.Sql.PullQueries;

/// <summary>The aggregation of an input that has batches.</summary>
internal sealed partial class HashAggregation
{
    /// <summary>Each key and argument takes a buffer. With more of them, rows are aggregated.</summary>
    private const int MaxVectors = 64;

    /// <summary>Null in the value if the aggregation needs rows.</summary>
    private readonly Lazy<(VectorFunction[] Keys, BatchCall[] Calls)?> _vectors;

    private static Reduction? ReductionOf(Call call) => call is not { Arguments.Count: <= 1, OrderBy.Count: 0 } ? null : call.Name switch
    {
        "COUNT" or "SUM" or "AVG" or "MIN" or "MAX" when call.IsDistinct => call.Arguments is [not Star] ? Reduction.Distinct : null,
        "COUNT" => Reduction.Count,
        "SUM" or "AVG" => Reduction.Sum,
        "MIN" => Reduction.Min,
        "MAX" => Reduction.Max,
        _ => null,
    };

    private (VectorFunction[] Keys, BatchCall[] Calls)? CompileVectors(IReadOnlyList<Expression> groups, List<Call> calls)
    {
        if (_input.Batches is null || _window is not null || _sets is not null || groups.Count + calls.Count > MaxVectors
            || calls.Exists(call => ReductionOf(call) is null))
        {
            return null;
        }

        var compiler = new VectorCompiler(_input.Scope, _functions);
        return ([.. groups.Select(compiler.Compile)], [.. calls.Select(call => new BatchCall(ReductionOf(call)!.Value, ArgumentOf(call)))]);

        VectorFunction ArgumentOf(Call call)
        {
            var argument = compiler.Compile(call.Arguments is [var only and not Star] ? only : new Literal(1));
            if (call.Filter is null)
            {
                return argument;
            }

            var filter = compiler.Compile(call.Filter);
            return batch => filter(batch) is { Layout.Kind: ValueKind.Boolean } holds && argument(batch) is { } values
                ? Kernels.Choose(holds, values, batch.Constant(null, values.Layout), batch)
                : null;
        }
    }

    private Task<Groups[]> GroupPartsAsync(Run.Holding held) => _vectors.Value is var (keys, calls)
        ? Parts.ReduceAsync(_input.Batches!, part => GroupAsync(part, keys, calls, held), _run)
        : Parts.ReduceAsync(_input, part => GroupAsync(part, held), _run);

    private Task<Groups> GroupAsync(IAsyncEnumerable<Batch> batches, VectorFunction[] keys, BatchCall[] calls, Run.Holding held)
    {
        var groups = new Groups(RowEqualityComparer.Instance);
        var aggregator = new BatchAggregator(keys, calls, StatesOf, held);
        return GroupAsync(OtherRowsAsync(), held, groups);

        Accumulator[] StatesOf(object?[] key)
        {
            if (!groups.TryGetValue(key, out var states))
            {
                held.Add(key, (_calls.Length + 1L) * Sizes.State);
                groups[key] = states = Begin();
            }

            return states;
        }

        async IAsyncEnumerable<object?[]> OtherRowsAsync()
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
