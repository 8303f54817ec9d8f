using System.Collections.Concurrent;
using Milena.Client;
using Milena.Faults.Checking;
using Milena.Faults.Kinds;
using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Scheduling;

/// <summary>
/// Writers that schedule, replace and cancel records, and a reader of their target: no record may be early, lost or
/// doubled.
/// </summary>
public sealed class ScheduleLoad : IDisposable
{
    public const string Topic = "reminders-later";

    private const string Target = "reminders";
    private const int MaxDelayMs = 3000;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly MilenaClient _client;
    private readonly bool _shiftsClocks;
    private readonly Action<ViolationKind, string> _report;
    private readonly ConcurrentDictionary<string, Sent> _sent = new();
    private readonly ConcurrentDictionary<string, bool> _delivered = new();
    private readonly CancellationTokenSource _endWriting = new();
    private readonly CancellationTokenSource _endReading = new();
    private readonly Task _writing;
    private readonly Task _reading;

    /// <param name="shiftsClocks">
    /// Whether a node's clock may be ahead, so that it delivers a record before a timely cancel.
    /// </param>
    public ScheduleLoad(
        RealCluster cluster,
        int partitions,
        int writers,
        int seed,
        bool shiftsClocks,
        Action<ViolationKind, string> reportViolation)
    {
        _shiftsClocks = shiftsClocks;
        _report = reportViolation;
        cluster.CreateTopic(Target, partitions);
        _client = MilenaClient.Connect(
            cluster.Bootstrap, new ClientOptions { ClientId = "schedules", AllowTopicCreation = false });
        var settings = new Dictionary<string, string>
        {
            ["milena.schedule.target"] = Target,
            ["cleanup.policy"] = "compact",
            ["segment.ms"] = "5000",
            ["min.cleanable.dirty.ratio"] = "0",
        };
        _client.Admin.CreateTopicAsync(Topic, partitions, RealCluster.Replicas, settings).GetAwaiter().GetResult();
        cluster.WaitUntilAllInSync(Topic);
        _reading = Task.Run(ReadAsync);
        _writing = Task.WhenAll(
            Enumerable.Range(1, writers)
                .Select(number => Task.Run(() => WriteAsync(number, new Random(seed + number)))));
    }

    private enum Fate { Either, Delivered, Withdrawn }

    /// <summary>A schedule, which has a value of its own.</summary>
    private sealed record Sent(DateTimeOffset Due, Fate Fate);

    public int Delivered => _delivered.Count;

    /// <summary>The longest time from a due time until the reader had the record.</summary>
    public TimeSpan MaxLateness { get; private set; }

    /// <summary>
    /// Stops the writers, waits for due records, and reports missing deliveries and deliveries of withdrawn schedules.
    /// </summary>
    public void Finish()
    {
        _endWriting.Cancel();
        _writing.GetAwaiter().GetResult();
        Scene.Hold(TimeSpan.FromMilliseconds(MaxDelayMs));
        Wait.TryUntil(() => !FindSchedules(Fate.Delivered, isDelivered: false).Any() || _reading.IsCompleted, Timeout);
        _endReading.Cancel();
        _reading.GetAwaiter().GetResult();
        foreach (var value in FindSchedules(Fate.Delivered, isDelivered: false))
        {
            _report(ViolationKind.Lost, $"the schedule {value} was acknowledged, and is not delivered");
        }

        foreach (var value in FindSchedules(Fate.Withdrawn, isDelivered: true))
        {
            _report(
                ViolationKind.Returned,
                $"the schedule {value} was replaced or cancelled before it was due, and is delivered");
        }
    }

    public void Dispose()
    {
        _endWriting.Cancel();
        _endReading.Cancel();
        Task.WhenAny(Task.WhenAll(_writing, _reading)).Wait();
        _client.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _endWriting.Dispose();
        _endReading.Dispose();
    }

    private IEnumerable<string> FindSchedules(Fate fate, bool isDelivered) =>
        _sent.Where(sent => sent.Value.Fate == fate && _delivered.ContainsKey(sent.Key) == isDelivered)
            .Select(sent => sent.Key);

    private async Task WriteAsync(int writer, Random random)
    {
        for (var number = 0; !_endWriting.IsCancellationRequested; number++)
        {
            try
            {
                await ChangeAsync($"{writer}-{number}", random);
            }
            catch (ClientException e) when (e.IsRetriable)
            {
                // The outcome is unknown, so the key's schedules may be delivered or not.
            }
        }
    }

    /// <summary>
    /// Schedules a key, and then replaces or cancels it up to twice. Half of the schedules are due around the next
    /// change.
    /// </summary>
    private async Task ChangeAsync(string key, Random random)
    {
        string? pendingValue = null;
        for (var step = random.Next(1, 4); step > 0; step--)
        {
            var value = pendingValue is not null && random.Next(3) == 0 ? null : $"{key}-{step}";
            if (value is null)
            {
                await _client.CancelScheduleAsync(Topic, key);
            }
            else
            {
                var maxDelayMs = random.Next(2) == 0 ? MaxDelayMs : 2 * (int)Pause.TotalMilliseconds;
                var due = DateTimeOffset.UtcNow.AddMilliseconds(random.Next(maxDelayMs));
                _sent[value] = new Sent(due, Fate.Either);
                await _client.ScheduleAsync(Topic, key, value, due);
            }

            if (pendingValue is not null && !_shiftsClocks && DateTimeOffset.UtcNow < _sent[pendingValue].Due)
            {
                _sent[pendingValue] = _sent[pendingValue] with { Fate = Fate.Withdrawn };
            }

            pendingValue = value;
            await Task.Delay(Pause);
        }

        if (pendingValue is not null)
        {
            _sent[pendingValue] = _sent[pendingValue] with { Fate = Fate.Delivered };
        }
    }

    private async Task ReadAsync()
    {
        await using var consumer = _client.CreateConsumer<string, string>(
            [Target], group: null, new ConsumerOptions { ReadCommitted = true });
        while (!_endReading.IsCancellationRequested)
        {
            try
            {
                CheckDelivery(await consumer.NextAsync(_endReading.Token));
            }
            catch (Exception e) when (e is ClientException { IsRetriable: true } or OperationCanceledException)
            {
                // Nodes are killed, or the campaign ends.
            }
        }
    }

    private void CheckDelivery(ConsumedRecord<string, string> record)
    {
        var due = _sent[record.Value!].Due;
        MaxLateness = TimeSpan.FromTicks(Math.Max(MaxLateness.Ticks, (DateTimeOffset.UtcNow - due).Ticks));
        if (!_delivered.TryAdd(record.Value!, true))
        {
            _report(
                ViolationKind.Duplicated,
                $"the schedule {record.Value} is delivered again at {record.TopicPartition}, offset {record.Offset}");
        }

        // The timestamp is that of the scheduler's clock, which may also have been set back since it found the record
        // due.
        if (!_shiftsClocks && record.Timestamp < due)
        {
            _report(
                ViolationKind.Early,
                $"the schedule {record.Value} is delivered {due - record.Timestamp} before its time");
        }
    }
}
