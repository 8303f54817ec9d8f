using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>Reports this node's progress in restoring state to the other nodes, and keeps their reports.</summary>
/// <param name="self">The address of this node.</param>
/// <param name="restoring">Returns the stores that this node is restoring now, with their queries.</param>
internal sealed partial class LagReports(
    string self,
    PeerNodes others,
    Func<IReadOnlyList<Plan>> queries,
    Func<IEnumerable<(string Query, RestoreProgress Progress)>> restoring,
    ILogger logger)
{
    /// <summary>ksqlDB's default for <c>ksql.lag.reporting.send.interval.ms</c>.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, StoreLags> _lagsByNode = [];
    private bool _wasLagging;

    /// <summary>Stores the report of another node. A report from a node that runs no query is ignored.</summary>
    /// <exception cref="ClientException">The cluster does not say which nodes run queries.</exception>
    public async Task StoreReportAsync(string host, StoreLags lags, CancellationToken cancellation)
    {
        if (!others.IsKnown(host))
        {
            await others.RefreshAsync(queries(), cancellation);
        }

        if (others.IsKnown(host))
        {
            _lagsByNode[host] = lags;
        }
    }

    /// <summary>The lags of the stores that a node is restoring. Fully restored stores are not listed.</summary>
    public StoreLags GetLags(string node)
    {
        if (node != self)
        {
            return _lagsByNode.GetValueOrDefault(node) ?? new StoreLags(new Dictionary<string, PartitionLags>(), 0);
        }

        var lagsByStore = restoring()
            .GroupBy(entry => $"{entry.Query}#{entry.Progress.Store}", entry => entry.Progress)
            .ToDictionary(store => store.Key, ToPartitionLags);
        return new StoreLags(lagsByStore, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
    }

    /// <summary>
    /// Reports periodically while state is being restored, and once more when the restore is complete.
    /// </summary>
    public Task Start(CancellationToken stopping) =>
        SupervisedLoop.Restarts((error, _) => NotPublished(logger, error.Message))
            .Start(() => ReportPeriodicallyAsync(stopping), stopping);

    public LagReport CreateReport() => new(self, GetLags(self));

    private static PartitionLags ToPartitionLags(IEnumerable<RestoreProgress> partitions)
    {
        var lags = new Dictionary<string, Lag>();
        foreach (var progress in partitions)
        {
            var lag = new Lag(progress.Position, progress.End, Math.Max(0, progress.End - progress.Position));
            lags.TryAdd(progress.Partition.ToString(CultureInfo.InvariantCulture), lag);
        }

        return new PartitionLags(lags);
    }

    private async Task ReportPeriodicallyAsync(CancellationToken stopping)
    {
        while (true)
        {
            await Task.Delay(Interval, stopping);
            var localLags = GetLags(self);
            var isLagging = localLags.Stores.Count > 0;
            if (isLagging || _wasLagging)
            {
                await others.RefreshAsync(queries(), stopping);
                await others.ReportAsync(new LagReport(self, localLags), stopping);
            }

            _wasLagging = isLagging;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Debug, Message = "Other nodes do not hear how far the state of queries is: {Reason}")]
    private static partial void NotPublished(ILogger log, string reason);
}

/// <summary>The body of <c>POST /heartbeat</c>.</summary>
/// <param name="Host">The address of the sending node, as <c>host:port</c>.</param>
internal sealed record Heartbeat(
    [property: JsonPropertyName("hostInfo")] string? Host, [property: JsonPropertyName("timestamp")] long Timestamp);

/// <summary>The body of <c>POST /lag</c>.</summary>
/// <param name="Host">The address of the sending node, as <c>host:port</c>.</param>
internal sealed record LagReport(
    [property: JsonPropertyName("ksqlHost")] string? Host,
    [property: JsonPropertyName("hostStoreLags")] StoreLags? Lags)
{
    /// <summary>The ids of queries that have just failed.</summary>
    [JsonPropertyName("failedQueries")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? FailedQueries { get; init; }
}

/// <param name="Stores">By query and store, as <c>query#store</c>.</param>
internal sealed record StoreLags(
    [property: JsonPropertyName("stateStoreLags"), JsonRequired] IReadOnlyDictionary<string, PartitionLags> Stores,
    [property: JsonPropertyName("updateTimeMs")] long UpdatedMs);

internal sealed record PartitionLags(
    [property: JsonPropertyName("lagByPartition"), JsonRequired] IReadOnlyDictionary<string, Lag> ByPartition);

internal sealed record Lag(
    [property: JsonPropertyName("currentOffsetPosition")] long Position,
    [property: JsonPropertyName("endOffsetPosition")] long End,
    [property: JsonPropertyName("offsetLag")] long Offsets);

[JsonSerializable(typeof(Heartbeat))]
[JsonSerializable(typeof(LagReport))]
internal sealed partial class ReportJson : JsonSerializerContext;
