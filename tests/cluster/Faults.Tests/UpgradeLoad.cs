using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Confluent.Kafka;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>
/// Simulates an application during a rolling upgrade. It produces records, consumes them in a group, and tracks
/// acknowledged records and commits.
/// </summary>
internal sealed class UpgradeLoad : IDisposable
{
    public const string Topic = "orders";
    public const string Group = "billing";
    public const int Partitions = 4;

    private const int MinRecordsPerPartition = 250;

    private readonly Dictionary<string, string> _settings;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<TopicPartitionOffset, long> _acknowledged = [];
    private readonly ConcurrentQueue<string> _rejected = [];
    private readonly ConcurrentDictionary<int, TopicPartitionOffset> _committed = [];
    private readonly Task _writer;
    private readonly Task _reader;

    // Campaign's static constructor loads the packaged librdkafka rather than an older system version.
    static UpgradeLoad() => RuntimeHelpers.RunClassConstructor(typeof(Campaign).TypeHandle);

    /// <param name="login">The clients' security settings; null for none.</param>
    public UpgradeLoad(string bootstrap, ClientConfig? login = null)
    {
        _settings = new Dictionary<string, string>(login ?? new ClientConfig()) { ["bootstrap.servers"] = bootstrap };
        _writer = Task.Factory.StartNew(ProduceUntilStopped, TaskCreationOptions.LongRunning);
        _reader = Task.Factory.StartNew(ConsumeUntilStopped, TaskCreationOptions.LongRunning);
    }

    private List<TopicPartitionOffset> Commits => [.. _committed.Values.OrderBy(offset => offset.Partition.Value)];

    /// <summary>Returns when the group has committed new records in each partition.</summary>
    public void WaitForMore()
    {
        var acknowledged = _acknowledged.Keys.ToLookup(offset => offset.Partition.Value, offset => offset.Offset.Value);
        var wanted = Enumerable.Range(0, Partitions)
            .Select(partition => acknowledged[partition].DefaultIfEmpty().Max() + MinRecordsPerPartition)
            .ToList();
        Wait.Until(
            () => _writer.IsCompleted || _reader.IsCompleted
                || _committed.Count(pair => pair.Value.Offset.Value >= wanted[pair.Key]) == Partitions,
            () => $"commits of the offsets {string.Join(", ", wanted)}; now {string.Join(", ", _committed.Values)}");
        // Neither ends by itself, unless it has failed.
        Assert.Null(_writer.Exception ?? _reader.Exception);
    }

    /// <summary>
    /// Each acknowledged record must be at its acknowledged offset, no record may be duplicated, and the group's
    /// offsets must equal its last acknowledged commits.
    /// </summary>
    public void StopAndCheck()
    {
        _stop.Cancel();
        _writer.GetAwaiter().GetResult();
        _reader.GetAwaiter().GetResult();
        Assert.Empty(_rejected);

        using var consumer = CreateChecker(_settings["bootstrap.servers"]);
        Assert.Equal(Commits, ReadCommits(consumer));
        CheckRecords(consumer);
    }

    /// <summary>Returns when a mirror has reached the offsets that the group has committed so far.</summary>
    public void WaitForCopyIn(string bootstrap)
    {
        using var consumer = CreateChecker(bootstrap);
        foreach (var commit in Commits)
        {
            Wait.Until(() => Reaches(consumer, commit), () => $"the mirror reaches {commit}");
        }
    }

    /// <summary>The checks of <see cref="StopAndCheck"/>, which must have run, for a mirror.</summary>
    public void CheckCopyIn(string bootstrap)
    {
        using var consumer = CreateChecker(bootstrap);
        foreach (var partition in _acknowledged.Keys.GroupBy(record => record.TopicPartition))
        {
            var end = new TopicPartitionOffset(partition.Key, partition.Max(record => record.Offset.Value) + 1);
            Wait.Until(() => Reaches(consumer, end), () => $"the mirror reaches {end}");
        }

        Wait.Until(() => Commits.SequenceEqual(ReadCommits(consumer)), () => "the mirror has the group's offsets");
        CheckRecords(consumer);
    }

    public void Dispose()
    {
        _stop.Cancel();
        // WaitAny doesn't rethrow task exceptions, which would hide the test's own exception.
        Task.WaitAny([Task.WhenAll(_writer, _reader)], Wait.Timeout);
        _stop.Dispose();
    }

    /// <returns>False also while the partition is unknown, or has no leader.</returns>
    private static bool Reaches(IConsumer<Ignore, long> consumer, TopicPartitionOffset end)
    {
        try
        {
            return consumer.QueryWatermarkOffsets(end.TopicPartition, TimeSpan.FromSeconds(5)).High >= end.Offset;
        }
        catch (KafkaException e) when (!e.Error.IsFatal)
        {
            return false;
        }
    }

    private IConsumer<Ignore, long> CreateChecker(string bootstrap) => new ConsumerBuilder<Ignore, long>(
        new ConsumerConfig(_settings.ToDictionary())
        {
            BootstrapServers = bootstrap,
            GroupId = Group,
            EnableAutoCommit = false,
            EnablePartitionEof = true,
        }).Build();

    private IEnumerable<TopicPartitionOffset> ReadCommits(IConsumer<Ignore, long> consumer) =>
        consumer.Committed(Commits.Select(offset => offset.TopicPartition), Wait.Timeout)
            .OrderBy(offset => offset.Partition.Value);

    private void CheckRecords(IConsumer<Ignore, long> consumer)
    {
        consumer.Assign(
            Enumerable.Range(0, Partitions)
                .Select(partition => new TopicPartitionOffset(Topic, partition, Offset.Beginning)));
        var found = new Dictionary<TopicPartitionOffset, long>();
        for (var ends = 0; ends < Partitions;)
        {
            var result = consumer.Consume(Wait.Timeout)
                ?? throw new TimeoutException(
                    $"The topic cannot be read to its end: {found.Count} records in {Wait.Timeout}.");
            if (result.IsPartitionEOF)
            {
                ends++;
            }
            else
            {
                found.Add(result.TopicPartitionOffset, result.Message.Value);
            }
        }

        Assert.Equal(found.Count, found.Values.Distinct().Count());
        Assert.DoesNotContain(
            _acknowledged, pair => !found.TryGetValue(pair.Key, out var value) || value != pair.Value);
    }

    private void ProduceUntilStopped()
    {
        using var producer = new ProducerBuilder<Null, long>(
            new ProducerConfig(_settings.ToDictionary())
            {
                EnableIdempotence = true,
                Acks = Acks.All,
                LingerMs = 1,
            }).Build();
        for (var number = 0L; !_stop.IsCancellationRequested; number++)
        {
            producer.Produce(
                new TopicPartition(Topic, (int)(number % Partitions)),
                new Message<Null, long> { Value = number },
                RecordDelivery);
            if (number % 10 == 0)
            {
                // A steady rate: about a thousand records a second.
                _stop.Token.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(10));
            }
        }

        producer.Flush(Wait.Timeout);

        void RecordDelivery(DeliveryReport<Null, long> report)
        {
            if (report.Error.IsError)
            {
                _rejected.Enqueue($"{report.Value}: {report.Error}");
            }
            else
            {
                _acknowledged[report.TopicPartitionOffset] = report.Value;
            }
        }
    }

    private void ConsumeUntilStopped()
    {
        using var consumer = new ConsumerBuilder<Ignore, long>(
            new ConsumerConfig(_settings.ToDictionary())
            {
                GroupId = Group,
                EnableAutoCommit = false,
                AutoOffsetReset = AutoOffsetReset.Earliest
            }).Build();
        consumer.Subscribe(Topic);
        var read = 0;
        while (!_stop.IsCancellationRequested)
        {
            if (consumer.Consume(TimeSpan.FromMilliseconds(100)) is null)
            {
                continue;
            }

            read++;
            if (read % 100 == 0)
            {
                TryCommit(consumer);
            }
        }

        Wait.Until(() => TryCommit(consumer), () => "the last offsets are committed");
        consumer.Close();
    }

    /// <summary>Commits what was read since the last time.</summary>
    /// <returns>False if the commit wasn't acknowledged because the coordinator is moving.</returns>
    private bool TryCommit(IConsumer<Ignore, long> consumer)
    {
        try
        {
            // Partitions without anything new have no offset in the response.
            foreach (var offset in consumer.Commit().Where(partitionOffset => partitionOffset.Offset != Offset.Unset))
            {
                _committed[offset.Partition.Value] = offset;
            }

            return true;
        }
        catch (KafkaException e) when (!e.Error.IsFatal)
        {
            return e.Error.Code == ErrorCode.Local_NoOffset;
        }
    }
}
