namespace Milena.Client.Hosting;

/// <summary>How a hosted consumer reads, and what it does with records whose processing fails.</summary>
public sealed record HostedConsumerOptions
{
    private const int MaxDays = 10;
    private const int MaxScheduledDays = 365;

    /// <summary>Null for the only client among the services.</summary>
    public object? ClientKey { get; init; }

    /// <summary>
    /// What was processed is committed every <see cref="ConsumerOptions.AutoCommitInterval"/>, when partitions are
    /// revoked, and when the host stops.
    /// </summary>
    public ConsumerOptions Consumer { get; init; } = new();

    /// <summary>How many calls of the handler may run at once, 1 or more.</summary>
    /// <remarks>
    /// One worker keeps the order of each partition. Several keep the order of each key within its partition, and
    /// records without a key have none.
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
    /// Topics in which a failed record waits for its next attempt, one after the other, while its partition continues.
    /// This gives up the order of records. After the last one, it goes to <see cref="DeadLetterTopic"/>; without that,
    /// it is repeated there until it succeeds.
    /// </summary>
    /// <remarks>The handler sees the record with its original topic, partition, offset and timestamp.</remarks>
    public IReadOnlyList<RetryTopic> RetryTopics { get; init; } = [];

    /// <summary>
    /// Takes the group back to the first records at or after this time, once: restarts and rebalances continue where
    /// the replay has got to. A partition without a committed offset begins there too. Null for no replay.
    /// </summary>
    /// <remarks>Give a fixed time. Each other time is a new replay.</remarks>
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
    /// The records that must stay behind it wait with it: those of its partition, or of its key. Others continue.
    /// </remarks>
    public TimeSpan RetryBackoff { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The longest of these waits.</summary>
    public TimeSpan RetryBackoffMax { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Where a record goes that has failed <see cref="MaxAttempts"/> times, with its key, value and headers, and the
    /// reason in more headers. Null: it is tried until it succeeds. A record whose key or value cannot be read goes
    /// there at once.
    /// </summary>
    public string? DeadLetterTopic { get; init; }

    /// <summary>
    /// Is called instead of the handler for a record whose key or value cannot be read; the exception has the bytes.
    /// When it returns, the record counts as processed, and is no dead letter. When it throws, the record has failed
    /// like any other.
    /// </summary>
    public Func<UnreadableRecordException, IServiceProvider, CancellationToken, Task>? OnUnreadable { get; init; }

    /// <summary>How often a record is processed before it goes to <see cref="DeadLetterTopic"/>.</summary>
    /// <remarks>With <see cref="RetryTopics"/> it has no effect: a record gets one attempt in each topic.</remarks>
    public int MaxAttempts { get; init; } = 5;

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
/// The topic. It must keep records for longer than <paramref name="Delay"/>, and must not be compacted.
/// </param>
/// <param name="Delay">
/// How long a record waits after its failure, up to 10 days; with a schedule topic, up to 365.
/// </param>
public sealed record RetryTopic(string Name, TimeSpan Delay)
{
    /// <summary>
    /// A schedule topic whose target is <see cref="Name"/>. Failed records then wait there instead of in the consumer,
    /// and enter the retry topic when they are due. Null for none. It needs Milena.
    /// </summary>
    public string? ScheduleTopic { get; init; }
}
