using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Status;

/// <summary>Keeps a <see cref="QueryTracker"/> for each query, and samples the ends of all their inputs.</summary>
/// <remarks>
/// Samples show how long a record has waited. Its timestamp does not, because a producer may choose any.
/// </remarks>
internal sealed partial class QueryTrackers(
    MilenaClient client, SqlOptions options, SharedCatalog catalog, ILogger logger, CancellationToken stopping)
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a record may wait beyond the waits that its query's settings ask for.</summary>
    private static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<string, QueryTracker> _trackersByGroup = [];

    public Task Start() =>
        SupervisedLoop.Restarts((error, _) => NotSampled(logger, error.Message)).Start(SampleInputsAsync, stopping);

    public QueryTracker GetTracker(Plan query) => _trackersByGroup.GetOrAdd(
        options.GroupOf(query), group => new QueryTracker(client, group, query.Topology, GetMaxLag(query), stopping));

    private TimeSpan GetMaxLag(Plan query)
    {
        try
        {
            var settings = QueryOptions.Of(query, new SqlSettings(options.Settings), NullLoggerFactory.Instance);
            return MaxLag + settings.CommitInterval + settings.MaxTaskIdle;
        }
        catch (SqlException)
        {
            // The query fails with the same error, and reports it.
            return MaxLag;
        }
    }

    private async Task SampleInputsAsync()
    {
        while (true)
        {
            await Task.Delay(SampleInterval, stopping);
            var queries = catalog.Queries;
            foreach (var ended in _trackersByGroup.Keys.Except(queries.Select(options.GroupOf)))
            {
                _trackersByGroup.TryRemove(ended, out _);
            }

            if (queries.Count == 0)
            {
                await catalog.WhenAsync(() => catalog.Queries.Count > 0, stopping);
                continue;
            }

            // One request serves all trackers, so they stay due together.
            var trackers = queries.Select(GetTracker).ToList();
            if (!trackers.Exists(tracker => tracker.IsSampleDue))
            {
                continue;
            }

            var topics = trackers.SelectMany(tracker => tracker.Topics);
            var sample = await InputEnds.FetchAsync(client.Admin, topics, stopping);
            trackers.ForEach(tracker => tracker.AddSample(sample));
        }
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "The lag of queries cannot be measured: {Reason}")]
    private static partial void NotSampled(ILogger log, string reason);
}
