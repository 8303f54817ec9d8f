using System.Collections.Concurrent;
using System.Text;
using Milena.Client;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>Verifies that pending records stay intact when the thread reuses its buffer for later batches.</summary>
public sealed class BufferedRecordTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Steps_and_error_handlers_get_the_bytes_that_were_sent(bool callsService)
    {
        var deadline = Wait.Token();
        var client = milena.Broker.Client;
        var id = $"waiting-{callsService}";
        var start = DateTimeOffset.UtcNow;
        string[] topics = [$"{id}-even", $"{id}-odd"];
        await client.Admin.CreateTopicsAsync([.. topics.Select(topic => new NewTopic(topic, 1))]);
        // One value makes the buffer grow within a batch, one is empty, and one is missing.
        var values = Enumerable.Range(0, 200)
            .Select(
                i => i switch
                {
                    50 => new string('x', 500_000),
                    51 => "",
                    52 => null,
                    _ => $"{(i % 7 == 0 ? "bad" : "fine")}-{i}",
                })
            .ToList();
        for (var i = 0; i < values.Count; i++)
        {
            await client.Producer.PostAsync(
                topics[i % 2],
                $"{i}",
                values[i],
                Serdes.For<string>(),
                Serdes.For<string>(),
                timestamp: start.AddMilliseconds(i));
        }

        await client.Producer.FlushAsync(deadline);
        var good = new ConcurrentDictionary<string, string?>();
        var failed = new ConcurrentQueue<FailedRecord>();
        using var ended = new SemaphoreSlim(0);
        static string Check(string value)
        {
            if (value?.StartsWith("bad", StringComparison.Ordinal) == true)
            {
                throw new FormatException();
            }

            return value!;
        }

        var builder = new StreamsBuilder();
        // The task merges the topics in timestamp order, so records of one topic wait until the other is fetched.
        var both = builder.Stream<string, string>(topics[0]).Merge(builder.Stream<string, string>(topics[1]));
        var checkedValues = callsService
            ? both.MapValuesAsync(
                (value, cancellation) => Task.Run(() => Check(value), cancellation), new AsyncCalls { Retries = 0 })
            : both.MapValues(Check);
        checkedValues.ForEach((key, value) =>
        {
            good[key] = value;
            ended.Release();
        });
        await using var app = builder.Start(client, id, new StreamsOptions
        {
            Consumer = new ConsumerOptions { MaxBatchRecords = 3 },
            OnUnprocessed = record =>
            {
                failed.Enqueue(record);
                ended.Release();
                return ErrorResponse.Continue;
            },
        });
        for (var i = 0; i < values.Count; i++)
        {
            await ended.WaitAsync(deadline);
        }

        var all = good.Select(pair => (pair.Key, pair.Value))
            .Concat(failed.Select(record =>
                (Key: Encoding.UTF8.GetString(record.Record.Key!),
                    (string?)Encoding.UTF8.GetString(record.Record.Value!))));
        Assert.Equal(values.Select((value, i) => ($"{i}", value)), all.OrderBy(entry => int.Parse(entry.Key, null)));
        // Every seventh of the 200 values is bad.
        Assert.Equal(29, failed.Count);
    }
}
