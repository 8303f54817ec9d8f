using System.Collections.Concurrent;
using System.Diagnostics;
using Confluent.Kafka;

namespace Milena.Bench.Large;

/// <summary>
/// An idempotent producer that writes the numbers 0, 1, 2 and so on at a fixed rate, to one partition after the other.
/// </summary>
internal sealed class SteadyLoad : IDisposable
{
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan SendInterval = TimeSpan.FromMilliseconds(50);

    private readonly string _bootstrap;
    private readonly string _topic;
    private readonly int _partitions;
    private readonly IProducer<Null, long> _producer;
    private readonly ConcurrentQueue<TimeSpan> _waits = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _sending;
    private long _sent;
    private volatile Error? _failure;

    public SteadyLoad(string bootstrap, string topic, int partitions, double rate)
    {
        _bootstrap = bootstrap;
        _topic = topic;
        _partitions = partitions;
        var config = new ProducerConfig
        {
            BootstrapServers = bootstrap,
            EnableIdempotence = true,
            MessageTimeoutMs = (int)DeliveryTimeout.TotalMilliseconds,
        };
        // Connections break all the time in this benchmark. Only a record's delivery counts.
        _producer = new ProducerBuilder<Null, long>(config).SetLogHandler((_, _) => { }).Build();
        _sending = SendAsync(rate);
    }

    /// <summary>How long each record that was acknowledged since the last call had waited, in ascending order.</summary>
    public List<TimeSpan> TakeWaits()
    {
        var waits = new List<TimeSpan>();
        while (_waits.TryDequeue(out var wait))
        {
            waits.Add(wait);
        }

        waits.Sort();
        return waits;
    }

    /// <summary>Stops sending, and waits for the remaining acknowledgements.</summary>
    /// <exception cref="BenchException">A record was not acknowledged.</exception>
    public async Task FinishAsync()
    {
        await _stopping.CancelAsync();
        await _sending;
        _producer.Flush();
        if (_failure is { } failure)
        {
            throw new BenchException($"A record was not acknowledged: {failure.Reason}", BenchException.Failed);
        }
    }

    /// <summary>Reads all partitions, and expects each number once and in order.</summary>
    /// <returns>The number of records.</returns>
    /// <exception cref="BenchException">A record is missing, repeated or out of order.</exception>
    public long VerifyRecords()
    {
        var config = new ConsumerConfig { BootstrapServers = _bootstrap, GroupId = _topic, EnableAutoCommit = false };
        using var consumer = new ConsumerBuilder<Null, long>(config).SetLogHandler((_, _) => { }).Build();
        var indexes = Enumerable.Range(0, _partitions).ToList();
        consumer.Assign(indexes.Select(index => new TopicPartitionOffset(_topic, index, offset: 0)));
        var expected = indexes.ConvertAll(index => (long)index);
        for (var read = 0L; read < _sent; read++)
        {
            var record = consumer.Consume(DeliveryTimeout)
                ?? throw new BenchException($"Only {read} of {_sent} records can be read.", BenchException.Failed);
            var partition = record.Partition.Value;
            if (record.Message.Value != expected[partition])
            {
                throw new BenchException(
                    $"Partition {partition} has {record.Message.Value} in place of {expected[partition]}.",
                    BenchException.Failed);
            }

            expected[partition] += _partitions;
        }

        return _sent;
    }

    public void Dispose()
    {
        _stopping.Cancel();
        _sending.GetAwaiter().GetResult();
        _producer.Dispose();
        _stopping.Dispose();
    }

    private async Task SendAsync(double rate)
    {
        var startedAt = Stopwatch.GetTimestamp();
        while (!_stopping.IsCancellationRequested)
        {
            var due = (long)(Stopwatch.GetElapsedTime(startedAt).TotalSeconds * rate);
            for (; _sent < due; _sent++)
            {
                SendNumber(_sent);
            }

            await Task.Delay(SendInterval, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void SendNumber(long number)
    {
        var sentAt = Stopwatch.GetTimestamp();
        var partition = new TopicPartition(_topic, (int)(number % _partitions));
        _producer.Produce(partition, new Message<Null, long> { Value = number }, report =>
        {
            if (report.Error.IsError)
            {
                _failure ??= report.Error;
            }
            else
            {
                _waits.Enqueue(Stopwatch.GetElapsedTime(sentAt));
            }
        });
    }
}
