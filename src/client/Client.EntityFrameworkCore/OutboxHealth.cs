using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// Checks the age of the oldest outbox row. It reads the database, so all instances of the application report the same
/// status regardless of which instance is sending.
/// </summary>
internal sealed class OutboxHealth(DbContext database, TimeSpan maxWait) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var first = await database.Table<OutboxRecord>().OrderBy(record => record.Id)
            .Select(record => new { record.Id, record.Topic, record.TimestampMs, record.Error })
            .FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false);
        if (first is null)
        {
            return HealthCheckResult.Healthy();
        }

        var wait = TimeSpan.FromMilliseconds(database.NowMs() - first.TimestampMs);
        if (wait < maxWait)
        {
            return HealthCheckResult.Healthy();
        }

        return new HealthCheckResult(
            context.Registration.FailureStatus,
            $"Row {first.Id} of the outbox has waited {wait.TotalSeconds:F0} s to be sent to the topic '{first.Topic}'. {first.Error}".TrimEnd());
    }
}
