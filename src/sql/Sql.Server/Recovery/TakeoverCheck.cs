using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>Finds input that only ksqlDB has counted, before the first run of a query that was taken over.</summary>
internal sealed class TakeoverCheck(MilenaClient client, StateCheck check)
{
    private readonly Plan _query = check.Query;

    /// <returns>Null if the query may recompute its results.</returns>
    public async Task<SqlException?> FindErrorAsync(CancellationToken cancellation)
    {
        var isFirstRun = _query is { IsTakenOver: true, Logs: null, Topology.Stores.Count: > 0 } && !check.HasOffsets;
        if (!isFirstRun || check.Sink is not { } sink || !await check.HasUsedAsync(sink, cancellation))
        {
            return null;
        }

        // Windows get no exception: their grace, a session's length and late records can all reach the deleted part.
        var streams = check.Inputs.Where(log => StateCheck.NeedsAllRecords(_query, log.Name));
        foreach (var stream in streams)
        {
            if (await FindLossAsync(stream, cancellation) is { } loss)
            {
                return CreateError(loss);
            }
        }

        return null;
    }

    /// <returns>A clause for the user; null if no record is known to be gone.</returns>
    private async Task<string?> FindLossAsync(MarkedLog stream, CancellationToken cancellation)
    {
        if (stream.HasLostStart(check.LogStarts))
        {
            return $"the topic {stream.Name} no longer has all records";
        }

        var policy = await CleanupPolicy.FindAsync(client, stream.Name, cancellation);
        if (!CleanupPolicy.IsCompacted(policy))
        {
            return null;
        }

        var hasGap = await new LogScanner(client, cancellation).HasUnusedOffsetAsync(stream.Name);
        return hasGap ? $"compaction may have removed records from {stream.Name}" : null;
    }

    private SqlException CreateError(string loss)
    {
        var resume = RecoveryPlanner.FormatResume(_query);
        return new SqlException(
            $"{_query.Sink.Name} cannot be kept current: it cannot read ksqlDB's state, and {loss}. "
                + "Both choices count only the records that remain, so lower totals would "
                + $"overwrite ksqlDB's. Run {resume} REBUILD; to delete all rows first. Or run {resume} KEEP STATE; "
                + "to keep each row until a record changes it.");
    }
}
