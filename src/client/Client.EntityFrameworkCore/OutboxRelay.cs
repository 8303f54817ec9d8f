using System.Collections.Concurrent;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Milena.Platform;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// Sends the rows of an outbox. Each iteration (a round) acquires the lease, reads the oldest rows, sends them, and
/// deletes the rows that brokers have acknowledged.
/// </summary>
/// <remarks>
/// Each round reads from the start of the table, so it also finds rows that were committed after rows with higher ids.
/// Sends start only in the first third of the lease, and are cancelled at the end of the second third. The last third
/// leaves time to delete the rows before another relay may read them.
/// </remarks>
internal sealed partial class OutboxRelay<TContext>(IServiceProvider services, CommitSignal<TContext> commits)
    : BackgroundService
    where TContext : DbContext
{
    private const int MaxRowsPerRound = 256;
    private static readonly Backoff RetryBackoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));

    private readonly OutboxOptions _options = services.GetRequiredService<IOptions<OutboxOptions>>().Value;
    private readonly MilenaClient _client = commits.Client;
    private readonly TimeProvider _time = Contexts.GetTimeProvider(services);
    private readonly ILogger _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(Outbox));

    private TimeSpan ThirdOfLease => _options.Lease / 3;

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        // Fail the host's startup if the model has no outbox table.
        await services.InScopeAsync((TContext database) => Task.FromResult(database.Table<OutboxRecord>()))
            .ConfigureAwait(false);
        await base.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // A row is deleted when its record is acknowledged, so the application's choice of weaker acks does not apply
        // here.
        await using var client = _client.With(_client.Options with
        {
            CallTimeout = ThirdOfLease,
            RequestTimeout = ThirdOfLease,
            Producer = _client.Options.Producer.WithAllAcks() with
            {
                Linger = TimeSpan.Zero,
                DeliveryTimeout = ThirdOfLease,
            },
        });
        await using var sender = new LaneSender(client);
        var lease = new RelayLease(_options.Lease, _time);
        await SupervisedLoop.Restarts((error, pause) => RoundFailed(_logger, typeof(TContext).Name, pause, error))
            .RunAsync(() => RelayAsync(sender, lease, stoppingToken), stoppingToken).ConfigureAwait(false);
        await SupervisedLoop.Ends(error => NotReleased(_logger, typeof(TContext).Name, error))
            .RunAsync(
                () => services.InScopeAsync((TContext database) => ReleaseLeaseAsync(database, lease)),
                CancellationToken.None)
            .ConfigureAwait(false);
    }

    /// <returns>An unused value, because <c>InScopeAsync</c> requires a result.</returns>
    private static async Task<bool> ReleaseLeaseAsync(DbContext database, RelayLease lease)
    {
        await lease.ReleaseAsync(database).ConfigureAwait(false);
        return false;
    }

    private async Task RelayAsync(LaneSender sender, RelayLease lease, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var hadWork = await services.InScopeAsync(
                (TContext database) => RunRoundAsync(database, sender, lease, stopping)).ConfigureAwait(false);
            if (!hadWork)
            {
                await commits.WaitAsync(_options.PollInterval, _time, stopping).ConfigureAwait(false);
            }
        }
    }

    /// <returns>False if this relay had nothing to do.</returns>
    private async Task<bool> RunRoundAsync(
        TContext database, LaneSender sender, RelayLease lease, CancellationToken stopping)
    {
        var table = database.Table<OutboxRecord>();
        var nowMs = database.NowMs();
        // Ignore retry times beyond the maximum backoff. They were written by an instance whose clock is ahead, and
        // could block rows indefinitely.
        var latestMs = nowMs + (long)RetryBackoff.Max.TotalMilliseconds;
        var rowsInBackoff = table.Where(row => row.RetryAtMs > nowMs && row.RetryAtMs <= latestMs);
        var sendableRows = table.Where(row => !rowsInBackoff.Any(failed => failed.Lane == row.Lane)
            && !rowsInBackoff.Any(failed => failed.HoldsTopic && failed.Topic == row.Topic));
        if (!await sendableRows.AnyAsync(stopping).ConfigureAwait(false))
        {
            // Release the lease while idle. A crash of this instance then delays no other relay, and any instance can
            // send its new records immediately.
            await lease.ReleaseAsync(database).ConfigureAwait(false);
            return false;
        }

        var startedAt = _time.GetTimestamp();
        using var sendTimeout = new CancellationTokenSource(2 * ThirdOfLease, _time);
        if (!await lease.TryHoldAsync(database, stopping).ConfigureAwait(false))
        {
            return false;
        }

        var rows = await sendableRows.AsNoTracking()
            .OrderBy(row => row.Id)
            .Take(MaxRowsPerRound)
            .ToListAsync(stopping)
            .ConfigureAwait(false);
        if (_time.GetElapsedTime(startedAt) > ThirdOfLease)
        {
            throw new TimeoutException(
                $"The database took more than a third of the outbox's Lease of {_options.Lease} to return its rows.");
        }

        ConcurrentBag<long> sentIds = [];
        ConcurrentBag<(OutboxRecord Row, Exception Error)> failures = [];
        await Task.WhenAll(rows.GroupBy(row => row.Topic).Select(SendTopicAsync)).ConfigureAwait(false);

        // Delete the sent rows even if the host is stopping. Otherwise the next relay would send them again.
        var ids = sentIds.ToList();
        await table.Where(row => ids.Contains(row.Id)).ExecuteDeleteAsync(CancellationToken.None).ConfigureAwait(false);
        foreach (var similarFailures in failures.GroupBy(
            failure => (failure.Row.Topic, failure.Row.Failures, failure.Error.Message)))
        {
            await PostponeRowsAsync(
                database,
                [.. similarFailures.Select(entry => entry.Row)],
                similarFailures.First().Error).ConfigureAwait(false);
        }

        return true;

        bool CanStartBatch() => _time.GetElapsedTime(startedAt) <= ThirdOfLease && !stopping.IsCancellationRequested;

        async Task SendTopicAsync(IGrouping<string, OutboxRecord> topic)
        {
            if (await sender.CheckScheduleTopicAsync(topic.Key, topic).ConfigureAwait(false) is { } error)
            {
                failures.Add((topic.First(), error));
                return;
            }

            await Task.WhenAll(topic.GroupBy(row => row.Lane).Select(lane => SendLaneAsync([.. lane])))
                .ConfigureAwait(false);
        }

        async Task SendLaneAsync(List<OutboxRecord> lane)
        {
            var (count, error) = await sender.SendAsync(lane, CanStartBatch, sendTimeout.Token).ConfigureAwait(false);
            foreach (var row in lane.Take(count))
            {
                sentIds.Add(row.Id);
            }

            if (error is not null)
            {
                failures.Add((lane[count], error));
            }
        }
    }

    private async Task PostponeRowsAsync(TContext database, List<OutboxRecord> rows, Exception error)
    {
        // If the error is not caused by the record's content, postpone the whole topic. Every record of the topic would
        // fail the same way, often after a timeout, which would starve the other topics.
        var holdsTopic = error is TimeoutException
            || (error is ClientException failure && !RecordForwarder.IsRejection(failure.Code));
        var ids = rows.ConvertAll(row => row.Id);
        var failures = rows[0].Failures + 1;
        var reason = error.Message.Truncate(Outbox.MaxErrorCharacters);
        var waitMs = (long)RetryBackoff.GetDelay(failures).TotalMilliseconds;
        var retryAtMs = database.NowMs() + waitMs;
        NotSent(_logger, ids.Min(), ids.Count - 1, rows[0].Topic, waitMs, holdsTopic ? "topic" : "key", reason);
        await database.Table<OutboxRecord>().Where(row => ids.Contains(row.Id)).ExecuteUpdateAsync(set => set
            .SetProperty(row => row.Failures, failures).SetProperty(row => row.Error, reason)
            .SetProperty(row => row.RetryAtMs, retryAtMs)
            .SetProperty(row => row.HoldsTopic, holdsTopic)).ConfigureAwait(false);
    }

    [LoggerMessage(
        Level = LogLevel.Error, Message = "The outbox of {Context} cannot be sent, and is tried again in {Pause}")]
    private static partial void RoundFailed(ILogger logger, string context, TimeSpan pause, Exception error);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The lease of the outbox of {Context} is not released, so other instances wait for its end")]
    private static partial void NotReleased(ILogger logger, string context, Exception error);

    [LoggerMessage(
        Level = LogLevel.Error, Message = "Row {Id} of the outbox and {More} more are not sent to the topic {Topic}. "
            + "They are tried again in {WaitMs} ms, and the other records of their {Held} wait with them: {Reason}")]
    private static partial void NotSent(
        ILogger logger, long id, int more, string topic, long waitMs, string held, string reason);
}
