using System.Diagnostics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;
using Milena.Sql.Server.Status;

namespace Milena.Sql.Server.Recovery;

/// <summary>Tells the reader of a view or table that its rows are incomplete, wrong or out of date.</summary>
/// <param name="checkTimeout">How long a reader waits for a starting query to check its state, and to catch up.</param>
internal sealed partial class ResultStatus(
    SharedCatalog catalog,
    IReadOnlyDictionary<string, PersistentQuery> running,
    QueryHealth health,
    ExpiredRows expiredRows,
    TimeSpan checkTimeout,
    ILogger logger)
{
    private static readonly TimeSpan FollowInterval = TimeSpan.FromSeconds(1);

    /// <summary>Whether a source has the rows of a view or table whose query was terminated.</summary>
    public static bool IsAbandoned(Source source, Catalog catalog)
    {
        var isComputed = source.IsMaintained || (source.IsTable && catalog.MadeOf.ContainsKey(source.Name));
        return isComputed && !catalog.Queries.Any(query => query.Sink.Topic == source.Topic);
    }

    /// <summary>Makes a pull query fail if it overlaps a rebuild, and sets <see cref="ReadAccess.Warning"/>.</summary>
    public IAsyncEnumerable<T> Guard<T>(IAsyncEnumerable<T> rows, ReadAccess access) =>
        ReadsResults(access) ? GuardRowsAsync(rows, access) : rows;

    /// <summary>Sets <see cref="ReadAccess.Warning"/> of a push query, and updates it while the query runs.</summary>
    public async Task<RowStream> FollowAsync(RowStream changes, CancellationToken cancellation)
    {
        var access = changes.Access;
        if (!ReadsResults(access))
        {
            return changes;
        }

        var warnings = await FindWarningsAsync(access, waitsSince: null, cancellation);
        access.Warning = warnings.Text;
        var rows = FollowRowsAsync(changes.Rows, access, warnings, CancellationToken.None);
        return changes with { Rows = rows };
    }

    /// <summary>Notes that a view and the views that it reads have just caught up.</summary>
    /// <returns>What is still wrong with the view; null for nothing.</returns>
    public async Task<string?> CheckRefreshedAsync(string view, UserPermissions rights, CancellationToken cancellation)
    {
        if (catalog.Queries.FirstOrDefault(query => query.Sink.Name == view) is not { } writer)
        {
            return null;
        }

        foreach (var query in catalog.FindUpstream(writer).Append(writer).Where(query => query.View is not null))
        {
            health.MarkCaughtUp(query);
        }

        var access = new ReadAccess(rights, writer.Sink.Topic) { Sources = [writer.Sink] };
        var warnings = await FindWarningsAsync(access, waitsSince: null, cancellation);
        return warnings.Text;
    }

    private static void ThrowIfRebuilt(Plan? writer)
    {
        if (writer is not null)
        {
            throw SqlError.Of(
                SqlError.ObjectNotInPrerequisiteState,
                $"{writer.Sink.Name} is being rebuilt, so its rows are incomplete. "
                    + "Try again when SHOW QUERIES says that its query is running.");
        }
    }

    private bool ReadsResults(ReadAccess access) =>
        FindWriters(access).Count > 0
        || FindAbandoned(access.Topics).Any()
        || FindMisplacedKeys(access).Any()
        || GuessedEncodings.Find(access.Sources, catalog).Any();

    private IEnumerable<(Source Read, string Problem)> FindMisplacedKeys(ReadAccess access) =>
        from writer in catalog.Queries
        where access.Topics.Contains(writer.Sink.Topic)
        from query in catalog.FindUpstream(writer).Append(writer)
        let problem = running.GetValueOrDefault(query.Id)?.MisplacedKeys.Problem
        where problem is not null
        select (writer.Sink, problem);

    private List<Plan> FindWriters(ReadAccess access) =>
        [.. catalog.Queries.Where(query => query.IsCumulative && access.Topics.Contains(query.Sink.Topic))];

    private IEnumerable<Source> FindAbandoned(IReadOnlyList<string> topics)
    {
        var current = catalog.Current;
        return current.Sources.Values.Where(source => topics.Contains(source.Topic) && IsAbandoned(source, current));
    }

    /// <param name="waitsSince">When a reader that waits for new views began; null for one that does not wait.</param>
    private async ValueTask<ResultWarnings> FindWarningsAsync(
        ReadAccess access, long? waitsSince, CancellationToken cancellation)
    {
        var warnings = new ResultWarnings(access.Rights);
        foreach (var source in FindAbandoned(access.Topics))
        {
            warnings.AddStaleness(source, Staleness.Terminated, isUpstream: false);
        }

        foreach (var writer in FindWriters(access))
        {
            await AddChainAsync(warnings, writer, waitsSince, cancellation);
        }

        foreach (var (read, problem) in FindMisplacedKeys(access))
        {
            warnings.AddMisplacedKeys(read, problem);
        }

        foreach (var (read, guessing) in GuessedEncodings.Find(access.Sources, catalog))
        {
            warnings.AddGuessedEncodings(read, guessing);
        }

        return warnings;
    }

    private async ValueTask AddChainAsync(
        ResultWarnings warnings, Plan writer, long? waitsSince, CancellationToken cancellation)
    {
        // The queries furthest upstream come first: their problems cause those of the others.
        var chain = catalog.FindUpstream(writer).Prepend(writer).Reverse().ToList();
        if (FindAbandoned([.. chain.SelectMany(query => query.Sources).Select(source => source.Topic)]).Any())
        {
            warnings.AddStaleness(writer.Sink, Staleness.Terminated, isUpstream: true);
        }

        foreach (var query in chain)
        {
            TimeSpan? timeout = waitsSince is { } since ? checkTimeout - Stopwatch.GetElapsedTime(since) : null;
            var condition = await health.CheckAsync(query, timeout, cancellation);
            warnings.AddCondition(writer.Sink, condition);
            if (LacksNeededOffsets(condition, chain))
            {
                warnings.AddIncompleteCut(writer.Sink, query);
            }

            if (query.View is not null && await expiredRows.FindTableAsync(query, cancellation) is { } table)
            {
                warnings.AddExpiredRows(writer.Sink, table);
            }
        }

        if (waitsSince is not null && IsChecking(writer))
        {
            warnings.AddStaleness(writer.Sink, Staleness.Starting, isUpstream: false);
        }

        if (catalog.HeldStatement is not null)
        {
            warnings.AddHeldStatement(writer.Sink);
        }
    }

    /// <summary>All readers need the offsets of the results. Only a view of several topics needs the rest.</summary>
    private bool LacksNeededOffsets(QueryCondition condition, List<Plan> chain)
    {
        if (condition.Cut is not { IsComplete: false } cut)
        {
            return false;
        }

        var joiningViews = chain.Where(query => query.Sources.DistinctBy(source => source.Topic).Count() > 1);
        return cut.FindEnds(condition.Query.Sink.Topic) is null
            || joiningViews.Any(view => catalog.FindUpstream(view).Contains(condition.Query));
    }

    private async IAsyncEnumerable<T> GuardRowsAsync<T>(
        IAsyncEnumerable<T> rows, ReadAccess access, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var startedAt = Stopwatch.GetTimestamp();
        await WaitForChecksAsync(access, cancellation);
        var writers = FindWriters(access);
        ThrowIfRebuilt(writers.Find(writer => writer.Rebuild is not null));
        access.Warning = (await FindWarningsAsync(access, startedAt, cancellation)).Text;
        await foreach (var row in rows.WithCancellation(cancellation))
        {
            yield return row;
        }

        ThrowIfRebuilt(writers.Find(HasChangedGroup));
    }

    private async IAsyncEnumerable<ResultRow> FollowRowsAsync(
        IAsyncEnumerable<ResultRow> rows,
        ReadAccess access,
        ResultWarnings first,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var updating = SupervisedLoop.Restarts((error, _) => WarningUnknown(logger, error.Message))
            .Start(() => UpdateWarningAsync(access, first, ending.Token), ending.Token);
        try
        {
            await foreach (var row in rows.WithCancellation(cancellation))
            {
                yield return row;
            }
        }
        finally
        {
            await ending.CancelAsync();
            await updating.ConfigureAwait(ServiceThreads.SuppressThrowing);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The warning of a push query cannot be updated: {Reason}")]
    private static partial void WarningUnknown(ILogger log, string reason);

    /// <summary>Changes the warning only for a new kind of problem, so that a growing count floods no client.</summary>
    private async Task UpdateWarningAsync(ReadAccess access, ResultWarnings shown, CancellationToken cancellation)
    {
        while (true)
        {
            await Task.Delay(FollowInterval, cancellation);
            var warnings = await FindWarningsAsync(access, waitsSince: null, cancellation);
            if (!warnings.HasSameKinds(shown))
            {
                access.Warning = warnings.Text;
                shown = warnings;
            }
        }
    }

    private bool HasChangedGroup(Plan writer) =>
        catalog.Queries.Any(query => query.Id == writer.Id && query.Group != writer.Group);

    private bool IsChecking(Plan query) => running.GetValueOrDefault(query.Id) is { IsChecking: true };

    private async ValueTask WaitForChecksAsync(ReadAccess access, CancellationToken cancellation)
    {
        if (AreAllChecked())
        {
            return;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(checkTimeout);

        // After the timeout, the reader gets a warning.
        await catalog.WhenAsync(AreAllChecked, limit.Token).ConfigureAwait(ServiceThreads.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();

        bool AreAllChecked() => !FindWriters(access).Exists(IsChecking);
    }
}
