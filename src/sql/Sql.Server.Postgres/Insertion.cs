using System.Collections;
using Milena.Security;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Definitions;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Api;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres;

/// <summary>Turns the rows of an INSERT into records, which the session writes when its transaction commits.</summary>
internal sealed class Insertion(ClientSession session, StatementPlanner planner, PgStatement.Insert insert)
{
    /// <summary>Gets each complete row of a table that has <see cref="RowRules"/>.</summary>
    public Action<object?[]>? OnRow { get; init; }

    /// <summary>Checks the statement, and infers the types of its parameters.</summary>
    public async Task DescribeAsync(PgContext context)
    {
        var sink = ResolveAuthorizedSink(context);
        var rules = RowRules.Of(sink, context);
        if (insert.Query is { } query)
        {
            var queryColumns = await planner.DescribeAsync(new PgStatement.Pull(query), context);
            ResolveTargetColumns(sink, queryColumns!.Count);
            return;
        }

        var columns = ResolveTargetColumns(sink, insert.Rows[0].Count);
        foreach (var row in insert.Rows)
        {
            using var budget = StatementBudget.Begin(context.Cancellation);
            CompileRow(row, columns, rules, context);
        }
    }

    /// <returns>The number of rows.</returns>
    public async Task<long> RunAsync(Arguments arguments, CancellationToken cancellation)
    {
        session.CheckWritable("INSERT");
        var context = planner.CreateContext(arguments.Create(), cancellation);
        var sink = ResolveAuthorizedSink(context);
        var rules = RowRules.Of(sink, context);
        var count = 0L;
        if (insert.Query is not { } query)
        {
            var columns = ResolveTargetColumns(sink, insert.Rows[0].Count);
            foreach (var row in insert.Rows)
            {
                // Use a separate budget per row, because only one compiled row is in memory at a time.
                using var budget = StatementBudget.Begin(cancellation);
                var values = CompileRow(row, columns, rules, context);
                await AddRowAsync(columns, [.. values.Select(value => value.Evaluate([]))]);
            }

            return count;
        }

        await using var rows = await planner.OpenAsync(new PgStatement.Pull(query), arguments, cancellation);
        using var ending = rows.EndWith(cancellation);
        var targets = ResolveTargetColumns(sink, rows.Columns.Count);
        var compiler = new PgCompiler(new Scope([]), context);
        var casts = targets.Select(
            (target, index) => compiler.Assign(new Compiled(rows.Columns[index].Type, row => row[index]), target.Type))
            .ToList();
        while (await rows.HasNextAsync())
        {
            var row = rows.Take();
            await AddRowAsync(targets, [.. casts.Select(cast => cast.Evaluate(row))]);
        }

        return count;

        async Task AddRowAsync(List<Column> columns, object?[] values)
        {
            cancellation.ThrowIfCancellationRequested();
            if (rules is not null)
            {
                var indexes = sink.Keys.Concat(sink.Values).Select(column => columns.IndexOf(column)).ToList();
                var isGiven = indexes.ConvertAll(index => index >= 0 && values[index] is not ColumnDefault);
                var row = indexes.Select(index => values.ElementAtOrDefault(index)).ToArray();
                rules.Complete(row, isGiven);
                OnRow?.Invoke(row);
                columns = [.. sink.Keys, .. sink.Values, .. columns];
                values = [.. row, .. values];
            }

            var insertion = await RowWriters.StartAsync(
                sink,
                () =>
                {
                    session.Insert(
                        RowInsertion.CreateRecordFromColumns(
                            sink, columns.Select(column => column.Name), GetColumnValue));
                    return Task.CompletedTask;
                },
                cancellation);
            await insertion;
            count++;

            object? GetColumnValue(Column column)
            {
                var index = columns.FindIndex(candidate => candidate.Name == column.Name);
                var value = index >= 0 ? values[index] : null;
                var keepsMicroseconds = rules is not null && column.Name != "ROWTIME";
                return keepsMicroseconds ? value : ToStoredValue(value, column.Type);
            }
        }
    }

    /// <summary>
    /// Rounds all times in a value to milliseconds, the precision of records, like PostgreSQL's <c>timestamp(3)</c>.
    /// </summary>
    private static object? ToStoredValue(object? value, SqlType type) => (value, type) switch
    {
        (PreciseTime, _) => RoundToMilliseconds(value, type),
        (IList items, ArrayType array) =>
            items.Cast<object?>().Select(item => ToStoredValue(item, array.Item)).ToList(),
        (object?[] fields, StructType structType) =>
            fields.Select((field, index) => ToStoredValue(field, structType.Fields[index].Type)).ToArray(),
        (IDictionary<object, object?> map, MapType mapType) =>
            map.ToDictionary(entry => entry.Key, entry => ToStoredValue(entry.Value, mapType.Value)),
        _ => value,
    };

    private static object RoundToMilliseconds(object time, SqlType type)
    {
        var milliseconds = (long)Math.Round(PgTimes.MicrosOf(time) / 1000m, MidpointRounding.AwayFromZero);
        if (type == SqlType.Time)
        {
            return (int)milliseconds;
        }

        return milliseconds;
    }

    private Source ResolveAuthorizedSink(PgContext context)
    {
        if (insert.Target.Schema is PgSchemas.Topics or PgSchemas.Catalog or PgSchemas.Information)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, $"the schema {insert.Target.Schema} is read-only");
        }

        var sink = session.Draft.FindWritable(insert.Target, context);
        session.Rights.Require(Operation.Write, sink);
        return sink;
    }

    /// <summary>Resolves the target column for each value of a row.</summary>
    private List<Column> ResolveTargetColumns(Source sink, int valueCount)
    {
        var sinkColumns = sink.DeclaredColumns;
        var targets = insert.Columns.Count == 0 ? sinkColumns.Take(valueCount) : insert.Columns.Select(ResolveColumn);
        var columns = targets.ToList();
        if (valueCount > columns.Count)
        {
            throw SqlError.Of(SqlError.SyntaxError, "the INSERT gives more values than it has columns");
        }

        if (valueCount < columns.Count)
        {
            throw SqlError.Of(SqlError.SyntaxError, "the INSERT gives fewer values than it has columns");
        }

        if (insert.Columns.CountBy(name => name).FirstOrDefault(occurrences => occurrences.Value > 1).Key
            is { } duplicate)
        {
            throw SqlError.Of(States.DuplicateColumn, $"column \"{duplicate}\" specified more than once");
        }

        return columns;

        Column ResolveColumn(string name) => sinkColumns.Append(new Column("ROWTIME", PgTypes.TimestampTz))
                .FirstOrDefault(column => PgNames.ToDisplayName(column.Name) == name)
            ?? throw SqlError.Of(
                SqlError.UndefinedColumn, $"column \"{name}\" of relation \"{insert.Target.Name}\" does not exist");
    }

    private static Compiled[] CompileRow(
        IReadOnlyList<Parsing.Expression> row, List<Column> columns, RowRules? rules, PgContext context)
    {
        var compiler = new PgCompiler(new Scope([]), context);
        if (row.Count != columns.Count)
        {
            throw SqlError.Of(SqlError.SyntaxError, "the rows of VALUES differ in their number of values");
        }

        return [.. row.Zip(columns, CompileValue)];

        Compiled CompileValue(Parsing.Expression value, Column column) => value is ColumnDefault
            ? new Compiled(column.Type, _ => rules is null ? null : value)
            : compiler.Assign(compiler.Compile(value), column.Type);
    }
}
