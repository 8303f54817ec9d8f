using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>Finds input that only ksqlDB has counted, before the first run of a query that was taken over.</summary>
internal sealed class TakeoverCheck(AdminClient admin, StateCheck check)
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

        var trimmedStreams = check.Inputs
            .Where(log => StateCheck.NeedsAllRecords(_query, log.Name) && log.HasLostStart(check.LogStarts));
        foreach (var stream in trimmedStreams)
        {
            if (!await OutlastsWindowsAsync(stream, cancellation) && await check.HasUsedAsync(sink, cancellation))
            {
                return CreateError(stream);
            }
        }

        return null;
    }

    /// <summary>Whether a stream keeps its records as long as the query and its table keep their windows.</summary>
    private async Task<bool> OutlastsWindowsAsync(MarkedLog stream, CancellationToken cancellation)
    {
        if (_query.Query.Window is not { } window)
        {
            return false;
        }

        var stateRetention = window.Retention ?? window.Size + window.Grace.GetValueOrDefault();
        var streamMs = await FindRetentionMsAsync(stream.Name, cancellation);
        var tableMs = await FindRetentionMsAsync(_query.Sink.Topic, cancellation);
        var isRetentionLongEnough = streamMs >= stateRetention.TotalMilliseconds && streamMs >= tableMs;
        return isRetentionLongEnough && !await MayLackRecentRecordsAsync(stream, stateRetention, cancellation);
    }

    /// <summary>A size limit or a request can delete records long before their retention ends.</summary>
    private async Task<bool> MayLackRecentRecordsAsync(MarkedLog stream, TimeSpan age, CancellationToken cancellation)
    {
        var firstRecords = await admin.ListOffsetsAsync(
            stream.Name, OffsetSpec.At(DateTimeOffset.UnixEpoch), cancellation: cancellation);
        var now = DateTimeOffset.UtcNow;
        return firstRecords
            .Where(first => check.LogStarts.GetValueOrDefault(new TopicPartition(stream.Name, first.Key)) > 0)
            .Any(first => now - first.Value.Timestamp < age);
    }

    /// <returns>Null if there is no limit, or no permission to read it.</returns>
    private async Task<long?> FindRetentionMsAsync(string topic, CancellationToken cancellation)
    {
        try
        {
            return await ExpiryWarning.FindRetentionMsAsync(admin, topic, cancellation);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAuthorizationFailed)
        {
            return null;
        }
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
