using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Milena.Platform;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// Deletes the rows of an inbox that are older than its retention, a few at a time so that handlers do not wait for
/// locks.
/// </summary>
internal sealed partial class InboxCleaner<TContext>(IServiceProvider services, IOptions<InboxOptions> options)
    : BackgroundService
    where TContext : DbContext
{
    private const int MaxRowsPerDelete = 500;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(Inbox));
        return SupervisedLoop.Restarts((error, pause) => NotCleaned(logger, typeof(TContext).Name, pause, error))
            .RunAsync(() => CleanAsync(stoppingToken), stoppingToken);
    }

    private async Task CleanAsync(CancellationToken stopping)
    {
        while (true)
        {
            var deletedRows = await services.InScopeAsync(
                (TContext database) => DeleteExpiredRowsAsync(database, stopping)).ConfigureAwait(false);
            if (deletedRows < MaxRowsPerDelete)
            {
                await Task.Delay(Interval, Contexts.GetTimeProvider(services), stopping).ConfigureAwait(false);
            }
        }
    }

    private async Task<int> DeleteExpiredRowsAsync(TContext database, CancellationToken stopping)
    {
        var beforeMs = database.NowMs() - (long)options.Value.Retention.TotalMilliseconds;
        var expiredRows = database.Table<InboxRecord>().Where(row => row.HandledAtMs < beforeMs);
        var ids = await expiredRows.OrderBy(row => row.HandledAtMs)
            .Select(row => row.Id)
            .Take(MaxRowsPerDelete)
            .ToListAsync(stopping)
            .ConfigureAwait(false);
        if (ids.Count == 0)
        {
            return 0;
        }

        return await expiredRows.Where(row => ids.Contains(row.Id)).ExecuteDeleteAsync(stopping).ConfigureAwait(false);
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Old rows of the inbox of {Context} are not deleted. The next attempt begins in {Pause}")]
    private static partial void NotCleaned(ILogger logger, string context, TimeSpan pause, Exception error);
}
