using Milena.Model;
using Milena.Support;
using Milena.Testing;
using Xunit.Abstractions;

namespace Milena.Client.Tests.Producing;

/// <summary>A producer on a network that loses requests and responses, with brokers that check sequences.</summary>
[Trait("Set", "Full")]
public sealed class IdempotentProducerTests(ITestOutputHelper output)
{
    private readonly CancellationToken _deadline = Wait.Token();

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 40)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Acknowledged_records_are_written_once_and_in_order_despite_network_faults(int seed)
    {
        const int count = 600;
        const int partitions = 3;
        // Random is not thread-safe, so the sender and the brokers each get one. The brokers are called under a lock.
        var random = new Random(seed);
        var faultRandom = new Random(-seed - 1);
        output.WriteLine($"seed {seed}");
        var brokers = new ModelBrokers(partitions);
        brokers.Network = _ =>
            faultRandom.Next(20) switch { 0 => Fate.LostRequest, 1 => Fate.LostResponse, _ => Fate.Responded };
        brokers.Error = (numbers, bytes) =>
        {
            if (faultRandom.Next(40) == 0)
            {
                brokers.MoveLeader(faultRandom.Next(partitions));
            }

            if (bytes > 700)
            {
                return ErrorCode.MessageTooLarge;
            }

            return numbers.Any(IsRejected) ? ErrorCode.InvalidRecord : ErrorCode.None;
        };
        var reportsRecordErrors = seed % 2 == 0;
        brokers.HasRecordError = number => reportsRecordErrors && IsRejected(number);
        brokers.Latency = async () =>
        {
            for (var turns = Random.Shared.Next(50); turns > 0; turns--)
            {
                await Task.Yield();
            }
        };
        await using var client = Connect(brokers, new ProducerOptions { BatchBytes = 900, Linger = TimeSpan.Zero });
        var sent = new List<(int Partition, int Number, Task<RecordPosition> Sending)>();
        for (var number = 0; number < count; number++)
        {
            var partition = random.Next(partitions);
            sent.Add(
                (partition, number,
                    client.SendAsync(ModelBrokers.Topic, (string?)null, number, partition: partition).AsTask()));
            if (random.Next(8) == 0)
            {
                await Task.Yield();
            }
        }

        await ((Task)Task.WhenAll(sent.Select(entry => entry.Sending))).WaitAsync(_deadline)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _deadline.ThrowIfCancellationRequested();
        Assert.All(
            sent,
            entry =>
                Assert.True(
                    entry.Sending.IsCompletedSuccessfully
                        || entry.Sending.Exception?.InnerException
                            is ClientException { Code: ErrorCode.InvalidRecord }));
        if (reportsRecordErrors)
        {
            Assert.All(sent, entry => Assert.Equal(IsRejected(entry.Number), entry.Sending.IsFaulted));
            Assert.All(
                sent.Where(entry => IsRejected(entry.Number)),
                entry => Assert.EndsWith($"not {entry.Number}", entry.Sending.Exception!.InnerException!.Message));
        }

        for (var partition = 0; partition < partitions; partition++)
        {
            Assert.Equal(
                sent.Where(entry => entry.Partition == partition && entry.Sending.IsCompletedSuccessfully)
                    .Select(entry => entry.Number),
                brokers.GetWrittenValues(partition));
        }
    }

    [Fact]
    public async Task Only_the_records_listed_in_the_record_errors_fail()
    {
        var brokers = new ModelBrokers(partitions: 1)
        {
            Error = (numbers, _) => numbers.Any(number => number % 3 == 1) ? ErrorCode.InvalidRecord : ErrorCode.None,
            HasRecordError = number => number % 3 == 1,
        };
        await using var client = Connect(brokers, new ProducerOptions { Linger = TimeSpan.FromMinutes(1) });
        var sent = Enumerable.Range(0, 8).Select(number => SendAsync(client, number, partition: 0)).ToList();
        await client.Producer.FlushAsync(_deadline);
        Assert.Equal([0, 2, 3, 5, 6], brokers.GetWrittenValues(0));
        foreach (var (number, offset) in new[] { (0, 0), (2, 1), (3, 2), (5, 3), (6, 4) })
        {
            Assert.Equal(offset, (await sent[number]).Offset);
        }

        foreach (var number in new[] { 1, 4, 7 })
        {
            Assert.Equal(
                $"t-0 refuses the record: not {number}",
                (await Assert.ThrowsAsync<ClientException>(() => sent[number])).Message);
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task MaxInFlight_1_keeps_the_order_without_idempotence(int seed)
    {
        const int count = 300;
        var random = new Random(seed);
        output.WriteLine($"seed {seed}");
        var brokers = new ModelBrokers(partitions: 1);
        // Lose only requests: without idempotence, a lost response would cause a duplicate.
        brokers.Network = _ => random.Next(4) == 0 ? Fate.LostRequest : Fate.Responded;
        brokers.Error = (_, bytes) => bytes > 300 ? ErrorCode.MessageTooLarge : ErrorCode.None;
        await using var client = Connect(
            brokers,
            new ProducerOptions { BatchBytes = 900, Linger = TimeSpan.Zero, Idempotent = false, MaxInFlight = 1 });
        await Task.WhenAll(
            Enumerable.Range(0, count)
                .Select(number => client.SendAsync(ModelBrokers.Topic, (string?)null, number).AsTask()))
            .WaitAsync(_deadline);
        Assert.Equal(Enumerable.Range(0, count), brokers.GetWrittenValues(0));
    }

    [Fact]
    public async Task Requests_keep_their_order_while_a_connection_opens()
    {
        for (var attempt = 0; attempt < 200; attempt++)
        {
            var brokers = new ModelBrokers(partitions: 1);
            brokers.DelayConnect = async () =>
            {
                for (var turns = attempt; turns > 0; turns--)
                {
                    await Task.Yield();
                }
            };
            await using var client = Connect(
                brokers, new ProducerOptions { BatchBytes = 1, Linger = TimeSpan.Zero, Idempotent = false });
            var sending = new List<Task>();
            for (var number = 0; number < 30; number++)
            {
                sending.Add(SendAsync(client, number, partition: 0));
                await Task.Yield();
            }

            await Task.WhenAll(sending);
            Assert.Equal(Enumerable.Range(0, 30), brokers.GetWrittenValues(0));
        }
    }

    [Fact]
    public async Task An_unacknowledged_batch_is_deduplicated_after_a_batch_of_another_partition_is_rejected()
    {
        var brokers = new ModelBrokers(partitions: 2);
        var isLost = new TaskCompletionSource();
        var isRejected = false;
        brokers.Error = (numbers, _) => numbers.Contains(2) ? ErrorCode.InvalidRecord : ErrorCode.None;
        // Record 1 is written but its response is lost. Its retries are lost too, until record 2 has been rejected.
        brokers.Network = numbers =>
        {
            if (!numbers.Contains(1) || Volatile.Read(ref isRejected))
            {
                return Fate.Responded;
            }

            return isLost.TrySetResult() ? Fate.LostResponse : Fate.LostRequest;
        };
        await using var client = Connect(brokers, new ProducerOptions { Linger = TimeSpan.Zero });
        var lost = SendAsync(client, 1, partition: 1);
        await isLost.Task.WaitAsync(_deadline);
        await Assert.ThrowsAsync<ClientException>(() => SendAsync(client, 2, partition: 0));
        await SendAsync(client, 3, partition: 0);
        Volatile.Write(ref isRejected, true);
        Assert.Equal(0, (await lost).Offset);
        Assert.Equal([1], brokers.GetWrittenValues(1));
    }

    [Fact]
    public async Task An_unacknowledged_batch_is_deduplicated_after_the_preceding_batch_times_out()
    {
        var time = new TestClock();
        var brokers = new ModelBrokers(partitions: 1);
        var isNetworkDown = false;
        var written = new TaskCompletionSource();
        var lost = new TaskCompletionSource();
        brokers.Network = numbers =>
        {
            if (!Volatile.Read(ref isNetworkDown))
            {
                if (numbers.Contains(1))
                {
                    written.TrySetResult();
                }

                return Fate.Responded;
            }

            return numbers.Contains(2) && lost.TrySetResult() ? Fate.LostResponse : Fate.LostRequest;
        };
        await using var client = Connect(
            brokers,
            new ProducerOptions { Linger = TimeSpan.Zero, BatchBytes = 1, DeliveryTimeout = TimeSpan.FromMinutes(4) },
            time);
        await SendAsync(client, 0, partition: 0);

        // Records 1 and 2 are written two minutes apart, and neither is acknowledged.
        var never = new TaskCompletionSource();
        brokers.Latency = () => never.Task;
        var first = SendAsync(client, 1, partition: 0);
        await written.Task.WaitAsync(_deadline);
        time.Advance(TimeSpan.FromMinutes(2));
        Volatile.Write(ref isNetworkDown, true);
        var second = SendAsync(client, 2, partition: 0);
        await lost.Task.WaitAsync(_deadline);

        // Record 1 reaches its delivery timeout. Record 2 is retried once the network is back.
        time.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(
            ErrorCode.RequestTimedOut,
            (await Assert.ThrowsAsync<ClientException>(() => first.WaitAsync(_deadline))).Code);
        brokers.Latency = () => Task.CompletedTask;
        Volatile.Write(ref isNetworkDown, false);
        Assert.Equal(2, (await second.WaitAsync(_deadline)).Offset);
        Assert.Equal([0, 1, 2], brokers.GetWrittenValues(0));
    }

    [Fact]
    public async Task MaxInFlight_above_five_is_rejected_for_an_idempotent_producer()
    {
        await using var client = Connect(new ModelBrokers(partitions: 1), new ProducerOptions { MaxInFlight = 6 });
        Assert.Throws<ArgumentException>(() => client.Producer);
    }

    private Task<RecordPosition> SendAsync(MilenaClient client, int number, int partition) =>
        client.SendAsync(ModelBrokers.Topic, (string?)null, number, partition: partition).AsTask().WaitAsync(_deadline);

    private static bool IsRejected(int number) => number % 97 == 13;

    private static MilenaClient Connect(ModelBrokers brokers, ProducerOptions producer, TimeProvider? time = null) =>
        MilenaClient.Connect(
            brokers, "model:1",
            new ClientOptions
            {
                Producer = producer,
                RetryBackoff = TimeSpan.FromMilliseconds(1),
                RetryBackoffMax = TimeSpan.FromMilliseconds(4),
                Time = time ?? TimeProvider.System
            });
}
