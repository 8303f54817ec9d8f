using System.Runtime.CompilerServices;
using Milena.Sql.Binding;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>Turns a pull query into its result: checks the settings, binds the query, and plans its steps.</summary>
/// <param name="sourceOf">Finds a stream or table.</param>
/// <param name="isWrittenByQuery">
/// Whether a query writes a table. As in ksqlDB, a plain pull query works only on such tables and on those created by
/// <c>CREATE SOURCE TABLE</c>.
/// </param>
internal sealed class QueryPlanner(
    Func<SourceReference, Source> sourceOf, Func<Source, bool> isWrittenByQuery, FunctionCatalog functions, Run run)
{
    private const string LimitEnabledSetting = "ksql.query.pull.limit.clause.enabled";

    /// <summary>SELECT * without other clauses.</summary>
    public static Query SelectStar { get; } = new(
        Items: [new SelectItem(Value: null, Alias: null, IsAll: true, Of: null)],
        From: new SourceReference("", Alias: null),
        Joins: [],
        Window: null,
        Where: null,
        GroupBy: [],
        PartitionBy: [],
        Having: null,
        Emits: null,
        Limit: null);

    /// <exception cref="SqlException">The query is invalid, or its source cannot be queried.</exception>
    public PullQueryResult Plan(QueryExpression query)
    {
        if (!functions.Dialect.Rules.ReadsAllTables && FindKsqlPullSelect(query) is { } select)
        {
            CheckIsQueryable(sourceOf(select.From));
        }

        if (query.Limit is not null && Run.IsSettingDisabled(functions.Settings, LimitEnabledSetting))
        {
            throw new SqlException(
                $"{LimitEnabledSetting} is false, so a pull query takes no LIMIT. Remove LIMIT, or set it to true.");
        }

        var binder = new Binder(sourceOf, isWrittenByQuery, functions, run);
        var plan = binder.Bind(query, isMaintained: false);
        var rows = new RelationPlanner(functions, run).Plan(plan);
        var columns = plan.Selectable.Select(
            column => new PullQueryColumn(column.Label ?? column.Name, column.Type, plan.Keys.Contains(column.Name)));
        return new PullQueryResult([.. columns], ExecuteAsync(rows), run.Dropped)
        {
            Sources = [.. binder.Tables.Select(table => table.Reader)],
            HasWrappedSum = () => run.HasWrappedSum,
        };
    }

    private void CheckIsQueryable(Source source)
    {
        if (source is { IsTable: true, IsReadOnly: false } && !isWrittenByQuery(source))
        {
            throw new SqlException(
                $"No query keeps the rows of `{source.Name}`, so they cannot be looked up. Run CREATE TABLE QUERYABLE_{source.Name} AS SELECT * FROM "
                    + $"{source.Name}; and ask that table.");
        }
    }

    /// <returns>Null unless the query uses only features that ksqlDB's pull queries have.</returns>
    private Query? FindKsqlPullSelect(QueryExpression query)
    {
        if (query is not { With.Count: 0, Branches.Count: 1, OrderBy.Count: 0, Offset: null })
        {
            return null;
        }

        var select = query.Branches[0].Select;
        if (select is not { From.Query: null, Joins: [], GroupBy: [], Having: null, Window: null, IsDistinct: false })
        {
            return null;
        }

        var expressions = select.Items.Select(item => item.Value).Append(select.Where).OfType<Expression>();
        var hasSubQueryOrAggregate = expressions.SelectMany(value => value.All)
            .Any(part => part is SubQuery || functions.IsAggregate(part));
        return hasSubQueryOrAggregate ? null : select;
    }

    private async IAsyncEnumerable<object?[]> ExecuteAsync(
        Relation result, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        try
        {
            await run.BeginAsync(cancellation);
            await foreach (var row in result.Read().WithCancellation(cancellation))
            {
                yield return row;
            }
        }
        finally
        {
            run.End();
        }
    }
}
