using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Migrations;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>
/// Decides when this node's instance of a query may run: at the active site, behind no rebuild, and with a state that
/// fits its topics. It takes the query through a rebuild if the state does not fit.
/// </summary>
/// <remarks>Applying a step replaces the instance and so cancels its calls, except for the last step.</remarks>
/// <param name="isChecking">Returns <see cref="IsChecking"/> of another query on this node.</param>
internal sealed partial class QueryGuard(
    Plan query,
    MilenaClient client,
    SqlOptions options,
    SharedCatalog catalog,
    Func<Plan, bool> isChecking,
    ILogger logger)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan HoldInterval = TimeSpan.FromSeconds(1);

    /// <summary>Gives all brokers the time to learn of a new topic, before a mismatch is believed.</summary>
    private static readonly TimeSpan ConfirmationDelay = TimeSpan.FromMilliseconds(500);

    private readonly string _group = options.GroupOf(query);
    private readonly ChangeSignal _checkRequested = new();
    private readonly FileQueryTopics? _fileTopics = catalog.CanRecover ? null : new(options, logger);

    /// <summary>Null for the queries of a file. They are part of the node's configuration, and need no owner.</summary>
    private readonly QueryOwners? _owners = catalog.CanRecover ? new(options) : null;
    private volatile bool _isChecking = true;
    private volatile WorkHealth? _hold;

    /// <summary>Whether it is not yet known if the query's results can be trusted.</summary>
    public bool IsChecking => _isChecking;

    public bool IsHeld => _hold is not null;

    /// <summary>Why the query waits or lacks results; null if it does not.</summary>
    public WorkHealth? Health => _hold ?? (IsRebuilding ? WorkHealth.Rebuilding : null);

    private bool IsRebuilding => catalog.Queries.Any(plan => plan.Id == query.Id && plan.Rebuild is not null);

    /// <exception cref="SqlException">The query needs a user's decision.</exception>
    public async Task WaitUntilRunnableAsync(CancellationToken cancellation)
    {
        while (true)
        {
            if (_owners?.FindDenial(query) is { } denial)
            {
                throw new SqlException(denial);
            }

            var hold = await FindHoldAsync(isRunning: false, cancellation);
            PublishStatus(hold, isChecking: hold is null);
            if (hold is not null)
            {
                await Task.Delay(HoldInterval, cancellation);
            }
            else if (query is { Outdated: null, Rebuild.IsCleared: false })
            {
                await new ResultClearing(client, options, catalog, query, cancellation).RunAsync();
            }
            else if (await CheckOrRecoverAsync(cancellation))
            {
                cancellation.ThrowIfCancellationRequested();
                PublishStatus(hold: null, isChecking: false);
                return;
            }

            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Completes when the running query must stop, and wait until it is runnable again.</summary>
    public async Task WhenInterruptedAsync(CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var retrying = SupervisedLoop.Restarts((error, _) => NotChecked(logger, query.Id, error.Message));
        var finishing = retrying.RunAsync(() => FinishRebuildAsync(ending.Token), ending.Token);
        var checking = retrying.RunAsync(() => CheckPeriodicallyAsync(ending.Token), ending.Token);
        await Task.WhenAny(checking, catalog.WhenAsync(IsBehindRebuild, ending.Token));
        await ending.CancelAsync();
        await Task.WhenAll(finishing, checking);
    }

    /// <summary>Checks the state now. If it does not fit, a running query is interrupted at once.</summary>
    public async Task<bool> VerifyStateAsync(CancellationToken cancellation)
    {
        var hasMismatch = await HasMismatchAsync(cancellation);
        if (hasMismatch)
        {
            _checkRequested.Notify();
        }

        return !hasMismatch;
    }

    /// <summary>Reports the rows that the last rebuild has not overwritten; null if there are none.</summary>
    public WorkHealth? FindLeftoverRows()
    {
        var latest = catalog.Queries.FirstOrDefault(plan => plan.Id == query.Id) ?? query;
        var count = MarkedLog.GetMark(latest, query.Sink.Topic).LeftoverRows;
        return count == 0 ? null : WorkHealth.Unverified(RecoveryPlanner.DescribeLeftoverRows(query, count));
    }

    /// <summary>Finds the inputs of which the query needs every record; null if there are none.</summary>
    public HashSet<string>? FindGaplessTopics()
    {
        var topics = query.Sources.Select(source => source.Topic)
            .Where(topic => StateCheck.NeedsAllRecords(query, topic))
            .ToHashSet();
        return topics.Count > 0 ? topics : null;
    }

    /// <inheritdoc cref="FileQueryTopics.FormatCommitEntry"/>
    public string? FormatCommitEntry() => _fileTopics?.FormatCommitEntry();

    /// <inheritdoc cref="SharedCatalog.FindCutGroup"/>
    public string? FindCutGroup(string topic) => catalog.FindCutGroup(topic, options);

    /// <summary>Called before the query's consumer skips records that were deleted.</summary>
    /// <exception cref="SqlException">The results would lack those records for ever.</exception>
    public void CheckSkip(TopicPartition partition, long offset, long nextOffset)
    {
        if (StopsAtGap(partition.Topic) && StateCheck.FindGap(query, partition, offset, nextOffset) is { } gap)
        {
            throw RecoveryPlanner.CreateStopError(query, gap);
        }
    }

    private bool StopsAtGap(string topic) => catalog.CanRecover && StateCheck.NeedsAllRecords(query, topic);

    private void PublishStatus(WorkHealth? hold, bool isChecking)
    {
        if (hold != _hold || isChecking != _isChecking)
        {
            // Readers must never see the query as both checked and free while it is neither.
            _isChecking = true;
            _hold = hold;
            _isChecking = isChecking;
            catalog.Changes.Notify();
        }
    }

    private bool IsBehindRebuild() =>
        catalog.Queries.Any(other => other.Rebuild is not null && catalog.Precedes(other, query));

    private async Task<WorkHealth?> FindHoldAsync(bool isRunning, CancellationToken cancellation)
    {
        if (await client.Admin.FindStandbyReasonAsync([query.Sink.Topic], isRunning, cancellation) is { } reason)
        {
            return WorkHealth.Waiting(reason);
        }

        var inputs = query.Sources.Select(source => source.Topic).Distinct().ToList();
        var standbys = await client.Admin.DescribeStandbyAsync(inputs, null, cancellation);
        if (standbys.Values.Any(standby => standby.Role == SiteRole.Restoring))
        {
            return WorkHealth.Waiting("The restore of a topic that the query reads is unfinished.");
        }

        if (await RollingUpgrade.FindHoldAsync(client.Admin, query, _group, cancellation) is { } upgradeHold)
        {
            return upgradeHold;
        }

        return IsBehindRebuild() ? WorkHealth.Waiting("A query that feeds this one is being rebuilt.") : null;
    }

    /// <returns>Whether the state fits.</returns>
    private async Task<bool> CheckOrRecoverAsync(CancellationToken cancellation)
    {
        if (!query.IsRebuildable)
        {
            return true;
        }

        if (query.View is not null)
        {
            await new ViewTopics(client).FindTopicIdAsync(query.Sink.Topic, cancellation);
        }

        var check = await StateCheck.ReadAsync(client, query, _group, cancellation);
        if (await check.FindMismatchAsync(cancellation) is not null)
        {
            await RecoverAsync(cancellation);
            return false;
        }

        if (FindFileQueryError(check) is { } error)
        {
            throw error;
        }

        if (_fileTopics is not null)
        {
            await _fileTopics.CheckUnusedTopicsAsync(check, cancellation);
        }

        if (catalog.CanRecover && check.FindUnreadLoss() is { } loss)
        {
            throw RecoveryPlanner.CreateStopError(query, loss);
        }

        if (await new TakeoverCheck(client, check).FindErrorAsync(cancellation) is { } takeoverError)
        {
            throw takeoverError;
        }

        if (!check.HasOffsets)
        {
            // The group may be gone because another node has begun a rebuild.
            await catalog.CatchUpAsync(cancellation);
        }

        return true;
    }

    private async Task RecoverAsync(CancellationToken cancellation)
    {
        await Task.Delay(ConfirmationDelay, cancellation);

        // The same event has probably hit the queries that feed this one, and they go first.
        await catalog.WhenAsync(
            () => !catalog.Queries.Any(other => isChecking(other) && catalog.Precedes(other, query)), cancellation);
        if (await FindHoldAsync(isRunning: false, cancellation) is not null)
        {
            return;
        }

        var check = await StateCheck.ReadAsync(client, query, _group, cancellation);
        if (await check.FindMismatchAsync(cancellation) is not { } mismatch)
        {
            return;
        }

        if (!catalog.CanRecover)
        {
            throw FileQueryRecovery.CreateStopError(query, mismatch, options);
        }

        var planner = new RecoveryPlanner(client, catalog, check);
        if (await planner.FindObstacleAsync(options, cancellation) is { } obstacle)
        {
            throw RecoveryPlanner.CreateStopError(query, mismatch, obstacle);
        }

        Rebuilding(logger, query.Id, mismatch.Reason);
        await catalog.WriteStepAsync(query, planner.CreateRebuild(isAutomatic: true), cancellation);
        cancellation.ThrowIfCancellationRequested();
        throw new SqlException($"The rebuild of {query.Sink.Name} was not carried out. The node's log says why.");
    }

    private async Task FinishRebuildAsync(CancellationToken cancellation)
    {
        if (!IsRebuilding)
        {
            return;
        }

        var progress = new QueryProgress(client, query, _group, HoldInterval, mayContinue: () => IsRebuilding);
        if (await progress.TryCatchUpAsync(cancellation))
        {
            await catalog.WriteStepAsync(query, await CreateLastStepAsync(cancellation), cancellation);
        }
    }

    private async Task<RecoverQuery> CreateLastStepAsync(CancellationToken cancellation)
    {
        var topic = query.Sink.Topic;
        var marks = new Dictionary<string, LogMark>();
        if (MarkedLog.GetMark(query, topic) is { KeepsRows: true } mark)
        {
            var count = await new LogScanner(client, cancellation).CountLeftoverRowsAsync(topic, mark, options);
            marks[topic] = mark with { KeepsRows = false, RebuildStarts = null, LeftoverRows = count };
        }

        return new RecoverQuery(query.Id, query.Group, RecoveryStep.CaughtUp) { Logs = marks };
    }

    private async Task CheckPeriodicallyAsync(CancellationToken cancellation)
    {
        do
        {
            await Task.WhenAny(_checkRequested.Next(), Task.Delay(CheckInterval, cancellation));
            cancellation.ThrowIfCancellationRequested();
        }
        while (await MayContinueAsync(cancellation));
    }

    private async Task<bool> MayContinueAsync(CancellationToken cancellation) =>
        _owners?.FindDenial(query) is null
        && await FindHoldAsync(isRunning: true, cancellation) is null
        && !await HasMismatchAsync(cancellation);

    private async Task<bool> HasMismatchAsync(CancellationToken cancellation)
    {
        if (!query.IsRebuildable)
        {
            return false;
        }

        var check = await StateCheck.ReadAsync(client, query, _group, cancellation);
        await RefreshGrownInputsAsync(check, cancellation);
        return FindFileQueryError(check) is not null || await check.FindMismatchAsync(cancellation) is not null;
    }

    /// <summary>A consumer would take minutes to notice new partitions by itself.</summary>
    private async Task RefreshGrownInputsAsync(StateCheck check, CancellationToken cancellation)
    {
        var known = client.Cluster.View.Topics;
        if (check.Inputs.Any(log => log.Topic.Partitions.Count > known.GetValueOrDefault(log.Name)?.Partitions.Length))
        {
            await client.Cluster.RefreshAsync(cancellation);
        }
    }

    private SqlException? FindFileQueryError(StateCheck check) =>
        FileQueryRecovery.FindForkError(check, options) ?? _fileTopics?.FindRecreationError(check);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The query {Query} is rebuilt from its input: {Reason}")]
    private static partial void Rebuilding(ILogger log, string query, string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "The query {Query} cannot be checked now: {Reason}")]
    private static partial void NotChecked(ILogger log, string query, string reason);
}
