using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Platform;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>The push queries on this node. Each serves one client, and ends when that client disconnects.</summary>
/// <param name="changed">Called after a query has started or ended.</param>
internal sealed class ReaderQueries(
    MilenaClient client, TopicWriters writers, ProcessingLog? processingLog, Action changed, ILoggerFactory logs)
{
    private readonly ConcurrentDictionary<string, (Plan Plan, Principal? User, CancellationTokenSource Ending, DropCounter Dropped)> _running = [];

    /// <inheritdoc cref="SqlOptions.SharedState"/>
    public StateMemory? SharedState { get; init; }

    public IReadOnlyList<Plan> Running => [.. _running.Values.Select(query => query.Plan)];

    /// <summary>The user that started a query; null if there is no such query, or clients need not log in.</summary>
    public Principal? UserOf(string id) => _running.TryGetValue(id, out var query) ? query.User : null;

    /// <returns>Null if there is no such query.</returns>
    public DropReport? DroppedBy(string id) => _running.TryGetValue(id, out var query) ? query.Dropped.Report() : null;

    /// <summary>Ends a query as if its client had closed it.</summary>
    /// <returns>False if there is no such query.</returns>
    public bool Close(string id)
    {
        if (!_running.TryGetValue(id, out var query))
        {
            return false;
        }

        query.Ending.Cancel();
        return true;
    }

    /// <exception cref="RejectedException">The user may not read all that the query reads.</exception>
    /// <exception cref="SqlException">The query is invalid.</exception>
    public static PushPlan Prepare(Select select, Catalog catalog, SqlSettings settings, UserPermissions rights)
    {
        if (select.View is null)
        {
            rights.CheckReads(select.Query, catalog);
        }

        return PushPlan.Of(select, catalog, settings.Functions, new ReadAccess(rights).Require);
    }

    /// <param name="rights">The client's rights. The client gets rows only as long as it may read the sources.</param>
    /// <exception cref="SqlException">The query is invalid.</exception>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<RowStream> StartAsync(
        Select select, Catalog catalog, SqlSettings settings, UserPermissions rights, CancellationToken cancellation)
    {
        var push = Prepare(select, catalog, settings, rights);
        var results = new Queue<ResultRow>();
        var budget = StatementBudget.Current
            ?? throw new InvalidOperationException("A push query needs the budget of its statement.");
        var buffers = new FetchBuffers(budget.Memory);
        budget.Add(buffers.Bytes);

        // Reserve memory for the queued rows, because one record can produce any number of them (with EXPLODE, for
        // example). The queue is drained before the next record is processed.
        var queueGuard = new CallGuard(Growth.None);
        var queuedBytes = 0L;
        var id = string.Create(CultureInfo.InvariantCulture, $"transient_{push.Name}_{Random.Shared.NextInt64()}");
        var plan = push.Build(id, select, settings, (row, isTombstone) =>
        {
            if (results.Count == 0)
            {
                queuedBytes = 0;
            }

            queuedBytes += Sizes.Entry + Sizes.Of(row);
            queueGuard.ReserveResultBytes(queuedBytes);
            results.Enqueue(new ResultRow(row, isTombstone));
        });
        var upstream = await writers.UpstreamOfAsync(plan, cancellation);
        var options = QueryOptions.Of(settings, logs) with
        {
            Consumer = buffers.Options,
            ReserveMemory = budget.Add,
            SharedState = SharedState,
            Upstream = upstream,
        };
        var drops = new QueryDrops(plan, processingLog, logs.CreateLogger("Milena.Sql")) { IsPush = true };
        var tables = plan.Sources.Where(source => source.IsTable).Select(table => table.Topic);
        var run = new SingleInstanceRun(plan.Topology, client, id, drops.AddHandlers(options))
        {
            Tables = plan.View is null ? [] : [.. tables],
        };
        var topicsReadFromEnd = plan.Sources
            .Where(source => QueryOptions.BeginsAtEnd(source, settings))
            .Where(source => plan.View is null || !source.IsTable)
            .Select(source => source.Topic)
            .ToHashSet();
        try
        {
            // Fix the start offsets before responding: the client may write records at once, and expects to see them.
            var startOffsets = await run.FindStartOffsetsAsync(
                topic => topicsReadFromEnd.Contains(topic) ? OffsetReset.Latest : OffsetReset.Earliest, cancellation);
            var follow = (CancellationToken token) => run.RunAsync(startOffsets, results, token);
            if (push.FindWholeView(select) is { } view && !topicsReadFromEnd.Contains(view.Topic))
            {
                var ranges =
                    await new ViewTopics(client).FetchOffsetRangesAsync([view.Topic], isStable: true, cancellation);
                follow = token => new ViewFollower(client, view, buffers.Options, budget.Add).ReadAsync(ranges, token);
            }

            var columns = push.Columns.Select(column => new ResultColumn(column.Name, column.Type));
            var rows = StreamRowsAsync(plan, rights, drops, () => run.Context, follow);
            var access = new ReadAccess(rights, plan.Sources.Select(source => source.Topic))
            {
                Sources = [.. plan.Sources],
                HasWrappedSum = () => drops.HasWrappedSum,
            };
            return new RowStream(id, [.. columns], IsPushQuery: true, select.Query.Limit, rows, drops.Counter, access);
        }
        catch (StreamsException e)
        {
            throw new SqlException(e.Message);
        }
    }

    private async IAsyncEnumerable<ResultRow> StreamRowsAsync(
        Plan plan,
        UserPermissions rights,
        QueryDrops drops,
        Func<TaskContext?> task,
        Func<CancellationToken, IAsyncEnumerable<ResultRow>> run,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _running[plan.Id] = (plan, rights.Caller?.Principal, ending, drops.Counter);
        changed();
        try
        {
            await using var rows = run(ending.Token).GetAsyncEnumerator(CancellationToken.None);
            while (await MoveNextAsync(drops, task, rows, ending.Token, cancellation))
            {
                yield return rows.Current;
            }
        }
        finally
        {
            _running.TryRemove(plan.Id, out _);
            changed();
        }
    }

    /// <returns>
    /// False at the end of the rows, or if the query was ended through <see cref="Close"/>. If the client's request is
    /// canceled, the exception propagates.
    /// </returns>
    private static async Task<bool> MoveNextAsync(
        QueryDrops drops,
        Func<TaskContext?> task,
        IAsyncEnumerator<ResultRow> rows,
        CancellationToken ending,
        CancellationToken requestCancellation)
    {
        // Register the listener for each row, because an iterator resumes in its caller's execution context.
        drops.ListenToRows(task);
        try
        {
            return await rows.MoveNextAsync();
        }
        catch (OperationCanceledException)
            when (ending.IsCancellationRequested && !requestCancellation.IsCancellationRequested)
        {
            return false;
        }
        catch (StreamsException e) when (e.InnerException is SqlException { State: SqlError.OutOfMemory } limit)
        {
            throw new SqlException(limit.Message, limit) { State = SqlError.OutOfMemory };
        }
        catch (StreamsException e)
        {
            throw new SqlException(e.Message);
        }
    }
}
