using System.Runtime.CompilerServices;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Running;
using Milena.Sql.Server.Transactions;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Resolves the targets of one statement that writes rows, and runs its queries.</summary>
internal sealed class WriteContext(ClientSession session, StatementPlanner planner, PgContext context)
{
    private ITopicReader? _reader;

    public PgContext Context => context;

    public CancellationToken Cancellation => context.Cancellation;

    public SessionTransaction Transaction => session.Transaction;

    /// <summary>Shows the topics as they were before the statement's own writes.</summary>
    public ITopicReader Reader => _reader ?? throw new InvalidOperationException("The statement has not begun.");

    /// <summary>Call this before the statement reads or writes anything.</summary>
    /// <exception cref="SqlException">The transaction is read-only.</exception>
    public async Task BeginAsync(string verb, bool readsRows)
    {
        session.CheckWritable(verb);
        await session.EnsureSnapshotAsync(readsRows, Cancellation);
        _reader = Transaction.OpenReader();
    }

    /// <summary>Finds a stream or table that takes new rows.</summary>
    public RowEncoder ResolveSink(SourceReference target, string verb)
    {
        var sink = ResolveWritable(target, verb);
        RowInsertion.CheckWritable(sink);
        return new RowEncoder(sink, target.Name, context);
    }

    /// <summary>Finds a table whose rows the user may read and change.</summary>
    public RowEncoder ResolveTable(SourceReference target, string verb)
    {
        var table = ResolveWritable(target, verb);
        table.CheckNotMaintained(verb);
        if (FindObstacle(table) is { } obstacle)
        {
            throw SqlError.Of(SqlError.WrongObjectType, $"\"{target.Name}\" takes no {verb}: {obstacle}");
        }

        session.Rights.Require(Operation.Read, table);
        return new RowEncoder(table, target.Name, context);
    }

    /// <summary>Checks a query, and infers the types of the statement's parameters from it.</summary>
    public async Task<IReadOnlyList<ResultColumn>> DescribeAsync(Select select) =>
        (await planner.DescribeAsync(new PgStatement.Pull(select), context))!;

    public Task<Cursor> OpenAsync(Select select) => planner.OpenPullAsync(
        select, new Arguments(context.Parameters.Types, context.Parameters.Values), Reader, Cancellation);

    /// <summary>Notes the tables that a query copies, because the transaction may yet drop or rename them.</summary>
    public async Task TrackCopiedTablesAsync(Cursor rows)
    {
        if (!session.IsInBlock)
        {
            return;
        }

        var tables = session.Draft.Catalog.Sources.Values
            .Where(source => source is { IsTable: true, IsMaintained: false });
        foreach (var topic in tables.Select(table => table.Topic).Intersect(rows.Access!.Topics))
        {
            await Transaction.Copies.AddAsync(topic, Transaction.Snapshot, Cancellation);
        }
    }

    /// <summary>Reads all rows, and passes the query's warning on to the client.</summary>
    public async IAsyncEnumerable<object?[]> ReadAsync(
        Cursor rows, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var ending = rows.EndWith(cancellation);
        while (await rows.HasNextAsync())
        {
            yield return rows.Take();
        }

        if (rows.TakeWarning() is { } warning)
        {
            Transaction.Warn(warning);
        }
    }

    /// <summary>Runs a query whose result is small.</summary>
    public async Task<List<object?[]>> QueryAsync(Select select)
    {
        await using var rows = await OpenAsync(select);
        return await ReadAsync(rows, Cancellation).ToListAsync(Cancellation);
    }

    /// <returns>Why rows cannot be changed; null if they can.</returns>
    private static string? FindObstacle(Source source) => source switch
    {
        { IsTable: false } => "it is a stream, whose rows can only be appended",
        { IsReadOnly: true } => "it was created as a read-only SOURCE table",
        { Window: not null } => "its keys have windows, which a statement cannot name",
        _ => null,
    };

    private Source ResolveWritable(SourceReference target, string verb)
    {
        var isBuiltIn = target.Schema == PgSchemas.Topics
            || context.Catalog.FindRelation(target.Schema, target.Name) is not null;
        if (isBuiltIn)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported, $"{verb} writes neither to the views of topics nor to the catalog");
        }

        var sink = session.Draft.FindWritable(target, context);
        session.Rights.Require(Operation.Write, sink);
        if (sink.IsCaptured)
        {
            throw SqlError.Of(
                SqlError.WrongObjectType,
                $"\"{target.Name}\" takes no {verb}: it is a captured table, so change it in its database");
        }

        return sink;
    }
}
