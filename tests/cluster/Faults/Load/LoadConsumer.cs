using Confluent.Kafka;
using Milena.Support;

namespace Milena.Faults.Load;

/// <summary>A consumer of the load, on a thread of its own, for as long as the campaign lasts.</summary>
/// <remarks>
/// A client may hang by itself: in librdkafka 2.16 two threads wait for each other's lock where a broker leaves the
/// metadata while the client asks for the end of a leader epoch (its issue 5476). Its <c>Close</c> never returns then,
/// which tells it from one that a cluster does not respond.
/// </remarks>
public abstract class LoadConsumer : IDisposable
{
    protected static readonly TimeSpan PollTime = TimeSpan.FromMilliseconds(100);

    /// <summary>More than a client waits for a node that responds nothing.</summary>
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

    /// <summary>Waits until all up to an offset of each partition is done with, and ends.</summary>
    /// <param name="last">The offset by partition.</param>
    /// <returns>
    /// Null; or, where its client hangs before it is that far, another one that goes on from there once it is started.
    /// </returns>
    /// <exception cref="TimeoutException">It does not come that far, and not because of its client.</exception>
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

    /// <summary>How far it is, for a sentence.</summary>
    protected abstract string Progress { get; }

    /// <summary>One that goes on from where this one is.</summary>
    protected abstract LoadConsumer Successor();

    /// <summary>What the member of a group is given next; null for nothing yet.</summary>
    /// <remarks>
    /// librdkafka tells its application where the group's offsets could not be fetched, because a coordinator went,
    /// though it has another assignment by then and fetches them for that one
    /// (<c>rd_kafka_assignment_handle_OffsetFetch</c>). That error names no topic. One that does, as of a damaged
    /// batch, is a violation.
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
        // After each commit it lists its partitions.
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
