using Milena.Client;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>How a transaction has ended.</summary>
/// <param name="Rejected">The schedules whose record or tombstone was rejected for its content. The transaction was then aborted.</param>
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
internal sealed class Delivery(MilenaClient client, SchedulePartition partition, Func<string?> findObstacle) : IAsyncDisposable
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

    /// <param name="reader">The reader from whose index the schedules come.</param>
    /// <exception cref="ClientException">The transaction has failed, or its outcome is unknown.</exception>
    public Task<DeliveryResult> DeliverAsync(List<Schedule> schedules, ScheduleReader reader, CancellationToken cancellation) => InTransactionAsync(
        // The claim can wait long behind a user's transaction, and delivery may be paused meanwhile.
        async producer => await ClaimAsync(producer, schedules, reader, cancellation)
            ?? (findObstacle() is null ? await SendAsync(producer, schedules, cancellation) : Overtaken),
        cancellation);

    public ValueTask DisposeAsync() => _producer?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task<DeliveryResult> InTransactionAsync(Func<Producer, Task<DeliveryResult>> write, CancellationToken cancellation)
    {
        var producer = _producer ??= client.CreateProducer(_options);
        try
        {
            var transaction = await producer.BeginTransactionAsync(cancellation);
            var result = await write(producer);
            partition.ThrowIfReplaced(client);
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
    /// <returns>Null if each of them directly follows its schedule among the committed records of its key.</returns>
    private async Task<DeliveryResult?> ClaimAsync(Producer producer, List<Schedule> schedules, ScheduleReader reader, CancellationToken cancellation)
    {
        var topic = partition.Source.Topic;
        var number = partition.Source.Partition;
        var sends = schedules.ConvertAll(schedule => OutcomeOfAsync(
            () => producer.SendAsync(topic, schedule.Key, value: null, partition: number, cancellation: CancellationToken.None)));
        await producer.FlushAsync(cancellation);
        var written = await Task.WhenAll(sends).WaitAsync(cancellation);
        if (FindRejections(schedules, written, "The schedule topic refuses its tombstone. ") is { } rejected)
        {
            return rejected;
        }

        var first = written[0].Offset;
        var last = written[^1].Offset;
        if (first < 0 || last - first != written.Length - 1)
        {
            // Other records lie between the tombstones, where this open transaction hides them from the reader.
            return Overtaken;
        }

        await reader.ReadUpToAsync(first, cancellation);
        return schedules.TrueForAll(reader.Index.Contains) ? null : Overtaken;
    }

    private async Task<DeliveryResult> SendAsync(Producer producer, List<Schedule> schedules, CancellationToken cancellation)
    {
        var sends = schedules.ConvertAll(schedule => OutcomeOfAsync(() => producer.SendAsync(
            partition.Target, schedule.DeliveredKey, schedule.Value, schedule.DeliveredHeaders, cancellation: CancellationToken.None)));
        await producer.FlushAsync(cancellation);
        return FindRejections(schedules, await Task.WhenAll(sends).WaitAsync(cancellation), prefix: "") ?? Committed;
    }

    /// <returns>Null if all records were written.</returns>
    /// <exception cref="ClientException">A write has failed, and no record is at fault.</exception>
    private static DeliveryResult? FindRejections(List<Schedule> schedules, Outcome[] outcomes, string prefix)
    {
        var rejected = schedules.Zip(outcomes.Select(outcome => outcome.Error))
            .Where(sent => sent.Second?.Code
                is ErrorCode.InvalidRecord or ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidTimestamp)
            .Select(sent => (sent.First, prefix + sent.Second!.Message))
            .ToList();
        return rejected.Count > 0 ? new DeliveryResult(IsCommitted: false, rejected)
            : Array.Find(outcomes, outcome => outcome.Error is not null).Error is { } failure ? throw failure
            : null;
    }

    private static async Task<Outcome> OutcomeOfAsync(Func<ValueTask<RecordPosition>> send)
    {
        try
        {
            return new Outcome((await send()).Offset, Error: null);
        }
        catch (ClientException e)
        {
            return new Outcome(Offset: -1, e);
        }
    }

    private readonly record struct Outcome(long Offset, ClientException? Error);
}
