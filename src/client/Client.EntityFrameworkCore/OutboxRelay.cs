using System.Collections.Concurrent;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Milena.Platform;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// Sends an outbox in rounds: holds the lease, reads the first rows, sends them, and deletes those that brokers have
/// acknowledged.
/// </summary>
/// <remarks>
/// A round keeps no position, so a transaction that commits after one with higher ids is found by the next round. Sends
/// begin in the first third of the lease and are given up after another third, which leaves time to delete the rows
/// before another relay may read them.
/// </remarks>
internal sealed partial class OutboxRelay<TContext>(IServiceProvider services, CommitSignal<TContext> commits)
    : BackgroundService
    where TContext : DbContext
{
    private const int MaxRowsPerRound = 256;
    private const int FirstRetryMs = 1_000;
    private const int MaxRetryMs = 30_000;

    private readonly OutboxOptions _options = services.GetRequiredService<IOptions<OutboxOptions>>().Value;
    private readonly MilenaClient _client = commits.Client;
    private readonly TimeProvider _time = Contexts.GetTimeProvider(services);
    private readonly ILogger _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(Outbox));

    private TimeSpan ThirdOfLease => _options.Lease / 3;

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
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
        // A time beyond the longest wait is from a clock that is ahead, and could hold its rows up for any length of
        // time.
        var latestMs = nowMs + MaxRetryMs;
        var waiting = table.Where(row => row.RetryAtMs > nowMs && row.RetryAtMs <= latestMs);
        var due = table.Where(row => !waiting.Any(failed => failed.Lane == row.Lane)
            && !waiting.Any(failed => failed.HoldsTopic && failed.Topic == row.Topic));
        if (!await due.AnyAsync(stopping).ConfigureAwait(false))
        {
            // An idle relay holds no lease, so its death delays nothing, and each instance sends its own records at
            // once.
            await lease.ReleaseAsync(database).ConfigureAwait(false);
            return false;
        }

        var startedAt = _time.GetTimestamp();
        using var sendTimeout = new CancellationTokenSource(2 * ThirdOfLease, _time);
        if (!await lease.TryHoldAsync(database, stopping).ConfigureAwait(false))
        {
            return false;
        }

        var rows = await due.AsNoTracking()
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
        await Task.WhenAll(rows.GroupBy(row => row.Lane).Select(lane => SendLaneAsync([.. lane])))
            .ConfigureAwait(false);

        // Not cancelled when the host stops: the next relay would send these records again.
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
        // Other errors would hit each record of the topic, often after a timeout, and rounds of such records would
        // starve the other topics.
        var holdsTopic = error is TimeoutException
            || (error is ClientException failure && !LaneSender.IsRejection(failure.Code));
        var ids = rows.ConvertAll(row => row.Id);
        var failures = rows[0].Failures + 1;
        var reason = error.Message.Truncate(Outbox.MaxErrorCharacters);
        var waitMs = (long)Math.Min(FirstRetryMs * Math.Pow(2, failures - 1), MaxRetryMs);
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
