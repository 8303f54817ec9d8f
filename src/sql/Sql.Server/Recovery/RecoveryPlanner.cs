using System.Security.Cryptography;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>Decides whether a query may rebuild by itself, and creates the steps that continue it.</summary>
internal sealed class RecoveryPlanner(MilenaClient client, SharedCatalog catalog, StateCheck check)
{
    private readonly Plan _query = check.Query;

    private string? MissingTopic => _query.Sources.Append(_query.Sink)
        .Select(source => source.Topic)
        .FirstOrDefault(topic => !check.Logs.ContainsKey(topic));

    private IEnumerable<MarkedLog> GrownInputs => check.ResizedInputs.Where(log => !log.IsAnotherLog);

    /// <summary>Whether the query can bring the records of a key together from any partitions.</summary>
    private bool CanRepartition => _query is { View: null, Query.GroupBy.Count: > 0, Sources: [{ IsTable: false }] };

    /// <param name="obstacle">Why the query does not rebuild by itself; null if the mismatch says it.</param>
    public static SqlException CreateStopError(Plan query, Mismatch mismatch, string? obstacle = null)
    {
        var resume = FormatResume(query);
        var effect = query.IsCumulative ? "replace its rows by those" : "write again all results";
        List<string> sentences = [$"{query.Sink.Name} cannot be kept current: {mismatch.Reason}."];
        if (obstacle is not null)
        {
            sentences.Add($"It does not rebuild by itself, because {obstacle}.");
        }

        sentences.Add($"Run {resume} REBUILD; to {effect} of the records that remain.");
        if (mismatch.CanKeepState)
        {
            sentences.Add($"Or run {resume} KEEP STATE; to continue, though records may be missing or count twice.");
        }

        return new SqlException(string.Join(' ', sentences));
    }

    public static string DescribeLeftoverRows(Plan query, long count) =>
        $"The query runs, but its rebuild has not computed {count} of its table's rows. They come from other "
        + $"producers, or from records that are gone. Run {FormatResume(query)} KEEP STATE; to keep them, "
        + $"or {FormatResume(query)} REBUILD; to delete them.";

    /// <returns>Why a rebuild could lose or double results; null if it cannot.</returns>
    public async Task<string?> FindObstacleAsync(SqlOptions options, CancellationToken cancellation)
    {
        if (MissingTopic is { } missing)
        {
            return $"the topic {missing} must first be created again";
        }

        var obstacle = FindGrownTableObstacle() ?? FindQueryObstacle();
        foreach (var input in check.Inputs)
        {
            obstacle ??= await FindInputObstacleAsync(input, cancellation);
        }

        return obstacle
            ?? await FindSinkObstacleAsync(check.Sink!, cancellation)
            ?? await FindForeignRowsAsync(check.Sink!, options, cancellation);
    }

    /// <param name="isAutomatic">
    /// Others may write to a table too, so only a user may have its rows deleted. A view owns its topic.
    /// </param>
    public RecoverQuery CreateRebuild(bool isAutomatic)
    {
        var sink = check.Sink!;
        var marks = check.Inputs.Union([sink]).ToDictionary(log => log.Name, log => log.CreateMark(check.LogStarts));
        if (isAutomatic && _query is { View: null, Sink.IsTable: true })
        {
            marks[sink.Name] = marks[sink.Name] with { KeepsRows = true };
        }

        var step = _query.Outdated is null ? RecoveryStep.Rebuild : RecoveryStep.Upgrade;
        return new RecoverQuery(_query.Id, _query.Group, step)
        {
            // Random, because a backup or a mirror may have brought the group of another site's rebuild.
            NewGroup = $"{_query.Id}_{RandomNumberGenerator.GetHexString(12, lowercase: true)}",
            Logs = marks,
            AlwaysRepartitions = CanRepartition && check.ResizedInputs.Any(),
        };
    }

    /// <summary>Creates the step that a user has chosen.</summary>
    /// <exception cref="SqlException">The step would not continue the query.</exception>
    public async Task<RecoverQuery> CreateStepAsync(RecoveryChoice choice, CancellationToken cancellation)
    {
        var acceptsDrops = choice != RecoveryChoice.Rebuild && check.Drops.AreResultsWrong;
        if (_query.Problem is null && !_query.IsRebuildable && !acceptsDrops)
        {
            throw new SqlException($"The query {_query.Id} has no state. Use RESUME without REBUILD or KEEP STATE.");
        }

        // The user may not be allowed to see the query's sources, so these errors name no topic.
        if (MissingTopic is not null)
        {
            throw new SqlException($"A topic of the query {_query.Id} does not exist. Create it first.");
        }

        var standby = await client.Admin.FindStandbyReasonAsync([_query.Sink.Topic], isRunning: true, cancellation);
        if (standby is not null)
        {
            throw new SqlException(standby);
        }

        if (choice == RecoveryChoice.Rebuild && FindGrownTableObstacle() is { } obstacle)
        {
            throw new SqlException($"The query {_query.Id} cannot be rebuilt: {obstacle}.");
        }

        if (choice == RecoveryChoice.Rebuild)
        {
            return CreateRebuild(isAutomatic: false);
        }

        if (await check.FindMismatchAsync(cancellation) is { CanKeepState: false })
        {
            throw new SqlException($"The state of the query {_query.Id} cannot be kept. EXPLAIN says why.");
        }

        var logs = check.Inputs.Union([check.Sink!, .. check.RepartitionTopics]);
        return new RecoverQuery(_query.Id, _query.Group, RecoveryStep.KeepState)
        {
            Logs = logs.ToDictionary(log => log.Name, CreateKeptMark),
        };
    }

    public static string FormatResume(Plan query) =>
        $"RESUME `{query.Id.Replace("`", "``", StringComparison.Ordinal)}`";

    private LogMark CreateKeptMark(MarkedLog log)
    {
        var mark = log.CreateMark(check.LogStarts) with
        {
            IsIncomplete = log.Mark.IsIncomplete || log.IsAnotherLog || log.HasLostStart(check.LogStarts),
            KeepsRows = log.Mark.KeepsRows,
            RebuildStarts = log.Mark.RebuildStarts,
        };

        // Keeping the state does not make a table's earlier rows the query's own.
        var mayHaveForeignRows = _query.View is null && !_query.Reads(log.Name) && log.Name == _query.Sink.Topic;
        return mayHaveForeignRows && log.Mark.Starts.Count == 0 ? mark with { Starts = [] } : mark;
    }

    /// <summary>No rebuild helps a query for which a key in two partitions counts as two.</summary>
    private string? FindGrownTableObstacle()
    {
        if (check.HasSinkGrown)
        {
            return "its own topic must first be deleted and created again";
        }

        var tables = _query.Sources.Where(source => source.IsTable).Select(source => source.Topic);
        var hasOneRowPerKey = _query.View is not null;
        if (_query.IsCumulative && !hasOneRowPerKey && GrownInputs.Any(log => tables.Contains(log.Name)))
        {
            return "a table that it reads has got more partitions, so a key could count twice. "
                + "That table's topic must first be created and filled again";
        }

        return null;
    }

    private string? FindQueryObstacle()
    {
        var sink = _query.Sink;
        var canReadersRebuild = sink.View is not null && catalog.FindReaders(sink.Topic).All(plan => plan.IsCumulative);
        if (!sink.IsTable && !canReadersRebuild)
        {
            return "its readers would get all its rows a second time";
        }

        if (catalog.FindWriters(sink.Topic).Count() > 1)
        {
            return "another query writes to its topic too";
        }

        var isLookupJoin = _query.View is null && _query.Sources.DistinctBy(source => source.IsTable).Count() > 1;
        if (isLookupJoin)
        {
            return "a table may no longer have the rows that its join has looked up";
        }

        if (GrownInputs.FirstOrDefault() is not { } resized)
        {
            return null;
        }

        var dependsOnPartitions = _query.View is null && !CanRepartition;
        return dependsOnPartitions ? $"a key that is in two partitions of {resized.Name} would count as two" : null;
    }

    private async Task<string?> FindInputObstacleAsync(MarkedLog input, CancellationToken cancellation)
    {
        if (!input.Partitions.All(check.LogStarts.ContainsKey))
        {
            return $"a partition of {input.Name} has no leader";
        }

        // If the sink is new as well, both may be copies with other offsets, which hide what retention has deleted.
        if (input.IsAnotherLog && (check.Sink!.IsAnotherLog || !check.ReflectsContentsOf(input)))
        {
            return $"the new topic {input.Name} may lack records that it has counted";
        }

        var policy = await CleanupPolicy.FindAsync(client, input.Name, cancellation);
        var isStream = StateCheck.NeedsAllRecords(_query, input.Name);
        if (isStream && policy is null)
        {
            return $"the server needs DescribeConfigs on {input.Name} to rule out compaction";
        }

        if (isStream && CleanupPolicy.IsCompacted(policy))
        {
            return $"compaction may have removed records from {input.Name}";
        }

        var keepsAllRows = !isStream && policy == "compact";
        var hasLostRecords = input.Mark.IsIncomplete || input.HasLostStart(check.LogStarts);
        if (hasLostRecords && !keepsAllRows)
        {
            return $"the topic {input.Name} no longer has all records";
        }

        // An incremental backup lacks what was deleted between two of its runs.
        var mayBeRestored = !input.History.Forks.All.IsEmpty && !check.HasOnlyCopiedResults;
        if (!mayBeRestored || CleanupPolicy.IsCompacted(policy))
        {
            return null;
        }

        var hasGap = await new LogScanner(client, cancellation).HasGapBeforeForkAsync(input);
        return hasGap ? $"the copied topic {input.Name} has a gap, where records may be missing" : null;
    }

    /// <remarks>
    /// A view always begins in an empty topic. An outdated table only writes the keys again that it has written before.
    /// </remarks>
    private async Task<string?> FindForeignRowsAsync(MarkedLog sink, SqlOptions options, CancellationToken cancellation)
    {
        if (_query.View is not null || _query.Outdated is not null || sink.IsAnotherLog)
        {
            return null;
        }

        if (sink.Mark.Starts.Count == 0)
        {
            return $"it has not saved where it began in {sink.Name}, which may have rows of others";
        }

        var isShared = await new LogScanner(client, cancellation).HasEarlierRowsAsync(sink, options);
        return isShared ? $"{sink.Name} had rows before the query began, so others may write to it too" : null;
    }

    /// <remarks>A topic that was created again, perhaps by the first write to it, lacks a table's settings.</remarks>
    private async Task<string?> FindSinkObstacleAsync(MarkedLog sink, CancellationToken cancellation)
    {
        if (!sink.IsAnotherLog || _query.Sink is not { IsTable: true, Window: null })
        {
            return null;
        }

        var policy = await CleanupPolicy.FindAsync(client, sink.Name, cancellation);
        return CleanupPolicy.IsCompacted(policy)
            ? null
            : $"{sink.Name} needs {CleanupPolicy.Setting}=compact to keep its rows";
    }
}
