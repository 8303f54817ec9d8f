using Milena.Client;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>How a transaction has ended.</summary>
/// <param name="Rejected">The schedules that the target has rejected for their content. The transaction was then aborted.</param>
internal sealed record DeliveryResult(bool IsCommitted, IReadOnlyList<(Schedule Schedule, string Reason)> Rejected);

/// <summary>Moves schedules to their target in transactions. After a <see cref="ClientException"/>, the next call uses a new producer.</summary>
/// <remarks>
/// <code>
/// schedule partition:  … k=schedule … k=replacement? … [tombstones]
///                                 read up to here ─────┘
/// </code>
/// A transaction writes the tombstones first, and then reads all records before them. If one of these has replaced, cancelled or delivered one of
/// its schedules, it aborts, and neither readers nor compaction regard its tombstones. Otherwise it writes the target and commits. So a tombstone
/// only ever erases the schedule that was delivered, and a record that comes later is a new schedule.
/// </remarks>
internal sealed class Delivery(
    MilenaClient client, SchedulePartition partition, ScheduleReader reader, ScheduleIndex index, Func<string?> findObstacle) : IAsyncDisposable
{
    private static readonly DeliveryResult Committed = new(IsCommitted: true, []);
    private static readonly DeliveryResult Overtaken = new(IsCommitted: false, []);

    private readonly ProducerOptions _options = new()
    {
        TransactionalId = $"{Schedules.TransactionalIdPrefix}{partition.Source}",
        // Readers of the target wait for an open transaction, so a failing one should end soon.
        TransactionTimeout = TimeSpan.FromSeconds(30),
        DeliveryTimeout = TimeSpan.FromSeconds(15),
        // Each step ends with a flush. Until then, its records should stay in one batch.
        Linger = TimeSpan.FromSeconds(1),
        // The target's limit decides.
        MaxRequestBytes = int.MaxValue,
    };

    private Producer? _producer;

    /// <summary>Fences the partition's previous scheduler, and ends the transaction that it has left open.</summary>
    public Task TakeOverAsync(CancellationToken cancellation) => InTransactionAsync(_ => Task.FromResult(Overtaken), cancellation);

    /// <exception cref="ClientException">The transaction has failed, or its outcome is unknown.</exception>
    public Task<DeliveryResult> DeliverAsync(List<Schedule> schedules, CancellationToken cancellation) => InTransactionAsync(
        // The claim can wait long behind a user's transaction, and delivery may be paused meanwhile.
        async producer => await ClaimAsync(producer, schedules, cancellation) && findObstacle() is null
            ? await SendAsync(producer, schedules, cancellation)
            : Overtaken,
        cancellation);

    public ValueTask DisposeAsync() => _producer?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task<DeliveryResult> InTransactionAsync(Func<Producer, Task<DeliveryResult>> write, CancellationToken cancellation)
    {
        var producer = _producer ??= client.CreateProducer(_options);
        try
        {
            var transaction = await producer.BeginTransactionAsync(cancellation);
            var result = await write(producer);
            reader.ThrowIfReplaced();
            await (result.IsCommitted ? transaction.CommitAsync(cancellation) : transaction.AbortAsync(cancellation));
            return result;
        }
        catch (ClientException)
        {
            _producer = null;
            await producer.DisposeAsync();
            throw;
        }
    }

    /// <summary>Writes the tombstones.</summary>
    /// <returns>Whether each of them directly follows its schedule among the committed records of its key.</returns>
    private async Task<bool> ClaimAsync(Producer producer, List<Schedule> schedules, CancellationToken cancellation)
    {
        var (topic, number) = (partition.Source.Topic, partition.Source.Partition);
        var sends = schedules.ConvertAll(
            schedule => producer.SendAsync(topic, schedule.Key, value: null, partition: number, cancellation: CancellationToken.None).AsTask());
        await producer.FlushAsync(cancellation);
        var written = await Task.WhenAll(sends).WaitAsync(cancellation);
        var (first, last) = (written[0].Offset, written[^1].Offset);
        if (first < 0 || last - first != written.Length - 1)
        {
            // Other records lie between the tombstones, where this open transaction hides them from the reader.
            return false;
        }

        await reader.ReadUpToAsync(first, cancellation);
        return schedules.TrueForAll(index.Contains);
    }

    private async Task<DeliveryResult> SendAsync(Producer producer, List<Schedule> schedules, CancellationToken cancellation)
    {
        var sends = schedules.ConvertAll(schedule => TrySendAsync(producer, schedule));
        await producer.FlushAsync(cancellation);
        var errors = await Task.WhenAll(sends).WaitAsync(cancellation);
        var rejected = schedules.Zip(errors)
            .Where(sent => sent.Second?.Code
                is ErrorCode.InvalidRecord or ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidTimestamp)
            .Select(sent => (sent.First, sent.Second!.Message))
            .ToList();
        return rejected.Count > 0 ? new DeliveryResult(IsCommitted: false, rejected)
            : Array.Find(errors, error => error is not null) is { } failure ? throw failure
            : Committed;
    }

    /// <returns>Null if the record was written.</returns>
    private async Task<ClientException?> TrySendAsync(Producer producer, Schedule schedule)
    {
        try
        {
            await producer.SendAsync(partition.Target, schedule.DeliveredKey, schedule.Value, schedule.DeliveredHeaders);
            return null;
        }
        catch (ClientException e)
        {
            return e;
        }
    }
}
