using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>Finds input that only ksqlDB has counted, before the first run of a query that was taken over.</summary>
internal sealed class TakeoverCheck(StateCheck check)
{
    private readonly Plan _query = check.Query;

    /// <returns>Null if the query may recompute its results.</returns>
    public async Task<SqlException?> FindErrorAsync(CancellationToken cancellation)
    {
        var isFirstRun = _query is { IsTakenOver: true, Logs: null, Topology.Stores.Count: > 0 } && !check.HasOffsets;
        if (!isFirstRun || check.Sink is not { } sink)
        {
            return null;
        }

        // Windows get no exception: their grace, a session's length and late records can all reach the deleted part.
        var trimmedStream = check.Inputs
            .FirstOrDefault(log => StateCheck.NeedsAllRecords(_query, log.Name) && log.HasLostStart(check.LogStarts));
        if (trimmedStream is null || !await check.HasUsedAsync(sink, cancellation))
        {
            return null;
        }

        return CreateError(trimmedStream);
    }

    private SqlException CreateError(MarkedLog stream)
    {
        var resume = RecoveryPlanner.FormatResume(_query);
        return new SqlException(
            $"{_query.Sink.Name} cannot be kept current: it cannot read ksqlDB's state, and the topic {stream.Name} no "
                + "longer has all records. Both choices count only the records that remain, so lower totals would "
                + $"overwrite ksqlDB's. Run {resume} REBUILD; to delete all rows first. Or run {resume} KEEP STATE; "
                + "to keep each row until a record changes it.");
    }
}
