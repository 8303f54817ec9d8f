using Confluent.Kafka;
using Milena.Support;

namespace Milena.Faults.Load;

/// <summary>A consumer of the load, on a thread of its own, for as long as the campaign lasts.</summary>
/// <remarks>
/// A client can hang on its own: librdkafka 2.16 deadlocks if a broker leaves the metadata while the client requests
/// the end offset of a leader epoch (librdkafka issue 5476). <c>Close</c> then never returns, which distinguishes this
/// case from an unresponsive cluster.
/// </remarks>
public abstract class LoadConsumer : IDisposable
{
    protected static readonly TimeSpan PollTime = TimeSpan.FromMilliseconds(100);

    /// <summary>Longer than a client waits for an unresponsive node.</summary>
    private static readonly TimeSpan CloseTime = TimeSpan.FromSeconds(30);

    private readonly LoadThread _thread;

    protected LoadConsumer(string name)
    {
        Name = name;
        _thread = new LoadThread(name, Run);
    }

    public string Name { get; }

    /// <summary>Whether its client did not end when it was asked to.</summary>
    public bool Hangs { get; private set; }

    protected bool IsStopping => _thread.IsStopping;

    public void Start() => _thread.Start();

    /// <summary>Waits until each partition is consumed through the given offset, and then stops.</summary>
    /// <param name="last">The last offset to consume, by partition.</param>
    /// <returns>Null on success, or an unstarted replacement if the client hung before it finished.</returns>
    /// <exception cref="TimeoutException">The offsets weren't reached, although the client didn't hang.</exception>
    public LoadConsumer? Finish(IReadOnlyList<long> last, TimeSpan timeout, TimeSpan? closeTime = null)
    {
        var hasAll = Wait.TryUntil(() => HasAll(last), timeout);
        Hangs = !_thread.Stop(closeTime ?? CloseTime);
        _thread.ThrowIfFailed();
        if (hasAll)
        {
            return null;
        }

        if (Hangs)
        {
            return Successor();
        }

        throw new TimeoutException(
            $"Not within {timeout}: {Name} is done with the offsets {string.Join(", ", last)}; it is at {Progress}.");
    }

    public void Dispose()
    {
        _thread.Stop(CloseTime);
        _thread.Dispose();
    }

    protected abstract void Run();

    protected abstract bool HasAll(IReadOnlyList<long> last);

    /// <summary>Gets a description of the consumer's position for use in a message.</summary>
    protected abstract string Progress { get; }

    /// <summary>Creates a consumer that resumes from this consumer's position.</summary>
    protected abstract LoadConsumer Successor();

    /// <summary>Polls for a group member's next record. Returns null if none is available.</summary>
    /// <remarks>
    /// librdkafka reports an offset fetch that failed due to a lost coordinator, even if it's already fetching offsets
    /// for a newer assignment (<c>rd_kafka_assignment_handle_OffsetFetch</c>). That error has no topic and is ignored.
    /// An error with a topic, such as a corrupt batch, is a violation.
    /// </remarks>
    private protected ConsumeResult<Ignore, byte[]>? Next(LoadSettings settings, IConsumer<Ignore, byte[]> consumer)
    {
        try
        {
            return consumer.Consume(PollTime) is { Message: not null } read ? read : null;
        }
        catch (ConsumeException e) when (e.ConsumerRecord.Topic is null && !e.Error.IsFatal)
        {
            return null;
        }
        catch (ConsumeException e) when (e.ConsumerRecord.Topic is not null)
        {
            settings.Histories[e.ConsumerRecord.Partition.Value].Reject(Name, settings.Clock.Elapsed, e.Error.Reason);
            return null;
        }
    }

    private protected IConsumer<Ignore, byte[]> Build(
        LoadSettings settings,
        string group,
        AutoOffsetReset reset,
        Action<ConsumerBuilder<Ignore, byte[]>>? configure = null,
        GroupProtocol protocol = GroupProtocol.Classic)
    {
        var config = Config(settings, Name, group, reset);
        config.GroupProtocol = protocol;
        var builder = new ConsumerBuilder<Ignore, byte[]>(config)
            .SetErrorHandler((_, _) => { })
            .SetLogHandler((_, line) => ForwardLogLine(settings, line));
        configure?.Invoke(builder);
        return builder.Build();
    }

    private void ForwardLogLine(LoadSettings settings, LogMessage line)
    {
        // Skip the partition list that librdkafka logs after each commit.
        if (!line.Facility.StartsWith("DUMP", StringComparison.Ordinal))
        {
            settings.OnGroupLine?.Invoke($"{Name} {line.Facility}: {line.Message}");
        }
    }

    internal static ConsumerConfig Config(LoadSettings settings, string name, string group, AutoOffsetReset reset) =>
        new()
        {
            BootstrapServers = settings.Bootstrap,
            ClientId = name,
            CheckCrcs = true,
            GroupId = group,
            EnableAutoCommit = false,
            AutoOffsetReset = reset,
            SocketTimeoutMs = 6000,
            RetryBackoffMs = 50,
            FetchWaitMaxMs = 100,
            Debug = settings.OnGroupLine is null ? null : "cgrp",
        };
}
