using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Protocol;

namespace Milena.Operations.Usage;

/// <summary>The usage histories of several brokers, which all end at the moment when they were read.</summary>
/// <param name="Brokers">The histories by broker id; null if a broker does not report one to this client.</param>
public sealed record ClusterUsage(DateTimeOffset At, IReadOnlyDictionary<int, UsageHistory?> Brokers)
{
    private const int MaxSteps = 72;

    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(5);

    /// <summary>The longest uptime; zero if no broker has reported.</summary>
    public TimeSpan Length => Brokers.Values.Max(history => history?.Uptime) ?? TimeSpan.Zero;

    public ResourceUsage? Current => ResourceUsage.Sum(Brokers.Values.Select(history => history?.Current));

    /// <summary>
    /// Reads the histories. Skips brokers whose node report was unavailable, to avoid denied requests, which are
    /// logged.
    /// </summary>
    public static async Task<ClusterUsage> ReadAsync(
        AdminClient admin, IEnumerable<BrokerFacts> brokers, CancellationToken cancellation)
    {
        var at = DateTimeOffset.UtcNow;
        var histories = await Task.WhenAll(brokers.Select(ReadBrokerAsync)).ConfigureAwait(false);
        return new ClusterUsage(at, histories.ToDictionary());

        async Task<(int Id, UsageHistory? History)> ReadBrokerAsync(BrokerFacts broker)
        {
            if (broker.Report is null)
            {
                return (broker.Id, null);
            }

            var history = await ResponseTimeout.OrNullAsync(
                deadline => NodeReport.ReadAsync<UsageHistory>(admin, broker.Id, ReportKind.Usage, deadline),
                Timeout,
                cancellation).ConfigureAwait(false);
            return (broker.Id, history);
        }
    }

    /// <summary>
    /// Divides the most recent time range into equal steps, and returns the total usage in each, oldest first.
    /// </summary>
    /// <param name="range">The length of the range. It must be positive and at most <see cref="Length"/>.</param>
    public IReadOnlyList<ResourceUsage> Steps(TimeSpan range)
    {
        var count = (int)Math.Clamp(range / UsageHistory.Interval, 2, MaxSteps);
        var step = range / count;
        return
        [
            .. Enumerable.Range(0, count).Reverse()
                .Select(
                    stepsAgo => ResourceUsage.Sum(
                        Brokers.Values.Select(history => history?.Between(step * (stepsAgo + 1), step * stepsAgo))))
                .OfType<ResourceUsage>(),
        ];
    }

    /// <summary>
    /// The brokers that are missing from the first steps of a range, because they have started since.
    /// </summary>
    public IEnumerable<int> StartedWithin(TimeSpan range) =>
        Brokers.Where(broker => broker.Value?.Uptime < range - (range / MaxSteps) - UsageHistory.Interval)
            .Select(broker => broker.Key);
}
