using System.Collections;
using Milena.Security;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Api;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>Turns the rows of an INSERT into records, which the session writes when its transaction commits.</summary>
internal sealed class Insertion(ClientSession session, StatementPlanner planner, PgStatement.Insert insert)
{
    /// <summary>Checks the statement, and infers the types of its parameters.</summary>
    public async Task DescribeAsync(PgContext context)
    {
        var sink = SinkOf(context);
        if (insert.Query is { } query)
        {
            ColumnsOf(sink, (await planner.DescribeAsync(new PgStatement.Pull(query), context))!.Count);
            return;
        }

        var columns = ColumnsOf(sink, insert.Rows[0].Count);
        foreach (var row in insert.Rows)
        {
            using var budget = StatementBudget.Begin(context.Cancellation);
            Compile(row, columns, context);
        }
    }

    /// <returns>The number of rows.</returns>
    public async Task<long> RunAsync(Arguments arguments, CancellationToken cancellation)
    {
        session.CheckWritable("INSERT");
        var context = planner.ContextOf(arguments.Create(), cancellation);
        var sink = SinkOf(context);
        var count = 0L;
        if (insert.Query is not { } query)
        {
            var columns = ColumnsOf(sink, insert.Rows[0].Count);
            foreach (var row in insert.Rows)
            {
                // Only one row is compiled at a time.
                using var budget = StatementBudget.Begin(cancellation);
                await AddAsync(columns, [.. Compile(row, columns, context).Select(value => value.Evaluate([]))]);
            }

            return count;
        }

        await using var rows = await planner.OpenAsync(new PgStatement.Pull(query), arguments, cancellation);
        using var ending = rows.EndWith(cancellation);
        var targets = ColumnsOf(sink, rows.Columns.Count);
        var compiler = new PgCompiler(new Scope([]), context);
        var casts = targets.Select((target, index) => compiler.Assign(new Compiled(rows.Columns[index].Type, row => row[index]), target.Type))
            .ToList();
        while (await rows.HasNextAsync())
        {
            var row = rows.Take();
            await AddAsync(targets, [.. casts.Select(cast => cast.Evaluate(row))]);
        }

        return count;

        async Task AddAsync(List<Column> columns, object?[] values)
        {
            cancellation.ThrowIfCancellationRequested();
            await await RowWriters.StartAsync(
                sink,
                () =>
                {
                    session.Insert(RowInsertion.RecordOf(sink, columns.Select(column => column.Name), ValueOf));
                    return Task.CompletedTask;
                },
                cancellation);
            count++;

            object? ValueOf(Column column) =>
                columns.FindIndex(candidate => candidate.Name == column.Name) is >= 0 and var at ? Stored(values[at], column.Type) : null;
        }
    }

    /// <summary>Records have times in milliseconds, so these are rounded as for PostgreSQL's <c>timestamp(3)</c>.</summary>
    private static object? Stored(object? value, SqlType type) => (value, type) switch
    {
        (PreciseTime, _) when (long)Math.Round(PgTimes.MicrosOf(value) / 1000m, MidpointRounding.AwayFromZero) is var ms =>
            type == SqlType.Time ? (object)(int)ms : ms,
        (IList items, ArrayType array) => items.Cast<object?>().Select(item => Stored(item, array.Item)).ToList(),
        (object?[] fields, StructType of) => fields.Select((field, index) => Stored(field, of.Fields[index].Type)).ToArray(),
        (IDictionary<object, object?> map, MapType of) => map.ToDictionary(entry => entry.Key, entry => Stored(entry.Value, of.Value)),
        _ => value,
    };

    private Source SinkOf(PgContext context)
    {
        var sink = insert.Target.Schema is null or "public"
            ? context.FindSource(insert.Target with { Schema = "public" })
            : throw SqlError.Of(SqlError.FeatureNotSupported, "INSERT writes only to the streams and tables of the schema public");
        session.Rights.Require(Operation.Write, sink);
        return sink;
    }

    /// <summary>The columns that get the values of a row.</summary>
    private List<Column> ColumnsOf(Source sink, int values)
    {
        List<Column> all = [.. sink.Keys, .. sink.Values];
        var columns = insert.Columns.Count == 0 ? all.Take(values).ToList() : insert.Columns.Select(Find).ToList();
        if (columns.Count != values)
        {
            throw SqlError.Of(
                SqlError.SyntaxError,
                values > columns.Count ? "the INSERT gives more values than it has columns" : "the INSERT gives fewer values than it has columns");
        }

        if (insert.Columns.CountBy(name => name).FirstOrDefault(same => same.Value > 1).Key is { } twice)
        {
            throw SqlError.Of(States.DuplicateColumn, $"column \"{twice}\" specified more than once");
        }

        return columns;

        Column Find(string name) => all.Append(new Column("ROWTIME", PgTypes.TimestampTz))
                .FirstOrDefault(column => PgNames.Shown(column.Name) == name)
            ?? throw SqlError.Of(SqlError.UndefinedColumn, $"column \"{name}\" of relation \"{insert.Target.Name}\" does not exist");
    }

    private static Compiled[] Compile(IReadOnlyList<Parsing.Expression> row, List<Column> columns, PgContext context)
    {
        var compiler = new PgCompiler(new Scope([]), context);
        if (row.Count != columns.Count)
        {
            throw SqlError.Of(SqlError.SyntaxError, "the rows of VALUES differ in their number of values");
        }

        return [.. row.Zip(columns, (value, column) => compiler.Assign(compiler.Compile(value), column.Type))];
    }
}
