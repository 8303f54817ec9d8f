using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Running;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>The result of <c>INSERT … VALUES … RETURNING</c>, with which object mappers create rows.</summary>
internal sealed class InsertedRows(ClientSession session, StatementPlanner planner, PgStatement.Returning statement)
{
    /// <summary>Records have times in milliseconds.</summary>
    private const int TimeDigits = 3;

    private readonly PgStatement.Insert _insert = statement.Target;

    /// <summary>Checks the statement. The rows are inserted when the first result is read.</summary>
    public async Task<(IReadOnlyList<ResultColumn> Columns, IAsyncEnumerable<object?[]> Rows)> PlanAsync(PgContext context)
    {
        await new Insertion(session, planner, _insert).DescribeAsync(context);
        var sink = context.FindSource(_insert.Target with { Schema = PgSchemas.Public });
        List<ScopeColumn> all =
        [
            .. sink.Keys.Concat(sink.Values).Select(column => (Name: PgNames.Shown(column.Name), column.Type))
                .Select(column => new ScopeColumn(_insert.Target.Name, column.Name, column.Type) { Label = column.Name }),
        ];
        var scope = new Scope(all);
        var compiler = new PgCompiler(scope, context);
        var items = PgProjection.Of(statement.Items, scope, all, FunctionCatalog.Standard.With(new PgDialect(context)));
        var results = items.ConvertAll(item => compiler.Compile(item.Value));
        return (
            [.. items.Zip(results, (item, result) => new ResultColumn(item.Name, result.Type ?? SqlType.String))],
            InsertAsync(all, context).Select(row => results.Select(result => result.Evaluate(row)).ToArray()));
    }

    private async IAsyncEnumerable<object?[]> InsertAsync(List<ScopeColumn> all, PgContext context)
    {
        // The place of each value in a row of the result; -1 for rowtime.
        var places = _insert.Rows[0].Select((_, at) => _insert.Columns.Count == 0 ? at : all.FindIndex(column => column.Name == _insert.Columns[at]))
            .ToList();
        var compiler = new PgCompiler(new Scope([]), context);
        var rows = new List<object?[]>();
        foreach (var values in _insert.Rows)
        {
            var row = new object?[all.Count];
            using (StatementBudget.Begin(context.Cancellation))
            {
                var fixedValues = values.Zip(places, (value, place) => place < 0 ? value : Evaluated(value, place)).ToList();
                await new Insertion(session, planner, _insert with { Rows = [fixedValues] })
                    .RunAsync(new Arguments(context.Parameters.Types, context.Parameters.Values), context.Cancellation);
            }

            // The rows wait until all are inserted, because a client may stop reading after the first.
            StatementBudget.Step(Sizes.Of(row));
            rows.Add(row);

            // Each expression is evaluated once, so that gen_random_uuid() returns the value that it stores.
            Expression Evaluated(Expression expression, int place)
            {
                var type = all[place].Type;
                Expression typed = new Computed("value", [], _ => compiler.Assign(compiler.Compile(expression), type));
                var item = PgTypes.ItemOf(type) ?? type;
                var isTime = item == SqlType.Timestamp || item == SqlType.Time;
                var value = row[place] = compiler.Compile(isTime ? new Cast(typed, type) { Modifier = TimeDigits } : typed).Evaluate([]);
                return new Computed("value", [], _ => new Compiled(type, _ => value));
            }
        }

        foreach (var row in rows)
        {
            yield return row;
        }
    }
}
