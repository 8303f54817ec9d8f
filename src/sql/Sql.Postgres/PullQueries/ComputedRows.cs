using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>
/// Produces rows that are not read from a topic: VALUES lists, results of set-returning functions, and the single row
/// of a SELECT without FROM.
/// </summary>
internal static class ComputedRows
{
    /// <param name="resolve">Resolves subqueries and references to other sources.</param>
    public static Relation CreateRelation(
        SourceReference reference, Func<Expression, Expression> resolve, PgCompiler compiler, Run run)
    {
        if (reference.Function is { } call)
        {
            return CreateFromFunction(reference, (Call)resolve(call), compiler, run);
        }

        if (reference.Values is { } values)
        {
            var rows = values.Select(row => row.Select(resolve).Select(compiler.Compile).ToList());
            return CreateFromValues([.. rows], compiler);
        }

        return Relation.Of([], () => new object?[][] { [] }.ToAsyncEnumerable());
    }

    private static Relation CreateFromValues(List<List<Compiled>> rows, PgCompiler compiler)
    {
        var columns = rows[0].Select((_, index) => compiler.Unify([.. rows.Select(row => row[index])], "VALUES"))
            .ToArray();
        return Relation.Of(
            [.. columns.Select((column, index) => new ScopeColumn(null, $"column{index + 1}", column.Type))],
            () => rows.Select((_, row) => Array.ConvertAll(columns, column => column.Values[row].Evaluate([])))
                .ToAsyncEnumerable());
    }

    /// <summary>
    /// Creates the relation for a function in FROM. The fields of a struct result become columns. A scalar function
    /// produces one row.
    /// </summary>
    private static Relation CreateFromFunction(SourceReference reference, Call call, PgCompiler compiler, Run run)
    {
        var sets = CompileSets(call, compiler);
        var columns = new List<ScopeColumn>();
        foreach (var set in sets)
        {
            if (set.Type is StructType fields)
            {
                columns.AddRange(fields.Fields.Select(field => new ScopeColumn(null, field.Name, field.Type)));
            }
            else
            {
                var name = sets.Count == 1 ? reference.Known : reference.Name;
                columns.Add(new ScopeColumn(null, name, set.Type ?? SqlType.String));
            }
        }

        if (reference.WithOrdinality)
        {
            columns.Add(new ScopeColumn(null, "ordinality", SqlType.Bigint));
        }

        return Relation.Of(columns, () => ReadRows().ToAsyncEnumerable());

        IEnumerable<object?[]> ReadRows()
        {
            var ordinal = 0L;
            var hasFields = sets.Exists(set => set.Type is StructType);
            foreach (var items in SetRows.Zip(sets, [], run))
            {
                var row = items;
                if (hasFields)
                {
                    row = [.. items.SelectMany((item, index) => FlattenStruct(item, sets[index].Type))];
                }

                ordinal++;
                yield return reference.WithOrdinality ? [.. row, ordinal] : row;
            }
        }
    }

    private static List<Compiled> CompileSets(Call call, PgCompiler compiler)
    {
        if (call is { Name: "UNNEST", Arguments.Count: > 1 })
        {
            return
            [
                .. call.Arguments.Select(array => compiler.CompileTableFunction(call with { Arguments = [array] })),
            ];
        }

        if (PgFunctions.All.IsTable(call.Name))
        {
            return [compiler.CompileTableFunction(call)];
        }

        var scalar = compiler.Compile(call);
        return [new Compiled(scalar.Type, row => new[] { scalar.Evaluate(row) })];
    }

    private static object?[] FlattenStruct(object? item, SqlType? type)
    {
        if (type is not StructType fields)
        {
            return [item];
        }

        return (object?[]?)item ?? new object?[fields.Fields.Count];
    }
}
