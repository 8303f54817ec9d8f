using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Warns if the first results of a new query are older than their topic's retention. Results keep the times of their
/// records, so the brokers would delete them within minutes.
/// </summary>
internal sealed partial class ExpiryWarning(MilenaClient client, Engine engine, ITopicReader reader, ILogger logger)
{
    /// <summary>How many of a stream's first rows are read to find the times in a column.</summary>
    private const int SampleRows = 100;

    /// <returns>Null if no result is known to expire at once.</returns>
    public async Task<string?> FindAsync(AddQuery query, TimeSpan timeout, CancellationToken cancellation)
    {
        var topicsReadFromEnd = QueryOptions.FindTopicsReadFromEnd(query).ToHashSet();
        var sources = query.Planned?.From.Sources ?? query.PlannedView!.Value.View.Sources;
        var streams = sources.Where(source => !source.IsTable && !topicsReadFromEnd.Contains(source.Topic)).ToList();
        if (streams.Count == 0)
        {
            return null;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(timeout);
        try
        {
            return await CompareWithRetentionAsync(streams, query.Sink, limit.Token);
        }
        catch (Exception e) when (e is not OperationCanceledException || !cancellation.IsCancellationRequested)
        {
            // The query exists already, so its statement must not fail.
            NotChecked(logger, query.Sink.Name, e.Message);
            return null;
        }
    }

    /// <returns>Null if the topic deletes no record by its age.</returns>
    public static async Task<long?> FindRetentionMsAsync(
        AdminClient admin, string topic, CancellationToken cancellation)
    {
        var settings = await admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation);
        var policy = settings.GetValueOrDefault("cleanup.policy")?.Value ?? "";
        var retention = settings.GetValueOrDefault("retention.ms")?.Value;
        if (!policy.Contains("delete", StringComparison.Ordinal)
            || !long.TryParse(retention, CultureInfo.InvariantCulture, out var retentionMs))
        {
            return null;
        }

        return retentionMs >= 0 ? retentionMs : null;
    }

    private static string Quote(string name) => $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    private async Task<string?> CompareWithRetentionAsync(
        List<Source> streams, Source sink, CancellationToken cancellation)
    {
        if (await FindRetentionMsAsync(client.Admin, sink.Topic, cancellation) is not { } retentionMs)
        {
            return null;
        }

        var expiredBeforeMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - retentionMs;
        foreach (var stream in streams)
        {
            if (await FindFirstTimeMsAsync(stream, sink, cancellation) < expiredBeforeMs)
            {
                return $"{stream.Name} has records that are older than the retention of the topic {sink.Topic}. "
                    + "Results keep their records' times, so these may be deleted within minutes. To keep them, set "
                    + "that topic's retention.ms to -1, or create the query again with RETENTION_MS=-1.";
            }
        }

        return null;
    }

    /// <returns>Null if the stream is empty, or the query computes the time.</returns>
    private async Task<long?> FindFirstTimeMsAsync(Source stream, Source sink, CancellationToken cancellation)
    {
        if (sink.TimeColumn is { } name)
        {
            var type = stream.Values.FirstOrDefault(column => column.Name == name)?.Type;
            var isCopied = type == SqlType.Bigint || type == SqlType.Timestamp;
            return isCopied ? await SampleColumnAsync(stream, name, cancellation) : null;
        }

        if (stream.TimeColumn is not null)
        {
            return await SampleColumnAsync(stream, "ROWTIME", cancellation);
        }

        var first = await client.Admin.ListOffsetsAsync(
            stream.Topic, OffsetSpec.At(DateTimeOffset.UnixEpoch), cancellation: cancellation);
        return first.Values.Min(found => found.Timestamp?.ToUnixTimeMilliseconds());
    }

    private async Task<long?> SampleColumnAsync(Source stream, string column, CancellationToken cancellation)
    {
        var select = (Select)engine.Parse($"SELECT {Quote(column)} FROM {Quote(stream.Name)} LIMIT {SampleRows};")[0];
        var rows = await engine.Ask(select, reader).Rows.ToListAsync(cancellation);
        return rows.Select(row => row[0] as long?).Where(timeMs => timeMs >= 0).Min();
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "The age of the results in {Sink} is not known: {Reason}")]
    private static partial void NotChecked(ILogger log, string sink, string reason);
}
