using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Running;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>Executes <c>INSERT … VALUES … RETURNING</c>, which ORMs use to create rows.</summary>
internal sealed class InsertedRows(ClientSession session, StatementPlanner planner, PgStatement.Returning statement)
{
    /// <summary>The fractional-second digits of stored times; records have millisecond precision.</summary>
    private const int TimeDigits = 3;

    private readonly PgStatement.Insert _insert = statement.Target;

    /// <summary>Checks the statement. The rows are inserted when the first result is read.</summary>
    public async Task<(IReadOnlyList<ResultColumn> Columns, IAsyncEnumerable<object?[]> Rows)> PlanAsync(
        PgContext context)
    {
        await new Insertion(session, planner, _insert).DescribeAsync(context);
        var sink = session.Draft.FindWritable(_insert.Target, context);
        List<ScopeColumn> sinkColumns =
        [
            .. sink.Keys.Concat(sink.Values).Select(column => (Name: PgNames.ToDisplayName(column.Name), column.Type))
                .Select(
                    column => new ScopeColumn(_insert.Target.Name, column.Name, column.Type) { Label = column.Name }),
        ];
        var declared = sink.DeclaredColumns.Select(
            column => sinkColumns.First(candidate => candidate.Name == PgNames.ToDisplayName(column.Name)));
        var scope = new Scope(sinkColumns);
        var compiler = new PgCompiler(scope, context);
        var items = PgProjection.ResolveSelectList(
            statement.Items, scope, [.. declared], FunctionCatalog.Standard.With(new PgDialect(context)));
        var results = items.ConvertAll(item => compiler.Compile(item.Value));
        var columns = items.Zip(results, (item, result) => new ResultColumn(item.Name, result.Type ?? SqlType.String));
        var inserted = sink.Definition is null ? InsertRowsAsync(sinkColumns, context) : InsertWithRulesAsync(context);
        var rows = inserted.Select(row => results.Select(result => result.Evaluate(row)).ToArray());
        return ([.. columns], rows);
    }

    /// <returns>
    /// The index of the target column for a position in a VALUES row; -1 for the pseudocolumn rowtime.
    /// </returns>
    private int FindColumnIndex(List<ScopeColumn> sinkColumns, int valueIndex)
    {
        if (_insert.Columns.Count == 0)
        {
            return valueIndex;
        }

        return sinkColumns.FindIndex(column => column.Name == _insert.Columns[valueIndex]);
    }

    private async IAsyncEnumerable<object?[]> InsertWithRulesAsync(PgContext context)
    {
        var rows = new List<object?[]>();
        var arguments = new Arguments(context.Parameters.Types, context.Parameters.Values);
        await new Insertion(session, planner, _insert) { OnRow = rows.Add }.RunAsync(arguments, context.Cancellation);
        foreach (var row in rows)
        {
            yield return row;
        }
    }

    private async IAsyncEnumerable<object?[]> InsertRowsAsync(List<ScopeColumn> sinkColumns, PgContext context)
    {
        var columnIndexes = _insert.Rows[0].Select((_, index) => FindColumnIndex(sinkColumns, index)).ToList();
        var compiler = new PgCompiler(new Scope([]), context);
        var rows = new List<object?[]>();
        foreach (var values in _insert.Rows)
        {
            var row = new object?[sinkColumns.Count];
            using (StatementBudget.Begin(context.Cancellation))
            {
                var constants = values.Zip(columnIndexes, EvaluateIntoRow).ToList();
                var insertion = new Insertion(session, planner, _insert with { Rows = [constants] });
                var arguments = new Arguments(context.Parameters.Types, context.Parameters.Values);
                await insertion.RunAsync(arguments, context.Cancellation);
            }

            // Insert all rows before returning any, because the client may stop reading after the first.
            StatementBudget.Step(Sizes.Of(row));
            rows.Add(row);

            // Evaluates an expression once and replaces it with the value, so that RETURNING shows exactly what was
            // stored, even for gen_random_uuid().
            Expression EvaluateIntoRow(Expression expression, int columnIndex)
            {
                if (columnIndex < 0 || expression is ColumnDefault)
                {
                    return expression;
                }

                var type = sinkColumns[columnIndex].Type;
                Expression typed = new Computed("value", [], _ => compiler.Assign(compiler.Compile(expression), type));
                var itemType = PgTypes.ItemOf(type) ?? type;
                if (itemType == SqlType.Timestamp || itemType == SqlType.Time)
                {
                    typed = new Cast(typed, type) { Modifier = TimeDigits };
                }

                var value = compiler.Compile(typed).Evaluate([]);
                row[columnIndex] = value;
                return new Computed("value", [], _ => new Compiled(type, _ => value));
            }
        }

        foreach (var row in rows)
        {
            yield return row;
        }
    }
}
