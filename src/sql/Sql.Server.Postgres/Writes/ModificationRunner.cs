using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Describes and runs an INSERT, UPDATE or DELETE, with its RETURNING.</summary>
internal sealed class ModificationRunner(WriteContext context, Modification statement)
{
    private readonly IRowStatement _rows = statement switch
    {
        Insert insert => new Insertion(context, insert),
        _ => new RowModification(context, (UpdateOrDelete)statement),
    };

    /// <summary>Checks the statement, and infers the types of its parameters.</summary>
    /// <returns>The columns of RETURNING; null without that clause.</returns>
    public async Task<IReadOnlyList<ResultColumn>?> DescribeAsync()
    {
        var sources = await _rows.DescribeAsync();
        return statement.Returned.Count == 0 ? null : await CreateReturning(sources).DescribeAsync();
    }

    /// <returns>The number of rows.</returns>
    public async Task<long> RunAsync() => (await WriteRowsAsync(keepsRows: false)).Count;

    /// <summary>Checks a statement with RETURNING. It runs when the first result is read.</summary>
    public async Task<(IReadOnlyList<ResultColumn> Columns, IAsyncEnumerable<object?[]> Rows)> PlanReturningAsync()
    {
        var returning = CreateReturning(await _rows.DescribeAsync());
        return (await returning.DescribeAsync(), RunAndReturnAsync(returning));
    }

    private RowQuery CreateReturning(IReadOnlyList<NamedColumns> sources)
    {
        Syntax.CheckSingleRow(statement.Returned.Select(item => item.Value), "RETURNING");
        return new RowQuery(context, statement, sources, statement.Returned);
    }

    private async Task<AffectedRows> WriteRowsAsync(bool keepsRows)
    {
        var isPlainInsert = statement is Insert { OnConflict: null, Relations.Count: 0 };
        await context.BeginAsync(statement.Verb, readsRows: !isPlainInsert);
        var affected = new AffectedRows(keepsRows);
        await _rows.RunAsync(affected);
        return affected;
    }

    private async IAsyncEnumerable<object?[]> RunAndReturnAsync(RowQuery returning)
    {
        // Write all rows before returning any, because the client may stop reading after the first.
        var affected = await WriteRowsAsync(keepsRows: true);
        foreach (var row in await returning.EvaluateAsync(affected.Rows))
        {
            yield return row!;
        }
    }
}
