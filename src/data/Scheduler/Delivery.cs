using Milena.Client;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>Says for each batch why the topic would reject it, or returns null for it. Writes nothing.</summary>
public delegate Task<string?[]> TargetCheck(
    string topic, IReadOnlyList<byte[]> batches, CancellationToken cancellation);

/// <summary>Says why a schedule's owner may not write to the target now, or returns null.</summary>
/// <param name="owner">As the broker has stored it; null for a schedule without an owner.</param>
public delegate string? OwnerCheck(string? owner);

/// <summary>The outcome of a delivery transaction.</summary>
/// <param name="Rejected">
/// The schedules whose record or tombstone was rejected for its content or owner. Nothing was then delivered.
/// </param>
internal sealed record DeliveryResult(bool IsCommitted, IReadOnlyList<(Schedule Schedule, string Reason)> Rejected);

/// <summary>
/// Delivers scheduled records (schedules) to their target topic in transactions. After a
/// <see cref="ClientException"/>, the next call uses a new producer.
/// </summary>
/// <remarks>
/// <code>
/// schedule partition:  … k=schedule … k=replacement? … [tombstones]
///                                 read up to here ─────┘
/// </code>
/// A transaction first claims its schedules by writing their tombstones. It then reads all records before those
/// tombstones. If any of those records has replaced, cancelled or delivered one of the schedules, the transaction
/// aborts, and both readers and compaction ignore its tombstones. Otherwise it writes to the target topic and commits.
/// So a tombstone only ever deletes the schedule that was delivered, and a later record with the same key is a new
/// schedule.
/// </remarks>
/// <param name="findObstacle">Returns the reason why nothing may be delivered now; null if there is none.</param>
internal sealed class Delivery(
    MilenaClient client,
    SchedulePartition partition,
    Func<string?> findObstacle,
    TargetCheck? checkTarget,
    OwnerCheck? checkOwner)
    : IAsyncDisposable
{
    private static readonly DeliveryResult Committed = new(IsCommitted: true, []);
    private static readonly DeliveryResult Aborted = new(IsCommitted: false, []);

    private readonly ProducerOptions _options = new()
    {
        TransactionalId = $"{Schedules.TransactionalIdPrefix}{partition.Source}",
        // Readers of the target wait for an open transaction, so a failing one should end soon.
        TransactionTimeout = TimeSpan.FromSeconds(30),
        DeliveryTimeout = TimeSpan.FromSeconds(15),
        // Each step ends with a flush. Until then, its records should stay in one batch.
        Linger = TimeSpan.FromSeconds(1),
        // Only the target topic's size limit applies.
        MaxRequestBytes = int.MaxValue,
    };

    private Producer? _producer;

    /// <summary>Fences the partition's previous scheduler, and ends the transaction that it has left open.</summary>
    public Task TakeOverAsync(CancellationToken cancellation) =>
        RunInTransactionAsync(_ => Task.FromResult(Aborted), cancellation);

    /// <param name="reader">The reader from whose index the schedules come.</param>
    /// <exception cref="ClientException">The transaction has failed, or its outcome is unknown.</exception>
    public async Task<DeliveryResult> DeliverAsync(
        List<Schedule> schedules, ScheduleReader reader, CancellationToken cancellation)
    {
        if (FindDenials(schedules) is { } denied)
        {
            return denied;
        }

        var rejected = await PredictRejectionsAsync(schedules, cancellation);
        if (rejected.Count > 0)
        {
            return new DeliveryResult(IsCommitted: false, rejected);
        }

        return await RunInTransactionAsync(
            producer => ClaimAndSendAsync(producer, schedules, reader, cancellation), cancellation);
    }

    public ValueTask DisposeAsync() => _producer?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <returns>Null if all owners may write to the target.</returns>
    private DeliveryResult? FindDenials(List<Schedule> schedules)
    {
        var denied = new List<(Schedule Schedule, string Reason)>();
        foreach (var owned in schedules.GroupBy(schedule => schedule.Owner))
        {
            if (checkOwner?.Invoke(owned.Key) is { } reason)
            {
                denied.AddRange(owned.Select(schedule => (schedule, reason)));
            }
        }

        return denied.Count == 0 ? null : new DeliveryResult(IsCommitted: false, denied);
    }

    /// <summary>
    /// A rejection inside the transaction would abort the other records after they were written, and read_uncommitted
    /// consumers would get those twice.
    /// </summary>
    private async Task<List<(Schedule Schedule, string Reason)>> PredictRejectionsAsync(
        List<Schedule> schedules, CancellationToken cancellation)
    {
        if (checkTarget is null)
        {
            return [];
        }

        var problems = await checkTarget(partition.Target, schedules.ConvertAll(BuildBatch), cancellation);
        var rejected = schedules.Zip(problems).Where(entry => entry.Second is not null);
        return [.. rejected.Select(entry => (entry.First, entry.Second!))];
    }

    private byte[] BuildBatch(Schedule schedule)
    {
        using var builder = new RecordBatchBuilder();
        return builder.Add(timestampMs: 0, schedule.DeliveredKey, schedule.Value, SelectHeaders(schedule)).Build();
    }

    private List<KeyValuePair<string, byte[]?>> SelectHeaders(Schedule schedule) =>
        ForwardedHeaders.SelectForDelivery(schedule.Headers, partition.Source.Topic, partition.Target);

    /// <summary>
    /// Places keys as the schedule topic's producers do, so that their delivered and direct records meet. The
    /// partitioner that a target requires takes precedence in every producer.
    /// </summary>
    private async Task<Producer> CreateProducerAsync(CancellationToken cancellation)
    {
        var source = await client.Keys.GetTopicAsync(partition.Source.Topic, cancellation);
        var usesCrc32 = source.KeyPartitioning == KeyPartitioning.Crc32;
        var partitioner = usesCrc32 ? Partitioners.ConsistentRandom : Partitioners.Murmur2Random;
        return client.CreateProducer(_options with { Partitioner = partitioner });
    }

    private async Task<DeliveryResult> RunInTransactionAsync(
        Func<Producer, Task<DeliveryResult>> write, CancellationToken cancellation)
    {
        _producer ??= await CreateProducerAsync(cancellation);
        var producer = _producer;
        try
        {
            var transaction = await producer.BeginTransactionAsync(cancellation);
            var result = await write(producer);
            partition.ThrowIfReplaced(client);
            if (result.IsCommitted)
            {
                await transaction.CommitAsync(cancellation);
            }
            else
            {
                await transaction.AbortAsync(cancellation);
            }

            return result;
        }
        catch (ClientException)
        {
            _producer = null;
            await producer.DisposeAsync();
            throw;
        }
    }

    private async Task<DeliveryResult> ClaimAndSendAsync(
        Producer producer, List<Schedule> schedules, ScheduleReader reader, CancellationToken cancellation)
    {
        var claimFailure = await ClaimSchedulesAsync(producer, schedules, reader, cancellation);
        if (claimFailure is not null)
        {
            return claimFailure;
        }

        // Claiming can be blocked for a long time by a user's open transaction. A pause or denial may come meanwhile.
        if (findObstacle() is not null)
        {
            return Aborted;
        }

        return FindDenials(schedules) ?? await SendToTargetAsync(producer, schedules, cancellation);
    }

    /// <summary>Writes the schedules' tombstones, and checks that no schedule changed before its tombstone.</summary>
    /// <returns>Null if all schedules were claimed; otherwise the result with which the transaction aborts.</returns>
    private async Task<DeliveryResult?> ClaimSchedulesAsync(
        Producer producer, List<Schedule> schedules, ScheduleReader reader, CancellationToken cancellation)
    {
        var topic = partition.Source.Topic;
        var partitionId = partition.Source.Partition;
        var sends = schedules.ConvertAll(schedule => CaptureOutcomeAsync(
            () => producer.SendAsync(
                topic,
                schedule.Key,
                value: null,
                schedule.TombstoneHeaders,
                partition: partitionId,
                cancellation: CancellationToken.None)));
        await producer.FlushAsync(cancellation);
        var tombstones = await Task.WhenAll(sends).WaitAsync(cancellation);
        if (FindRejections(schedules, tombstones, "The schedule topic refuses its tombstone. ") is { } rejected)
        {
            return rejected;
        }

        var firstOffset = tombstones[0].Offset;
        var lastOffset = tombstones[^1].Offset;
        if (firstOffset < 0 || lastOffset - firstOffset != tombstones.Length - 1)
        {
            // Other records may lie between the tombstones. The reader cannot check them, because it cannot read past
            // the start of this open transaction.
            return Aborted;
        }

        await reader.ReadUpToAsync(firstOffset, cancellation);
        return schedules.TrueForAll(reader.Index.Contains) ? null : Aborted;
    }

    private async Task<DeliveryResult> SendToTargetAsync(
        Producer producer, List<Schedule> schedules, CancellationToken cancellation)
    {
        var sends = schedules.ConvertAll(schedule => CaptureOutcomeAsync(() => producer.SendAsync(
            partition.Target,
            schedule.DeliveredKey,
            schedule.Value,
            SelectHeaders(schedule),
            cancellation: CancellationToken.None)));
        await producer.FlushAsync(cancellation);
        var outcomes = await Task.WhenAll(sends).WaitAsync(cancellation);
        return FindRejections(schedules, outcomes, prefix: "") ?? Committed;
    }

    /// <returns>Null if all records were written.</returns>
    /// <exception cref="ClientException">A write has failed, and no record is at fault.</exception>
    private static DeliveryResult? FindRejections(List<Schedule> schedules, Outcome[] outcomes, string prefix)
    {
        var rejected = new List<(Schedule Schedule, string Reason)>();
        ClientException? firstError = null;
        foreach (var (schedule, outcome) in schedules.Zip(outcomes))
        {
            firstError ??= outcome.Error;
            if (outcome.Error is { } error && RecordForwarder.IsRejection(error.Code))
            {
                rejected.Add((schedule, prefix + error.Message));
            }
        }

        if (rejected.Count > 0)
        {
            return new DeliveryResult(IsCommitted: false, rejected);
        }

        if (firstError is not null)
        {
            throw firstError;
        }

        return null;
    }

    private static async Task<Outcome> CaptureOutcomeAsync(Func<ValueTask<RecordPosition>> send)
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
