using System.Text;
using Milena.Client;
using Milena.Faults.Checking;
using Milena.Faults.Nodes;
using Milena.Model;
using Milena.Support;

namespace Milena.Faults.Keys;

/// <summary>Writers that compete for a few keys of a topic with a key index, and readers of these keys.</summary>
internal sealed class KeyLoad : IDisposable
{
    public const string Topic = "keys";

    private const int Partitions = 3;
    private const int Readers = 2;
    private const int SuccessesAfterFault = 10;

    /// <summary>More entries than an index keeps in memory.</summary>
    private const int FillerRecords = 70_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly RealCluster _cluster;
    private readonly Action<ViolationKind, string> _reportViolation;
    private readonly KeyWorker[] _workers;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task[] _workerTasks;
    private int _fillCount;

    /// <param name="clock">Time since the campaign began.</param>
    public KeyLoad(
        RealCluster cluster, int writers, int seed, Func<TimeSpan> clock, Action<ViolationKind, string> reportViolation)
    {
        _cluster = cluster;
        _reportViolation = reportViolation;
        // Short segments, so that faults meet the index while it closes one, and reads span many.
        cluster.CreateTopic(
            Topic,
            Partitions,
            new Dictionary<string, string> { [KeyIndexes.Setting] = "true", ["segment.ms"] = "1500" });
        cluster.WaitUntilAllInSync(Topic);
        _workers = [.. Enumerable.Range(0, writers + Readers).Select(NewWorker)];
        _workerTasks = Array.ConvertAll(_workers, worker => Task.Run(() => worker.RunAsync(_stopping.Token)));
        for (var partition = 0; partition < Partitions; partition++)
        {
            FillAsync().GetAwaiter().GetResult();
        }

        KeyWorker NewWorker(int number) =>
            new(cluster.Bootstrap, number, new Random(seed + number), clock, what =>
                reportViolation(ViolationKind.Unavailable, what))
            {
                OnlyReads = number >= writers,
            };
    }

    /// <summary>Two in each partition.</summary>
    public static IReadOnlyList<string> Keys { get; } =
        [.. Enumerable.Range(0, Partitions).SelectMany(partition => KeysOf(partition, "key-").Take(2))];

    /// <summary>After a fault, every client has to succeed again.</summary>
    public void WaitForMore()
    {
        _cluster.WaitUntilAllInSync(Topic);
        var goals = Array.ConvertAll(_workers, worker => worker.Succeeded + SuccessesAfterFault);
        if (!Wait.TryUntil(
            () => _workers.Zip(goals).All(pair => pair.First.Succeeded >= pair.Second) || HasFailed(), Timeout))
        {
            _reportViolation(
                ViolationKind.Unavailable, $"appends or reads by key do not succeed within {Timeout.TotalSeconds} s");
        }

        if (HasFailed())
        {
            Stop();
        }

        FillAsync().GetAwaiter().GetResult();

        bool HasFailed() => Array.Exists(_workerTasks, task => task.IsFaulted);
    }

    /// <summary>Stops the clients, and checks the history of each key.</summary>
    /// <param name="print">Takes the numbers of operations.</param>
    public IReadOnlyList<Violation> Finish(Action<string> print)
    {
        Stop();
        var history = _workers.SelectMany(worker => worker.History).ToList();
        var counts = history.CountBy(entry => entry.Operation is KeyAppend append ? $"{append.Outcome}" : "Read");
        print($"operations on keys: {string.Join(", ", counts.Select(count => $"{count.Value} {count.Key}"))}");
        return CheckAsync(history.ToLookup(entry => entry.Key, entry => entry.Operation)).GetAwaiter().GetResult();
    }

    public void Dispose()
    {
        _stopping.Cancel();
        Task.WhenAll(_workerTasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        Task.WhenAll(_workers.Select(worker => worker.DisposeAsync().AsTask())).GetAwaiter().GetResult();
        _stopping.Dispose();
    }

    private static IEnumerable<string> KeysOf(int partition, string prefix) =>
        Enumerable.Range(0, int.MaxValue).Select(number => $"{prefix}{number}")
            .Where(key => Murmur2Hash.PartitionOf(Encoding.UTF8.GetBytes(key), Partitions) == partition);

    /// <summary>
    /// Writes other keys to the next partition, so that its index writes a file, and merges files from time to time.
    /// </summary>
    private async Task FillAsync()
    {
        await using var client = MilenaClient.Connect(_cluster.Bootstrap);
        foreach (var key in KeysOf(_fillCount++ % Partitions, prefix: "").Take(FillerRecords))
        {
            await client.PostAsync(Topic, key, 0L);
        }

        await client.Producer.FlushAsync();
    }

    private void Stop()
    {
        _stopping.Cancel();
        try
        {
            Task.WaitAll(_workerTasks);
        }
        catch (AggregateException e)
        {
            throw new InvalidOperationException($"A client of the keys has failed: {e.InnerException}", e);
        }
    }

    private async Task<List<Violation>> CheckAsync(ILookup<string, KeyOperation> history)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        await using var client = MilenaClient.Connect(_cluster.Bootstrap);
        var violations = new List<Violation>();
        try
        {
            var log = await ConsumeAsync(client, timeout.Token);
            foreach (var key in Keys)
            {
                var finalRead = await client.Keys.ReadAsync<string, long>(Topic, key, cancellation: timeout.Token)
                    .Select(record => KeyedRecord.Of(record.Offset, record.Value)).ToListAsync(timeout.Token);
                violations.AddRange(KeyChecker.Check(key, [.. history[key]], log[key], finalRead));
            }
        }
        catch (OperationCanceledException)
        {
            _reportViolation(
                ViolationKind.Unavailable,
                $"the topic {Topic} cannot be read to its end within {Timeout.TotalSeconds} s");
        }

        return violations;
    }

    private static async Task<Dictionary<string, List<KeyedRecord>>> ConsumeAsync(
        MilenaClient client, CancellationToken cancellation)
    {
        var log = Keys.ToDictionary(key => key, _ => new List<KeyedRecord>());
        await using var consumer = client.CreateConsumer<string, long>(
            options: new ConsumerOptions { OffsetReset = OffsetReset.None });
        consumer.Assign(
            Enumerable.Range(0, Partitions).ToDictionary(partition => new TopicPartition(Topic, partition), _ => 0L));
        var ends = await consumer.EndOffsetsAsync(consumer.Assignment, cancellation);
        while (ends.Any(end => (consumer.Position(end.Key) ?? 0) < end.Value))
        {
            foreach (var record in await consumer.NextBatchAsync(cancellation))
            {
                log.GetValueOrDefault(record.Key!)?.Add(KeyedRecord.Of(record.Offset, record.Value));
            }
        }

        return log;
    }
}
