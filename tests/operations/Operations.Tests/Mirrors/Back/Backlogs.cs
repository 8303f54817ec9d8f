using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Back;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Back;

/// <summary>
/// Helpers for failback tests. They write a backlog as applications would after a cutover, replay it to the source
/// cluster without a running mirror, and compare the two logs.
/// </summary>
internal static class Backlogs
{
    private const string LastRecordKey = "last";

    /// <summary>Writes batches with every codec, mixed with overlapping transactions that commit and abort.</summary>
    public static async Task WriteMixedAsync(MilenaClient client, string topic, int rounds = 2)
    {
        var options = new ProducerOptions { Linger = TimeSpan.Zero, TransactionTimeout = TimeSpan.FromMinutes(10) };
        await using var committingProducer = client.CreateProducer(options with { TransactionalId = $"{topic}-one" });
        await using var abortingProducer = client.CreateProducer(
            options with { TransactionalId = $"{topic}-two", Compression = CompressionCodec.Zstd });
        for (var round = 0; round < rounds; round++)
        {
            foreach (var codec in Enum.GetValues<CompressionCodec>())
            {
                await using var plain = client.CreateProducer(new() { Compression = codec });
                await SendAsync(plain, topic, $"{codec}", count: 3);
            }

            await using var first = await committingProducer.BeginTransactionAsync();
            await SendAsync(committingProducer, topic, "committed");
            await using var second = await abortingProducer.BeginTransactionAsync();
            await SendAsync(abortingProducer, topic, "aborted", count: 2);
            await SendAsync(client.Producer, topic, "between");
            await SendAsync(committingProducer, topic, "committed");
            await SendAsync(committingProducer, topic, "committed", count: 2);
            await first.CommitAsync();
            await SendAsync(abortingProducer, topic, "aborted");
            await second.AbortAsync();
        }

        await WriteFinalRecordAsync(client, topic);
    }

    /// <summary>Transactions of four producers in a random order, with one record in each batch.</summary>
    /// <param name="halfway">Runs after half of the records, while transactions are open.</param>
    public static async Task WriteOverlappingAsync(
        MilenaClient client, string topic, Random random, Func<Task>? halfway = null)
    {
        var options = new ProducerOptions { Linger = TimeSpan.Zero, TransactionTimeout = TimeSpan.FromMinutes(10) };
        var producers = Enumerable.Range(0, 4)
            .Select(index => client.CreateProducer(options with { TransactionalId = $"{topic}-{index}" }))
            .ToList();
        var open = new Dictionary<Producer, Transaction>();
        for (var step = 0; step < 40; step++)
        {
            var producer = producers[random.Next(producers.Count)];
            if (!open.ContainsKey(producer))
            {
                open[producer] = await producer.BeginTransactionAsync();
            }

            await SendAsync(producer, topic, $"{step}");
            if (step == 20 && halfway is not null)
            {
                await halfway();
            }

            if (random.Next(3) == 0)
            {
                await FinishAsync(producer);
            }
        }

        foreach (var producer in producers)
        {
            await FinishAsync(producer);
            await producer.DisposeAsync();
        }

        await WriteFinalRecordAsync(client, topic);

        async Task FinishAsync(Producer producer)
        {
            if (open.Remove(producer, out var transaction))
            {
                await (random.Next(2) == 0 ? transaction.CommitAsync() : transaction.AbortAsync());
            }
        }
    }

    /// <summary>
    /// Waits until all transaction markers are written, then writes a final record at which readers stop.
    /// </summary>
    public static async Task WriteFinalRecordAsync(MilenaClient client, string topic)
    {
        await Wait.UntilAsync(
            async () => await GetEndOffsetAsync(client, topic, stable: true) == await GetEndOffsetAsync(client, topic),
            () => "markers");
        await SendAsync(client.Producer, topic, LastRecordKey);
    }

    public static async Task SendAsync(Producer producer, string topic, string key, int count = 1, int partition = 0)
    {
        for (var index = 0; index < count; index++)
        {
            await producer.PostAsync(
                topic, Encoding.UTF8.GetBytes(key), index == 1 ? null : Encoding.UTF8.GetBytes($"{Guid.NewGuid()}"),
                [new("index", [(byte)index]), new("none", null)], partition, DateTimeOffset.UtcNow.AddMinutes(-index));
        }

        await producer.FlushAsync();
    }

    public static async Task<long> GetEndOffsetAsync(
        MilenaClient client, string topic, int partition = 0, bool stable = false) =>
        (await client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest, stable))[partition].Offset!.Value;

    /// <summary>
    /// Asserts that readers of both isolation levels find the same records at the same offsets in partition 0 of both
    /// clusters.
    /// </summary>
    public static async Task AssertSameAsync(MilenaClient own, MilenaClient source, string topic)
    {
        var end = await GetEndOffsetAsync(own, topic);
        Assert.Equal(
            (end, end), (await GetEndOffsetAsync(source, topic), await GetEndOffsetAsync(source, topic, stable: true)));
        Assert.Equal(
            await ReadAsync(own, topic, end, committed: false), await ReadAsync(source, topic, end, committed: false));
        Assert.Equal(
            await ReadAsync(own, topic, end, committed: true), await ReadAsync(source, topic, end, committed: true));
    }

    public static async Task<PartitionLink> LinkAsync(MilenaClient client, string topic) =>
        new(client, await client.Admin.DescribeTopicAsync(topic), partition: 0, connectionSet: -1);

    /// <summary>
    /// Replays partition 0 to the source as a newly started mirror supervisor would: without prior state, and retrying
    /// after client errors.
    /// </summary>
    /// <param name="until">
    /// The offset at which to stop, even inside a transaction. Defaults to the end of the log.
    /// </param>
    public static async Task ReplayAsync(
        MilenaClient own,
        MilenaClient source,
        string topic,
        bool hasEpochs = true,
        string? gapsError = null,
        long? until = null)
    {
        var tail = new SourceTail(0);
        var pace = new Pace(new ByteRate(null, TimeProvider.System), TimeProvider.System);
        var end = until ?? await GetEndOffsetAsync(own, topic);
        var start = (await own.Admin.ListOffsetsAsync(topic, OffsetSpec.Earliest))[0].Offset!.Value;
        var stableEnd = await GetEndOffsetAsync(own, topic, stable: true);
        ClientException? lastError = null;
        await Wait.UntilAsync(
            async () =>
            {
                var link = await LinkAsync(source, topic);
                var log = new LocalLogReader(await LinkAsync(own, topic), start, stableEnd);
                var transactions = new SourceTransactions(source.Admin, link, hasEpochs);
                try
                {
                    await new PartitionReplay(
                        tail, new TailCheck(tail, link, log, transactions), link, log, transactions, pace, gapsError)
                        .RunAsync(end, CancellationToken.None);
                }
                catch (ClientException e)
                {
                    lastError = e;
                }

                return (until is null ? tail.VerifiedOffset : tail.NextOffset) == end;
            },
            () => $"The replay is at {tail.NextOffset} of {end}. {lastError}");
    }

    public static async Task<List<string>> ReadAsync(MilenaClient client, string topic, long end, bool committed)
    {
        var timeout = Wait.Token();
        await using var consumer = client.CreateConsumer<string, string>(options: new() { ReadCommitted = committed });
        consumer.Assign(new TopicPartition(topic, 0));
        List<string> lines = [];
        for (var offset = -1L; offset < end - 1;)
        {
            var record = await consumer.NextAsync(timeout);
            var headers = record.Headers.Select(
                header => $"{header.Key}={(header.Value is null ? "null" : Convert.ToHexString(header.Value))}");
            offset = record.Offset;
            lines.Add(
                $"{offset} {record.Timestamp:O} {record.Key} {record.Value ?? "null"} {string.Join(',', headers)}");
        }

        return lines;
    }
}
