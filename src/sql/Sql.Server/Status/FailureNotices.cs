using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Status;

/// <summary>Tells the other nodes at once when a query fails on this one, and keeps their notices.</summary>
/// <remarks>
/// A notice only bridges the seconds until the query's lag shows. It then expires, because another node may have taken
/// the work over.
/// </remarks>
internal sealed partial class FailureNotices(
    SharedCatalog catalog,
    IReadOnlyDictionary<string, PersistentQuery> running,
    PeerNodes others,
    LagReports reports,
    ILogger logger)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(8);
    private static readonly Backoff DiscoveryBackoff = new(TimeSpan.FromSeconds(5), TimeSpan.FromMinutes(1));

    private readonly ConcurrentDictionary<string, (Plan Query, long ReceivedAt)> _notices = [];

    /// <summary>Found ahead of a failure, which starts a rebalance and so hides the members of its group.</summary>
    private volatile IReadOnlyList<string> _recipients = [];

    public IReadOnlyList<string> Recipients => _recipients;

    public Task Start(CancellationToken stopping)
    {
        var loop = SupervisedLoop.Restarts((error, _) => NotSent(logger, error.Message));
        return Task.WhenAll(
            loop.Start(() => FindRecipientsAsync(stopping), stopping),
            loop.Start(() => SendNoticesAsync(stopping), stopping));
    }

    public void StoreNotices(IReadOnlyList<string> failedQueries)
    {
        foreach (var query in catalog.Queries.Where(query => failedQueries.Contains(query.Id)))
        {
            _notices[query.Id] = (query, Stopwatch.GetTimestamp());
        }
    }

    /// <summary>False once a statement has changed the query, for example by resuming it.</summary>
    public bool HasFailedElsewhere(Plan query) =>
        _notices.TryGetValue(query.Id, out var notice)
        && ReferenceEquals(notice.Query, query)
        && Stopwatch.GetElapsedTime(notice.ReceivedAt) < Lifetime;

    public void Forget(Plan query) => _notices.TryRemove(query.Id, out _);

    private async Task FindRecipientsAsync(CancellationToken stopping)
    {
        var unchangedRounds = 0L;
        while (true)
        {
            await catalog.WhenAsync(() => catalog.Queries.Count > 0, stopping);
            await DiscoveryBackoff.WaitAsync(unchangedRounds + 1, stopping);
            var members = await others.ListMembersAsync(catalog.Queries, stopping);
            if (members.Count > 0 && !members.ToHashSet().SetEquals(_recipients))
            {
                _recipients = members;
                unchangedRounds = 0;
            }
            else
            {
                unchangedRounds++;
            }
        }
    }

    private async Task SendNoticesAsync(CancellationToken stopping)
    {
        var sent = new HashSet<(string Query, DateTimeOffset? At)>();
        while (true)
        {
            var changed = catalog.Changes.Next();
            var failures = running.Where(query => query.Value.HasFailed)
                .Select(query => (Query: query.Key, query.Value.LastError?.At))
                .ToHashSet();
            var unsent = failures.Except(sent).Select(failure => failure.Query).ToList();
            if (unsent.Count > 0)
            {
                await others.ReportAsync(Recipients, reports.CreateReport() with { FailedQueries = unsent }, stopping);
            }

            sent = failures;
            RemoveExpiredNotices();
            await changed.WaitAsync(stopping);
        }
    }

    private void RemoveExpiredNotices()
    {
        foreach (var expired in _notices.Where(notice => !HasFailedElsewhere(notice.Value.Query)))
        {
            _notices.TryRemove(expired);
        }
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "Other nodes do not hear that a query has failed: {Reason}")]
    private static partial void NotSent(ILogger log, string reason);
}
