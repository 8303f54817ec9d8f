namespace Milena.Client.Hosting;

/// <summary>How a hosted consumer reads, and what it does with records whose processing fails.</summary>
public sealed record HostedConsumerOptions
{
    private const int MaxDays = 10;
    private const int MaxScheduledDays = 365;

    /// <summary>The service key of the client to use. Null for the client that is registered without a key.</summary>
    public object? ClientKey { get; init; }

    /// <summary>
    /// What was processed is committed every <see cref="ConsumerOptions.AutoCommitInterval"/>, when partitions are
    /// revoked, and when the host stops.
    /// </summary>
    /// <remarks><see cref="ConsumerOptions.ReadCommitted"/> counts as true unless it is set to false.</remarks>
    public ConsumerOptions Consumer { get; init; } = new() { ReadCommitted = true };

    /// <summary>How many calls of the handler may run at once, 1 or more.</summary>
    /// <remarks>
    /// A single worker preserves the order of each partition. Several workers preserve the order of each key within
    /// its partition, and process records without a key in any order.
    /// </remarks>
    public int Workers { get; init; } = 1;

    /// <summary>
    /// Whether several <see cref="Workers"/> keep the order of whole partitions too. A partition then has one worker at
    /// a time.
    /// </summary>
    public bool KeepPartitionOrder { get; init; }

    /// <summary>The most records that a batch handler gets at once, 1 or more.</summary>
    public int BatchSize { get; init; } = 100;

    /// <summary>
    /// How long a record may wait for its batch to fill. With zero, a batch handler gets the records that are there.
    /// </summary>
    public TimeSpan BatchWait { get; init; }

    /// <summary>
    /// The topics that a failed record passes through, in order. It waits in each for its next attempt while its
    /// partition continues, so records lose their order. A record that fails in the last retry topic goes to
    /// <see cref="DeadLetterTopic"/>. If that is not set, the record is retried until it succeeds.
    /// </summary>
    /// <remarks>The handler sees the record with its original topic, partition, offset and timestamp.</remarks>
    public IReadOnlyList<RetryTopic> RetryTopics { get; init; } = [];

    /// <summary>
    /// Rewinds the group once to the first records at or after this time. Restarts and rebalances resume the replay
    /// instead of repeating it. A partition without a committed offset also starts at this time. Null for no replay.
    /// </summary>
    /// <remarks>Use a constant value, because every different value starts a new replay.</remarks>
    public DateTimeOffset? ReplayFrom { get; init; }

    /// <summary>
    /// How long a handler may work on one record or batch. Its token is then cancelled, and the attempt fails with a
    /// <see cref="TimeoutException"/> unless the handler still completes. Null for no limit: the consumer stays in its
    /// group meanwhile, and rebalances wait for the handler.
    /// </summary>
    /// <remarks>
    /// A handler that has not ended after twice this time is left running, and the consumer continues without it.
    /// </remarks>
    public TimeSpan? HandlerTimeout { get; init; }

    /// <summary>The wait before a record is processed again, which doubles with each failure.</summary>
    /// <remarks>
    /// Later records that must keep their order (same partition or same key) wait too. All other records continue.
    /// </remarks>
    public TimeSpan RetryBackoff { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The upper limit for the doubling of <see cref="RetryBackoff"/>.</summary>
    public TimeSpan RetryBackoffMax { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The topic that receives a record after <see cref="MaxAttempts"/> failures. The record keeps its key, value and
    /// headers, and additional headers give the reason. A record that cannot be deserialized is sent there immediately.
    /// If null, records are retried until they succeed.
    /// </summary>
    public string? DeadLetterTopic { get; init; }

    /// <summary>
    /// Called instead of the handler for a record that cannot be deserialized. The exception contains the bytes. If the
    /// callback returns, the record counts as processed and is not dead-lettered. If it throws, the record is treated
    /// like any other failed record.
    /// </summary>
    public Func<UnreadableRecordException, IServiceProvider, CancellationToken, Task>? OnUnreadable { get; init; }

    /// <summary>How often a record is processed before it goes to <see cref="DeadLetterTopic"/>.</summary>
    /// <remarks>
    /// With <see cref="RetryTopics"/>, a record gets one attempt in each topic instead, unless it does not fit there.
    /// </remarks>
    public int MaxAttempts { get; init; } = 5;

    internal bool ReadsCommitted => Consumer.ExplicitReadCommitted ?? true;

    /// <exception cref="ArgumentException">The message names the option.</exception>
    internal void Check(IReadOnlySet<string> topics)
    {
        ArgumentOutOfRangeException.ThrowIfZero(topics.Count, nameof(topics));
        ArgumentOutOfRangeException.ThrowIfLessThan(Workers, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(BatchSize, 1);
        ValidateDuration(BatchWait, TimeSpan.Zero, nameof(BatchWait));
        ValidateDuration(HandlerTimeout, TimeSpan.FromTicks(1), nameof(HandlerTimeout));
        HashSet<string?> names = [.. topics, DeadLetterTopic];
        foreach (var retry in RetryTopics)
        {
            var maxDelayDays = retry.ScheduleTopic is null ? MaxDays : MaxScheduledDays;
            ValidateDuration(retry.Delay, TimeSpan.Zero, nameof(RetryTopics), maxDelayDays);
            if (!names.Add(retry.Name))
            {
                throw new ArgumentException(
                    $"The retry topic '{retry.Name}' needs a name that no other topic of its consumer has.");
            }
        }

        static void ValidateDuration(TimeSpan? time, TimeSpan minimum, string name, int maxDays = MaxDays)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(time ?? minimum, minimum, name);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(time ?? minimum, TimeSpan.FromDays(maxDays), name);
        }
    }
}

/// <summary>A topic in which failed records wait for their next attempt.</summary>
/// <param name="Name">
/// The topic, which the consumer creates if it is missing. The consumer stops the host if the topic is compacted, or
/// deletes records before they are due.
/// </param>
/// <param name="Delay">
/// How long a record waits after its failure, up to 10 days; with a schedule topic, up to 365.
/// </param>
public sealed record RetryTopic(string Name, TimeSpan Delay)
{
    /// <summary>
    /// A schedule topic whose target is <see cref="Name"/>. Failed records then wait there instead of in the consumer,
    /// and enter the retry topic when they are due. Null for none. Schedule topics require Milena brokers.
    /// </summary>
    public string? ScheduleTopic { get; init; }

    /// <summary>The part of the delay that a record spends in the retry topic itself.</summary>
    internal TimeSpan WaitInTopic => ScheduleTopic is null ? Delay : TimeSpan.Zero;
}
