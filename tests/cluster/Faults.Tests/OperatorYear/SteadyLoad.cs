using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Confluent.Kafka;
using Milena.Support;

namespace Milena.Faults.Tests.OperatorYear;

/// <summary>An application on librdkafka that writes numbers with acks=all, and never gives one up.</summary>
/// <param name="settingsFile">Read by each new client, as an application reads it at its start.</param>
internal sealed class SteadyLoad(string settingsFile, Journal journal) : IDisposable
{
    public const string Topic = "orders";
    public const int Partitions = 5;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<long, TopicPartitionOffset> _acknowledged = [];
    private readonly ConcurrentQueue<string> _failures = [];
    private readonly Lock _lock = new();
    private IProducer<Null, long>? _producer;
    private Timer? _timer;
    private long _nextNumber;
    private List<TopicPartitionOffset> _committed = [];

    // Campaign's static constructor loads the packaged librdkafka rather than an older system version.
    static SteadyLoad() => RuntimeHelpers.RunClassConstructor(typeof(Campaign).TypeHandle);

    /// <summary>Starts the producer, or replaces it. The former one's open records may or may not be stored.</summary>
    public void Restart()
    {
        var settings = new ProducerConfig(ReadSettings())
        {
            EnableIdempotence = true,
            Acks = Acks.All,
            MessageTimeoutMs = 0,
            ReconnectBackoffMaxMs = 1000,
        };
        lock (_lock)
        {
            _producer?.Dispose();
            _producer = new ProducerBuilder<Null, long>(settings).SetLogHandler((_, line) => Log(line)).Build();
            _timer ??= new Timer(_ => ProduceNext(), state: null, Interval, Interval);
        }
    }

    /// <summary>Waits until every partition has acknowledged a record that is produced from now on.</summary>
    public void WaitForProgress()
    {
        var first = Interlocked.Read(ref _nextNumber);
        var numbers = Enumerable.Range(0, Partitions).Select(partition => first + partition).ToList();
        Wait.Until(
            () => !_failures.IsEmpty || numbers.TrueForAll(_acknowledged.ContainsKey),
            Wait.Timeout,
            () => $"every partition takes records; {_acknowledged.Count} of {_nextNumber} are acknowledged");
        Assert.Empty(_failures);
    }

    /// <summary>
    /// Each acknowledged record must be at its offset, no record may be there twice, and a group must still have the
    /// offsets that the previous check has committed.
    /// </summary>
    public void CheckRecords()
    {
        WaitForProgress();
        var acknowledged = _acknowledged.ToArray();
        var lastOffsets = acknowledged.Select(record => record.Value)
            .GroupBy(offset => offset.Partition.Value)
            .OrderBy(partition => partition.Key)
            .Select(partition => partition.MaxBy(offset => offset.Offset.Value)!)
            .ToList();
        var settings = new ConsumerConfig(ReadSettings()) { GroupId = "audit", EnableAutoCommit = false };
        using var consumer = new ConsumerBuilder<Ignore, long>(settings).SetLogHandler((_, line) => Log(line)).Build();
        var stored = ReadThrough(consumer, lastOffsets);
        Assert.DoesNotContain(acknowledged, record => stored.GetValueOrDefault(record.Value, -1) != record.Key);
        Assert.Distinct(stored.Values);

        Wait.Until(() => TryCheckAndCommit(consumer, lastOffsets), () => "the group's coordinator responds");
        journal.WriteNote($"All {acknowledged.Length} acknowledged records are there, once.");
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _timer?.Dispose();
            _producer?.Dispose();
            _producer = null;
        }
    }

    private static Dictionary<TopicPartitionOffset, long> ReadThrough(
        IConsumer<Ignore, long> consumer, List<TopicPartitionOffset> lastOffsets)
    {
        consumer.Assign(lastOffsets.Select(last => new TopicPartitionOffset(last.TopicPartition, Offset.Beginning)));
        var stored = new Dictionary<TopicPartitionOffset, long>();
        var deadline = Wait.Token();
        while (!lastOffsets.TrueForAll(stored.ContainsKey))
        {
            var record = consumer.Consume(deadline);
            stored.Add(record.TopicPartitionOffset, record.Message.Value);
        }

        return stored;
    }

    /// <returns>False while the coordinator moves.</returns>
    private bool TryCheckAndCommit(IConsumer<Ignore, long> consumer, List<TopicPartitionOffset> offsets)
    {
        try
        {
            if (_committed.Count > 0)
            {
                var found = consumer.Committed(_committed.Select(offset => offset.TopicPartition), Wait.Timeout);
                Assert.Equal(_committed, found.OrderBy(offset => offset.Partition.Value));
            }

            // A commit that fails may still be stored.
            _committed = [];
            consumer.Commit(offsets);
            _committed = offsets;
            return true;
        }
        catch (KafkaException e) when (!e.Error.IsFatal)
        {
            journal.AppendLine("client", e.Message);
            return false;
        }
    }

    private Dictionary<string, string> ReadSettings() =>
        File.ReadLines(settingsFile).Select(line => line.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]);

    private void Log(LogMessage line) => journal.AppendLine("client", line.Message);

    private void ProduceNext()
    {
        lock (_lock)
        {
            var number = Interlocked.Increment(ref _nextNumber) - 1;
            var partition = new TopicPartition(Topic, (int)(number % Partitions));
            try
            {
                _producer?.Produce(partition, new Message<Null, long> { Value = number }, RecordDelivery);
            }
            catch (KafkaException e)
            {
                _failures.Enqueue($"{number}: {e.Message}");
            }
        }
    }

    private void RecordDelivery(DeliveryReport<Null, long> report)
    {
        if (report.Error.IsError)
        {
            _failures.Enqueue($"{report.Value}: {report.Error}");
        }
        else
        {
            _acknowledged[report.Value] = report.TopicPartitionOffset;
        }
    }
}
