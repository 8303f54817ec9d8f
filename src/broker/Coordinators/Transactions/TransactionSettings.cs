using Milena.Settings;

namespace Milena.Coordinators.Transactions;

/// <summary>The broker settings for transactions, with Kafka's defaults.</summary>
public sealed record TransactionSettings
{
    /// <summary><c>transaction.max.timeout.ms</c>: the longest time-out that a producer may ask for.</summary>
    public TimeSpan MaxTimeout { get; init; } = TimeSpan.FromMilliseconds(900_000);

    /// <summary>
    /// <c>transaction.abort.timed.out.transaction.cleanup.interval.ms</c>: how often the coordinator looks for
    /// transactions that are open for too long.
    /// </summary>
    public TimeSpan TimeoutCheckInterval { get; init; } = TimeSpan.FromMilliseconds(10_000);

    /// <summary><c>transactional.id.expiration.ms</c>: how long an id without a transaction is remembered.</summary>
    public TimeSpan IdExpiration { get; init; } = TimeSpan.FromMilliseconds(604_800_000);

    /// <summary><c>transaction.remove.expired.transaction.cleanup.interval.ms</c></summary>
    public TimeSpan ExpiryCheckInterval { get; init; } = TimeSpan.FromMilliseconds(3_600_000);

    /// <summary>
    /// The most that one batch of the coordinator's topic may hold, in bytes: its <c>max.message.bytes</c>.
    /// </summary>
    public int MaxBatchBytes { get; init; } = 1_048_588;

    public static TransactionSettings From(StaticSettings settings) => new()
    {
        MaxTimeout = settings.GetMs("transaction.max.timeout.ms"),
        TimeoutCheckInterval = settings.GetMs("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
        IdExpiration = settings.GetMs("transactional.id.expiration.ms"),
        ExpiryCheckInterval = settings.GetMs("transaction.remove.expired.transaction.cleanup.interval.ms"),
        MaxBatchBytes = Math.Min(
            settings.GetInt("message.max.bytes"), settings.GetInt("transaction.state.log.segment.bytes")),
    };
}
